// Builds from the configuration what the driver needs with any engine: its options, the label publisher and
// the link to its peers.
#ifndef MAINSTAY_AGENT_SIDECAR_ASSEMBLE_H_
#define MAINSTAY_AGENT_SIDECAR_ASSEMBLE_H_

#include <functional>
#include <memory>
#include <string>

#include "agent/config/config.h"
#include "agent/driver/driver.h"
#include "agent/driver/incarnation.h"
#include "agent/driver/role_publisher.h"
#include "agent/sidecar/engine_builder.h"
#include "lib/kube/client.h"
#include "lib/rpc/peer_client.h"

namespace mainstay::agent {

std::unique_ptr<LabelPublisher> BuildLabelPublisher(const Config& config, kube::Client* client);

// Continues the incarnation of the shim, if one answers within a second.
void BeginIncarnation(const Config& config, Incarnation* incarnation);

DriverOptions BuildDriverOptions(const Config& config, const EngineBuilder& builder,
                                 const std::string& incarnation);

// PeerLink over gRPC.
class RpcPeerLink : public PeerLink {
 public:
  RpcPeerLink(Loop* loop, std::string cluster, std::string home, std::shared_ptr<rpc::TlsFiles> tls)
      : client_({.cluster = std::move(cluster),
                 .home = std::move(home),
                 .post = [loop](std::function<void()> task) { loop->Post(std::move(task)); },
                 .at = [loop](MonoTime when,
                              std::function<void()> task) { return loop->At(when, std::move(task)); },
                 .cancel = [loop](TimerId id) { loop->Cancel(id); },
                 .tls = std::move(tls)}) {}
  void Report(const std::string& address, const election::PeerReport& report, Duration timeout,
              Done<election::PeerReport> done) override {
    client_.Report(address, report, timeout, std::move(done));
  }
  void Freeze(const std::string& address, const election::FreezeAsked& asked, Duration timeout,
              Done<election::FreezeAnswered> done) override {
    client_.Freeze(address, asked, timeout, std::move(done));
  }
  void Promise(const std::string& address, const election::PromiseAsked& asked, Duration timeout,
               Done<election::PromiseAnswered> done) override {
    client_.Promise(address, asked, timeout, std::move(done));
  }
  void Keep(const std::vector<std::string>& addresses) override { client_.Keep(addresses); }

 private:
  rpc::PeerClient client_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_ASSEMBLE_H_
