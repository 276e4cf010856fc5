// The coordinator's status streams (Agent.Watch): one per agent, with reconnection, and no thread per agent.
//
//   AgentWatch watch({.post = ..., .at = ..., .cancel = ..., .heard = ..., .failed = ...});
//   watch.Watch("unix:/run/a.sock");   // reconnects until Drop
//
// A stream that ends or cannot be opened is reported to `failed` and retried. The backoff doubles up to
// max_pause and has jitter, so that ten thousand agents do not reconnect together; at most max_opening
// streams are being opened at a time. gRPC's keepalive detects a dead connection within 11 s.
//
// Flow control: only each agent's newest status is queued. The loop handles them in batches, between its
// other tasks.
// Thread rules: use it on the loop behind `post`, where `heard` and `failed` run. The destructor ends all
// streams and waits for them (milliseconds).
// Errors: `failed` gets the address, the cause and, if the agent is at fault, the remedy.
#ifndef MAINSTAY_LIB_RPC_AGENT_WATCH_H_
#define MAINSTAY_LIB_RPC_AGENT_WATCH_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "lib/base/time.h"
#include "lib/rpc/tls_files.h"
#include "mainstay/v1/types.pb.h"

namespace mainstay::rpc {

class AgentWatch {
 public:
  struct Options {
    std::function<void(std::function<void()>)> post;
    std::function<uint64_t(MonoTime, std::function<void()>)> at;
    std::function<void(uint64_t)> cancel;
    std::function<void(const std::string& address, std::shared_ptr<const v1::Status> status)> heard;
    std::function<void(const std::string& address, const absl::Status& why)> failed;
    TlsFor tls;                                   // empty: plaintext, this machine only
    Duration interval = std::chrono::seconds(1);  // at most one status per interval and agent
    int most_a_second = 5000;                     // statuses of all agents; above it the interval grows
    Duration first_pause = std::chrono::milliseconds(250);
    Duration max_pause = std::chrono::seconds(10);
    Duration first_status = std::chrono::seconds(5);  // timeout for a stream's first status
    Duration stream_age = std::chrono::minutes(30);   // then reopened, to verify certificates again
    size_t max_opening = 64;
  };
  explicit AgentWatch(Options options);
  ~AgentWatch();
  AgentWatch(const AgentWatch&) = delete;
  AgentWatch& operator=(const AgentWatch&) = delete;

  // Does nothing if the address is already watched.
  void Watch(const std::string& address);
  void Drop(const std::string& address);

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_AGENT_WATCH_H_
