// Idempotency of admin requests: a repeated id gets the same answer, and the request is executed once. A
// repetition of a running request waits for it. Refusals are replayed too, as agent.proto promises: a new
// attempt needs a new id.
//
// Bounds: the last kMaxAnswers ids; of a running one at most kMaxWaiters repetitions. Only refusals, which did
// nothing, also expire with time: a coordinator that resumes a plan an hour later must not repeat a restart.
// Thread rules: any thread; answers are delivered without a lock held.
#ifndef MAINSTAY_LIB_RPC_IDEMPOTENCY_CACHE_H_
#define MAINSTAY_LIB_RPC_IDEMPOTENCY_CACHE_H_

#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "lib/base/time.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::rpc {

inline constexpr size_t kMaxAnswers = 256;
inline constexpr size_t kMaxWaiters = 8;
inline constexpr Duration kKeepRefusals = std::chrono::minutes(10);

class IdempotencyCache {
 public:
  using Deliver = std::function<void(const AdminAnswer&)>;

  enum class Verdict : uint8_t {
    kNew,       // do it, then call Finish
    kRepeated,  // `deliver` was or will be called
  };
  // `content` identifies the request: a different one under the same id is refused (kInvalidArgument).
  // kResourceExhausted: too many are running or waiting.
  absl::Status Begin(const std::string& id, const std::string& content, MonoTime now, Deliver deliver,
                     Verdict* verdict);
  // Stores the answer to a kNew request and delivers it to all waiters, including the first caller.
  void Finish(const std::string& id, const AdminAnswer& answer);

 private:
  struct Entry {
    std::string content;
    MonoTime at;
    std::optional<AdminAnswer> answer;
    std::vector<Deliver> waiters;
  };
  void Expire(MonoTime now);

  std::mutex mu_;
  std::map<std::string, Entry> entries_;
  std::deque<std::string> order_;  // oldest first
};

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_IDEMPOTENCY_CACHE_H_
