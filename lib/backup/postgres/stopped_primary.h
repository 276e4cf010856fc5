// A primary whose server has stopped, as its files show it: lets a WalArchiver store the WAL that was written
// since its last upload. Nothing may change the data directory meanwhile.
//
//   StoppedPrimary stopped(data_dir, slot, complete_ms);
//   MAINSTAY_RETURN_IF_ERROR(WalArchiver(options, &stopped, store).Step());
//
// The slot stays where it is, so the next start checks that WAL again.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_STOPPED_PRIMARY_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_STOPPED_PRIMARY_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "lib/backup/postgres/primary.h"

namespace mainstay::backup {

class StoppedPrimary : public Primary {
 public:
  // `slot`: the archive's, as on disk. `unix_ms`: a time at which the server still accepted writes.
  StoppedPrimary(std::string data_dir, Slot slot, int64_t unix_ms)
      : data_dir_(std::move(data_dir)), slot_(std::move(slot)), unix_ms_(unix_ms) {}

  // Not `writable` if the server last ran as a standby.
  absl::StatusOr<PrimaryFacts> Probe(MonoTime deadline) override;
  absl::Status AdvanceSlot(const std::string&, uint64_t, MonoTime) override { return absl::OkStatus(); }
  absl::StatusOr<Slot> CreateSlot(const std::string&, MonoTime) override { return NeedsServer(); }
  absl::Status DropSlot(const std::string&, MonoTime) override { return NeedsServer(); }
  absl::StatusOr<std::string> ReadSlot(const std::string&, MonoTime) override { return NeedsServer(); }
  absl::StatusOr<std::vector<std::string>> ListUnarchivedWal(MonoTime) override { return NeedsServer(); }
  absl::StatusOr<std::string> ReadWal(const std::string&, uint64_t, uint64_t, MonoTime) override {
    return NeedsServer();
  }

 private:
  static absl::Status NeedsServer() {
    return absl::FailedPreconditionError(
        "the archive cannot be continued, and a new one needs a running server");
  }

  const std::string data_dir_;
  const Slot slot_;
  const int64_t unix_ms_;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_STOPPED_PRIMARY_H_
