// The interface through which the WAL archiver reaches PostgreSQL, so that tests can fake the server.
//
// Errors: Unavailable and DeadlineExceeded are transient.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_PRIMARY_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_PRIMARY_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/time.h"

namespace mainstay::backup {

// A physical replication slot: the server keeps all WAL from `restart` on.
struct Slot {
  std::string name;
  uint64_t restart = 0;
  bool lost = false;  // it kept more than max_slot_wal_keep_size: WAL is missing
};

struct PrimaryFacts {
  bool writable = false;  // false on a standby, where the other fields are not set
  uint32_t timeline = 0;
  uint64_t flushed = 0;  // the log is on disk, and final, up to here
  uint64_t redo = 0;     // where its last checkpoint began: a new slot keeps the log from there on
  int64_t unix_ms = 0;   // server time; writes acknowledged until then precede `flushed`
  uint64_t segment = 16 << 20;
  std::string system_id;
  int server_version = 0;   // 150020
  std::vector<Slot> slots;  // whose names begin with kArchiveSlotPrefix
};

class Primary {
 public:
  virtual ~Primary() = default;
  virtual absl::StatusOr<PrimaryFacts> Probe(MonoTime deadline) = 0;
  virtual absl::StatusOr<Slot> CreateSlot(const std::string& name, MonoTime deadline) = 0;
  virtual absl::Status DropSlot(const std::string& name, MonoTime deadline) = 0;
  // WAL before `to` is no longer needed.
  virtual absl::Status AdvanceSlot(const std::string& name, uint64_t to, MonoTime deadline) = 0;
  // pg_replslot/NAME/state, as of the last checkpoint.
  virtual absl::StatusOr<std::string> ReadSlot(const std::string& name, MonoTime deadline) = 0;
  // The names of the files in pg_wal/unarchived (unarchived_wal.h).
  virtual absl::StatusOr<std::vector<std::string>> ListUnarchivedWal(MonoTime deadline) = 0;
  // At most `bytes` of a file below pg_wal; fewer at its end, "" when it is not there.
  virtual absl::StatusOr<std::string> ReadWal(const std::string& file, uint64_t from, uint64_t bytes,
                                              MonoTime deadline) = 0;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_PRIMARY_H_
