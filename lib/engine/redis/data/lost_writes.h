// Counts the writes that a Redis failover lost. The primary's agent samples the offset over time; if the new
// primary continued from an earlier offset, the samples give the lost bytes, time window and key changes.
//
//   lost.Saw(7, replid, run_id, {now_ms, offset, changes});  // each probe of an open primary
//   lost.Ended(now_ms);                                      // the first probe that finds it closed or dead
//   std::optional<Loss> loss = lost.Assess(end, leader);     // when it follows the new primary
//
// Times are Unix milliseconds by this machine's clock, for display only.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_DATA_LOST_WRITES_H_
#define MAINSTAY_LIB_ENGINE_REDIS_DATA_LOST_WRITES_H_

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "lib/engine/engine.h"
#include "lib/engine/redis/info/info.h"

namespace mainstay::engine::redis {

class LostWrites {
 public:
  static constexpr size_t kKept = 256;  // samples, each with a different offset

  struct Moment {
    int64_t unix_ms = 0;
    int64_t offset = 0;
    int64_t changes = -1;  // rdb_changes_since_last_save: falls with each save; -1: not known
  };

  void Saw(election::Epoch epoch, const std::string& replid, const std::string& run_id, const Moment& moment);
  void Ended(int64_t unix_ms);
  void Clear() { *this = LostWrites(); }

  bool empty() const { return epoch_ == 0; }
  election::Epoch epoch() const { return epoch_; }
  const std::string& run_id() const { return run_id_; }
  const std::string& replid() const { return replid_; }

  // `end`: the final offset of this term's process; nullopt if it is unknown because the process is gone.
  // Returns nullopt if the new primary has every write.
  std::optional<Loss> Assess(const std::optional<Moment>& end, const ReplicationFacts& leader) const;

 private:
  struct Entry {
    int64_t first_ms = 0, last_ms = 0;  // first and last probe that saw this offset
    int64_t offset = 0, changes = -1;
  };
  const Entry* LastKept(int64_t fork) const;

  election::Epoch epoch_ = 0;
  std::string replid_, run_id_;
  std::deque<Entry> entries_;
  int64_t ended_ms_ = 0;
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_DATA_LOST_WRITES_H_
