// Watches the broker's links to other brokers: which of them are encrypted, and why TLS with one fails. Also has
// Erlang distribution load a renewed certificate.
//
// Thread rules: the poll's thread; calls block.
#ifndef MAINSTAY_AGENT_RABBITMQ_NODE_BROKER_LINKS_H_
#define MAINSTAY_AGENT_RABBITMQ_NODE_BROKER_LINKS_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agent/rabbitmq/node/tls_copy.h"
#include "lib/problem/problem.h"
#include "lib/rabbitmq/control/evaluate.h"

namespace mainstay::agent {

struct SeenLinks {
  std::optional<bool> started_with_tls;
  std::map<std::string, bool> tls;  // by connected node
  std::string certificate;          // PEM, if the links depend on one
  std::string obstacle;             // why the files are unfit for links, or ""
  problem::List problems;
};

class BrokerLinks {
 public:
  BrokerLinks(erlang::Caller* node, const RabbitmqConfig& config);

  void Reset();  // for each new connection
  // At each poll, before it connects: a bad certificate may be why the broker does not answer.
  void CheckFiles();
  // Then, if the broker answers. `members`: of its cluster, if they were asked for.
  absl::Status Poll(const std::vector<std::string>& connected, const std::vector<std::string>* members);
  const SeenLinks& seen() const { return seen_; }

 private:
  absl::Status ListLinks();
  void TryMissing(const std::vector<std::string>& members);
  std::string HandshakeError(const std::string& node) const;

  const RabbitmqConfig config_;
  erlang::Caller* const node_;
  rabbitmq::Query list_;
  TlsCopy copy_;
  SeenLinks seen_;
  std::string version_, loaded_;  // of the copies
  std::vector<std::string> connected_;
  std::map<std::string, bool> links_;
  struct Failure {
    std::string error;
    int times = 0;
  };
  std::map<std::string, Failure> failures_;  // by node
  size_t turn_ = 0;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_NODE_BROKER_LINKS_H_
