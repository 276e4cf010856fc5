// Keeps the latest audit lines of this run in memory, for `mainstay logs`. The oldest are dropped beyond
// kMaxTailBytes.
//
//   tail.Add(line, unix_us);
//   for (const Tail::Line& l : tail.After(0, 100)) ...      // the newest 100, oldest first
//
// Thread rules: any thread. Memory: what the lines take, nothing before the first one.
#ifndef MAINSTAY_LIB_AUDIT_TAIL_H_
#define MAINSTAY_LIB_AUDIT_TAIL_H_

#include <cstdint>
#include <deque>
#include <mutex>
#include <string>
#include <vector>

namespace mainstay::audit {

inline constexpr size_t kMaxTailBytes = 64 * 1024;

class Tail {
 public:
  struct Line {
    uint64_t number = 0;  // from 1, without gaps
    int64_t unix_us = 0;
    std::string text;  // one JSON object, without a line's end
  };
  void Add(std::string line, int64_t unix_us);
  // The newest `limit` of those with a number above `after`, oldest first.
  std::vector<Line> After(uint64_t after, size_t limit) const;

 private:
  mutable std::mutex mu_;
  std::deque<Line> lines_;
  size_t bytes_ = 0;
  uint64_t last_ = 0;
};

}  // namespace mainstay::audit

#endif  // MAINSTAY_LIB_AUDIT_TAIL_H_
