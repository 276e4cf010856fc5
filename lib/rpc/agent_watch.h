// One stream of statuses from each of many agents (Agent.Watch), without a thread for any of them.
//
//   AgentWatch watch({.post = ..., .at = ..., .cancel = ..., .heard = ..., .failed = ...});
//   watch.Watch("unix:/run/a.sock");   // until Drop, again and again
//
// A stream that ends or cannot be opened is `failed`, and tried again after a pause that doubles up to
// max_pause, each with chance in it, so that ten thousand agents do not come back in one moment; at most
// max_opening are being opened at a time. A connection whose other end vanished is found by gRPC's keepalive
// within 11 s.
//
// Flow: of each agent the newest status waits for the loop, and what it replaces is forgotten. The loop takes
// some and then does what else it has to do.
// Thread rules: everything belongs to the loop that `post` leads to, `heard` and `failed` are called on it.
// The destructor ends all streams and waits for that (milliseconds). Errors: `failed` gets address, cause
// and, where the agent is to blame, what to do.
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
    int most_a_second = 5000;                     // statuses of all; beyond, the interval grows
    Duration first_pause = std::chrono::milliseconds(250);
    Duration max_pause = std::chrono::seconds(10);
    Duration first_status = std::chrono::seconds(5);  // an agent that says nothing for so long is given up
    Duration stream_age = std::chrono::minutes(30);   // then it is reopened, so that certificates count again
    size_t max_opening = 64;
  };
  explicit AgentWatch(Options options);
  ~AgentWatch();
  AgentWatch(const AgentWatch&) = delete;
  AgentWatch& operator=(const AgentWatch&) = delete;

  // Fine for one that is watched already.
  void Watch(const std::string& address);
  void Drop(const std::string& address);

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_AGENT_WATCH_H_
