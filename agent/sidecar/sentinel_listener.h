// Serves the Redis Sentinel protocol (lib/sentinel) from this agent's status, so that Sentinel clients can
// discover the primary.
//
//   auto sentinel = SentinelListener::Start(io, &loop, config, &api);  // null when none is configured
//
// It names a primary only while that is certain: this member's own lease is valid, or the primary reported a
// valid lease within election.suspicion. Otherwise clients get no address and ask again.
//
// Thread rules: loop only. `loop` and `api` must outlive it. Errors: those of sentinel::Server::Start.
#ifndef MAINSTAY_AGENT_SIDECAR_SENTINEL_LISTENER_H_
#define MAINSTAY_AGENT_SIDECAR_SENTINEL_LISTENER_H_

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <cstdint>
#include <memory>

#include "absl/status/statusor.h"
#include "agent/config/config.h"
#include "agent/driver/loop.h"
#include "lib/rpc/api/agent_interface.h"
#include "lib/sentinel/server.h"
#include "lib/sentinel/text/view.h"

namespace mainstay::agent {

// `port` is the Sentinel port number, which is the same on all members.
sentinel::View ToSentinelView(const rpc::StatusView& status, uint16_t port, Duration suspicion, MonoTime now);

class SentinelListener {
 public:
  static absl::StatusOr<std::unique_ptr<SentinelListener>> Start(boost::asio::io_context& io, Loop* loop,
                                                                 const Config& config,
                                                                 rpc::AgentInterface* api);
  ~SentinelListener();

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
  std::unique_ptr<sentinel::Server> server_;
  uint64_t subscription_ = 0;
  TimerId timer_ = 0;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_SENTINEL_LISTENER_H_
