// Serves the Redis Sentinel protocol (lib/sentinel) from this agent's status, so that Sentinel clients can
// discover the primary.
//
//   auto sentinel = SentinelListener::Open(&loop, config, &api, on_warning);  // null: none is configured
//
// It names a primary only while that is certain: this member's own lease is valid, or the primary reported a
// valid lease within election.suspicion. Otherwise clients get no address and ask again.
//
// Thread rules: loop only. `loop` and `api` must outlive it. Errors: those of sentinel::Server::Start.
#ifndef MAINSTAY_AGENT_REDIS_SENTINEL_LISTENER_H_
#define MAINSTAY_AGENT_REDIS_SENTINEL_LISTENER_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/config/config.h"
#include "agent/redis/sentinel_certificate.h"
#include "agent/runtime/base/asio_loop.h"
#include "agent/runtime/base/part.h"
#include "lib/problem/problem.h"
#include "lib/rpc/api/agent_interface.h"
#include "lib/sentinel/server.h"
#include "lib/sentinel/text/view.h"

namespace mainstay::agent {

// `port` is this member's Sentinel port, and is assumed for members that report none.
// With `tls_distance`, the servers have their ports for TLS. A member that reports none, as older versions do, is
// taken to have it as far from its plain port as this member.
sentinel::View ToSentinelView(const rpc::StatusView& status, uint16_t port, Duration suspicion, MonoTime now,
                              std::optional<int> tls_distance = std::nullopt);

// How many of `wanted` connections fit into a limit of open files, beside the agent's own.
size_t ClientsWithin(uint64_t file_limit, size_t wanted);

struct SentinelLoad {
  size_t connections = 0, subscribers = 0;
  size_t limit = 0;       // of connections, in effect
  size_t configured = 0;  // redis.sentinel_max_clients
};
// "": there is room.
std::string SentinelWarning(const SentinelLoad& load);

class SentinelListener final : public Part {
 public:
  static absl::StatusOr<std::unique_ptr<Part>> Open(AsioLoop* loop, const Config& config,
                                                    rpc::AgentInterface* api,
                                                    std::function<void()> on_warning);
  ~SentinelListener() override;

  void Configure(const Config& config) override;  // a reload may change tls-port
  // `on_warning` is called when it has changed.
  void AddProblems(problem::List* problems) const override;
  bool Stop(Duration timeout) override;  // closes the port

 private:
  SentinelListener(Loop* loop, rpc::AgentInterface* api, Duration suspicion, uint16_t number);
  absl::Status Listen(boost::asio::io_context& io, sentinel::Server::Options options);
  void Publish();
  void PublishPeriodically();

  Loop* const loop_;
  rpc::AgentInterface* const api_;
  const Duration suspicion_;
  const uint16_t number_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  // loop's thread
  const std::shared_ptr<std::atomic<bool>> waits_ = std::make_shared<std::atomic<bool>>(false);
  int tls_distance_ = 0;  // 0: this server has no port for TLS
  bool tls_ports_for_all_ = false;
  SentinelCertificate certificate_;
  SentinelLoad load_;
  std::string warning_;
  std::function<void()> on_warning_;
  std::unique_ptr<sentinel::Server> server_;
  uint64_t subscription_ = 0;
  TimerId timer_ = 0;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_REDIS_SENTINEL_LISTENER_H_
