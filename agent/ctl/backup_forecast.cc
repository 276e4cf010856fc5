#include "agent/ctl/backup_forecast.h"

#include <algorithm>
#include <ostream>
#include <vector>

#include "absl/strings/str_cat.h"
#include "agent/ctl/table.h"
#include "lib/base/wall_clock.h"

namespace mainstay::ctl {
namespace {

// How long `bytes` take, when `then_bytes` took `then_ms`.
std::string TimeFor(uint64_t bytes, uint64_t then_bytes, int64_t then_ms) {
  return Ago(static_cast<double>(then_ms) / 1000 * static_cast<double>(bytes) /
             static_cast<double>(std::max<uint64_t>(then_bytes, 1)));
}

std::string TimeToRead(const backup::RestorePlan& plan) {
  const backup::BackupInfo& full = *plan.backup.Chain().front();
  return absl::StrCat("about ",
                      TimeFor(plan.stored_bytes(), full.stored_bytes(), full.ended_ms - full.started_ms),
                      " at the speed of the backup");
}

std::string SizeAndTime(const backup::BackupInfo& b) {
  return absl::StrCat(Ago(static_cast<double>(b.ended_ms - b.started_ms) / 1000), " for ", Bytes(b.bytes()));
}

}  // namespace

uint64_t ForecastBackup(const Archive& archive, const Program& program) {
  *program.out << "Backing up " << archive.cluster << " to " << archive.store->Describe()
               << "; the database stays online.\n"
               << std::flush;
  // What is wrong with the storage is for the backup itself to tell.
  const MonoTime until = BootClock().Now() + std::chrono::seconds(5);
  const auto ids = backup::ListArchives(archive.store.get(), archive.cluster, until);
  if (!ids.ok() || ids->empty()) return 0;
  const auto all =
      backup::ReadBackups(archive.store.get(), absl::StrCat(archive.cluster, "/", ids->back(), "/"), until);
  if (!all.ok() || all->empty()) return 0;
  const backup::BackupInfo& last = all->back();
  *program.out << "The last full backup took " << SizeAndTime(*last.Chain().front())
               << (last.builds_on.empty() ? "" : ", the last incremental one " + SizeAndTime(last)) << ".\n"
               << std::flush;
  return last.file_list.parts == 0 ? last.bytes() : 0;  // else this one may be incremental
}

void ForecastVerify(const backup::RestorePlan& plan, const Program& program) {
  *program.out << "Reading " << plan.backup.id << " and the WAL after it: " << Bytes(plan.stored_bytes())
               << ", " << TimeToRead(plan) << ".\n"
               << std::flush;
}

void ForecastRestore(const backup::RestorePlan& plan, const backup::DrillResult& drill, const std::string& to,
                     const Program& program) {
  const uint64_t wal = backup::WalBytes(plan);
  const char* const most =
      wal == backup::LeastWalBytes(plan) ? "" : "up to ";  // the wanted time is somewhere in it
  const size_t before = plan.backup.Chain().size() - 1;
  const std::string others =
      before == 0 ? "" : absl::StrCat(", and ", before, " before it: this one has only what changed since");
  const std::string lost = plan.target_ms == 0 && !plan.wal.missing.empty()
                               ? "\nLOST         what was written later: WAL is missing, " + plan.wal.missing
                               : "";
  *program.out << "state of     "
               << (plan.target_ms == 0 ? "the end of the archive, " + FormatUtcMillis(plan.wal.complete_ms)
                                       : FormatUtcMillis(plan.target_ms))
               << lost << "\nbase backup  " << plan.backup.id << ", " << Bytes(plan.backup.bytes()) << others
               << "\nWAL          " << most << wal / plan.archive.segment << " segments, " << Bytes(wal)
               << "\nto copy      " << most << Bytes(plan.stored_bytes()) << "\nserver       PostgreSQL "
               << plan.backup.server_version / 10000 << "\ninto         " << to << "\n";
  *program.out << "takes        "
               << (drill.id.empty()
                       ? TimeToRead(plan) + ", plus the replay of WAL"
                       : absl::StrCat("about ",
                                      TimeFor(plan.backup.data_bytes(), drill.bytes, drill.restored_ms),
                                      " at the speed of the last drill"))
               << "\n"
               << std::flush;
}

}  // namespace mainstay::ctl
