// Collects the sessions whose writes a replica refused, so that the engine can disconnect them. The thread
// that reads the database's log adds them; the engine's worker takes them.
//
// Thread rules: any thread. Sessions beyond kMost are dropped; they are added again at their next write.
#ifndef MAINSTAY_LIB_ENGINE_COMMON_REFUSED_WRITES_H_
#define MAINSTAY_LIB_ENGINE_COMMON_REFUSED_WRITES_H_

#include <cstdint>
#include <mutex>
#include <set>
#include <utility>

namespace mainstay::engine {

class RefusedWrites {
 public:
  static constexpr size_t kMost = 1000;

  void Add(int64_t pid) {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (pids_.size() < kMost) pids_.insert(pid);
  }
  std::set<int64_t> Take() {
    const std::lock_guard<std::mutex> lock(mutex_);
    return std::exchange(pids_, {});
  }

 private:
  std::mutex mutex_;
  std::set<int64_t> pids_;
};

}  // namespace mainstay::engine

#endif  // MAINSTAY_LIB_ENGINE_COMMON_REFUSED_WRITES_H_
