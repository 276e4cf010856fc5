// Judges a member's storage by how long its test writes take. Pure: the caller supplies the time.
//
//   Storage storage(hung_after);
//   storage.Begin(now);  ...  storage.End(now, took, ok);
//   report.stall = storage.Stall(now, tracker.silence());
#ifndef MAINSTAY_LIB_HEALTH_STORAGE_H_
#define MAINSTAY_LIB_HEALTH_STORAGE_H_

#include <cstdint>
#include <deque>
#include <optional>

#include "lib/base/time.h"
#include "lib/election/event.h"

namespace mainstay::health {

class Storage {
 public:
  static constexpr Duration kWindow = std::chrono::seconds(30);  // how long a write is remembered

  explicit Storage(Duration hung_after) : hung_after_(hung_after) {}
  void set_hung_after(Duration hung_after) { hung_after_ = hung_after; }

  // One write at a time. One that fails shows a slow storage if it took long, but never a quick one.
  void Begin(MonoTime now) { pending_ = now; }
  void End(MonoTime now, Duration took, bool ok);
  bool pending() const { return pending_.has_value(); }
  // `total`: the operations that the volume has completed so far, for all its users.
  void CountOperations(MonoTime now, uint64_t total);

  // From this duration on, a write may be the reason why the database counts as hung.
  Duration stall_threshold() const { return hung_after_ / 5; }
  // Set if the storage explains why the database has been silent for `silence`.
  std::optional<election::StorageStall> Stall(MonoTime now, Duration silence) const;
  election::StorageReport Report(MonoTime now) const;  // for the other members
  // Whether clients notice. A single hiccup does not count, unless it lasts for seconds.
  bool IsSlow(MonoTime now) const;
  // Whether the test writes queue behind other work, which the volume keeps completing.
  bool IsOverloaded(MonoTime now) const;
  // The least time to allow for an operation that writes much, such as a promotion. 0 on a quick storage.
  Duration OperationTime(MonoTime now) const;

 private:
  struct Write {
    MonoTime began, ended;
    Duration took() const { return ended - began; }
  };
  struct Count {
    MonoTime at;
    uint64_t total = 0;
  };
  std::deque<Write> Since(MonoTime since, MonoTime now) const;  // includes the pending one
  Duration NoticeableTime(MonoTime since, MonoTime now) const;

  Duration hung_after_;
  std::deque<Write> writes_;  // of the last kWindow, oldest first
  std::deque<Count> counts_;  // of the last half of hung_after_, and the one before; oldest first
  std::optional<MonoTime> pending_, overloaded_at_;
  std::optional<MonoTime> proven_at_;  // when the last successful write began
};

}  // namespace mainstay::health

#endif  // MAINSTAY_LIB_HEALTH_STORAGE_H_
