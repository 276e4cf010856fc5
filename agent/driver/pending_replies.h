// Other members' freezes and promises that wait for the core's answer. Each is answered exactly once, at its
// deadline at the latest.
//
// Thread rules: loop only.
#ifndef MAINSTAY_AGENT_DRIVER_PENDING_REPLIES_H_
#define MAINSTAY_AGENT_DRIVER_PENDING_REPLIES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "agent/runtime/base/loop.h"
#include "lib/election/record.h"

namespace mainstay::agent {

// T is FreezeAnswered or PromiseAnswered.
template <typename T>
class PendingReplies {
 public:
  static constexpr size_t kMaxOpen = 64;
  using Done = std::function<void(T)>;
  explicit PendingReplies(Loop* loop) : loop_(loop) {}

  // `refusal` is what is answered at `deadline`, or at once when there are too many. False: refused.
  bool Open(const election::Name& from, uint64_t ask, T refusal, MonoTime deadline, Done done) {
    const Key key(from, ask);
    if (open_.size() >= kMaxOpen || open_.count(key) != 0) {
      done(std::move(refusal));
      return false;
    }
    const TimerId timer = loop_->At(deadline, [this, key, refusal] { Close(key, refusal); });
    open_.emplace(key, Entry{std::move(done), timer});
    return true;
  }
  void Answer(const election::Name& to, T answer) {
    const Key key(to, answer.ask);
    Close(key, std::move(answer));
  }

 private:
  using Key = std::pair<election::Name, uint64_t>;
  struct Entry {
    Done done;
    TimerId timer = 0;
  };
  void Close(const Key& key, T answer) {
    auto node = open_.extract(key);
    if (node.empty()) return;
    loop_->Cancel(node.mapped().timer);
    node.mapped().done(std::move(answer));
  }
  Loop* const loop_;
  std::map<Key, Entry> open_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_PENDING_REPLIES_H_
