// The replication slots of a standby (slot_plan.h tells which and why): copied from the leader every few
// seconds, and cleared of those that would be read wrongly after a change of the leader.
//
// Thread rules: one thread, the engine's worker.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_STANDBY_SLOTS_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_STANDBY_SLOTS_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/engine/postgres/connection.h"
#include "lib/engine/postgres/text/slot_plan.h"

namespace mainstay::engine::postgres {

class StandbySlots {
 public:
  // A statement in this server, as its superuser.
  using Sql = std::function<absl::StatusOr<Rows>(const char* sql, const std::vector<std::string>& parameters,
                                                 MonoTime deadline)>;
  struct Place {
    std::string data_dir;
    std::string nonce;        // of these data
    std::string own_slot;     // this member's at the leader
    std::string leader_slot;  // the leader's, which it does not have itself
    ConnectOptions leader;
    uint64_t replayed = 0;
    int server_major = 0;
  };

  StandbySlots(const Canceller* canceller, Sql sql) : leader_(canceller), sql_(std::move(sql)) {}

  // Of a standby that streams, with each probe: a few milliseconds, and most times nothing.
  void Step(const Place& place, MonoTime deadline);
  // Why the leader does not let this member in; "" : it does, or was not asked.
  const std::string& refused() const { return refused_; }
  bool due() const { return BootClock().Now() >= next_; }

  // Copies of logical slots that this server reads at its next start only. "" : none
  std::string WantsRestart() const;
  void Starting() { unloaded_.clear(); }
  // For people: logical slots that consumers would lose if this member led now; "" : none.
  std::string WithoutCopy() const;

  // Another leader, or another start: what the leader keeps for the copies must be proven again.
  static absl::Status Unproven(const std::string& data_dir, const std::string& nonce);
  // Before this standby is opened: copies that could be read wrongly are dropped.
  absl::Status Open(const std::string& data_dir, const std::string& nonce, MonoTime deadline);

  // Before the data of a former primary are started as a standby's.
  static absl::Status NoteFormer(const std::string& data_dir, const std::string& nonce);

  // Before anything is received from another server. Returns
  // the names of the logical slots that are gone for good.
  absl::StatusOr<std::vector<std::string>> DropStale(const std::string& data_dir, const std::string& nonce,
                                                     int server_major, MonoTime deadline);

 private:
  absl::Status Copy(const Place& place, const Rows& of_leader, MonoTime deadline);
  absl::Status CopyLogical(const Place& place, const Rows& of_leader, SlotNotes* notes, MonoTime deadline);

  Connection leader_;
  const Sql sql_;
  MonoTime next_;
  int failures_ = 0;
  std::string refused_;
  std::string unloaded_;  // names of copies that wait for a start of the server
  std::string unsafe_;    // and of all that are of no use yet
  MonoTime unloaded_since_;
  MonoTime unsafe_since_;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_STANDBY_SLOTS_H_
