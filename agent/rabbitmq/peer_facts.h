// Fetches the state of the other members' brokers (MemberFacts) from their agents, over gRPC.
//
// Thread rules: the maintenance's thread; SetAddresses any. Bounds and errors: rpc::PeerClient.
#ifndef MAINSTAY_AGENT_RABBITMQ_PEER_FACTS_H_
#define MAINSTAY_AGENT_RABBITMQ_PEER_FACTS_H_

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "lib/rabbitmq/cluster/interfaces.h"
#include "lib/rpc/peer_client.h"

namespace mainstay::agent {

class PeerFacts : public rabbitmq::cluster::PeerDirectory {
 public:
  // `home`: rpc::Server::Options::home. `addresses`: by member.
  PeerFacts(std::string cluster, std::string home, std::string self,
            std::map<std::string, std::string> addresses, std::shared_ptr<rpc::TlsFiles> tls);

  void SetAddresses(std::map<std::string, std::string> addresses);
  std::vector<absl::StatusOr<std::string>> AskFacts(const std::vector<std::string>& names,
                                                    Duration timeout) override;

 private:
  std::string AddressOf(const std::string& name);  // "": none

  const std::string self_;
  std::mutex mutex_;
  std::map<std::string, std::string> addresses_;
  rpc::PeerClient client_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_PEER_FACTS_H_
