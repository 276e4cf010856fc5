// Builds the agent's parts from the configuration: the PostgreSQL or Redis engine and its timeouts, the
// label publisher, and the driver's options.
#ifndef MAINSTAY_AGENT_SIDECAR_ASSEMBLE_H_
#define MAINSTAY_AGENT_SIDECAR_ASSEMBLE_H_

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "agent/config/config.h"
#include "agent/driver/driver.h"
#include "agent/driver/incarnation.h"
#include "agent/driver/role_publisher.h"
#include "agent/runtime/log_relay.h"
#include "lib/audit/database_log.h"
#include "lib/engine/redis/metrics_session.h"
#include "lib/kube/client.h"
#include "lib/rpc/api/agent_interface.h"
#include "lib/rpc/peer_client.h"

namespace mainstay::agent {

struct BuiltEngine {
  std::unique_ptr<engine::Engine> engine;
  // Passes reloadable parameters to the engine, which applies them at its next Reload, or returns the error.
  std::function<absl::Status(const Config&)> configure;
  std::shared_ptr<const std::atomic<int64_t>> own_kills;  // Redis: calls of CLIENT KILL by the engine
  // Receives each line of the database's log, on any thread. May be empty.
  std::function<void(const audit::DatabaseLine&)> log_line;
  // Lets the engine ask this agent for a switchover. Call it before the first probe. May be empty.
  std::function<void(rpc::AgentInterface*)> attach;
};
// `log` may be null; clones and rewinds are then not audited.
absl::StatusOr<BuiltEngine> BuildEngine(const Config& config, audit::Log* log);
// Empty: the engine has no log.
LogRelay::NewParser LogParserOf(EngineKind engine);
// Null: another engine, or `log` is null.
std::unique_ptr<Part> BuildRedisWatch(const Config& config, const BuiltEngine& engine, audit::Log* log);
// The login of the agent's Redis user over the unix socket.
engine::redis::MetricsLogin RedisLogin(const Config& config);

std::unique_ptr<LabelPublisher> BuildLabelPublisher(const Config& config, kube::Client* client);

// Continues the incarnation of the shim, if one answers within a second.
void BeginIncarnation(const Config& config, Incarnation* incarnation);

DriverOptions BuildDriverOptions(const Config& config, const std::string& incarnation);
EngineDeadlines BuildDeadlines(const Config& config);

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
