#include "agent/backup/verbs/backup_forecast.h"

#include <algorithm>
#include <ostream>
#include <vector>

#include "absl/strings/str_cat.h"
#include "agent/ctl/table.h"
#include "lib/base/wall_clock.h"

namespace mainstay::ctl {
namespace {

// Bytes per second assumed for a first backup: the read speed of a small cloud volume.
constexpr uint64_t kAssumedRate = 100 << 20;

// How long `bytes` take, when `then_bytes` took `then_ms`.
std::string TimeFor(uint64_t bytes, uint64_t then_bytes, int64_t then_ms) {
  return FormatSeconds(static_cast<double>(then_ms) / 1000 * static_cast<double>(bytes) /
                       static_cast<double>(std::max<uint64_t>(then_bytes, 1)));
}

std::string TimeToRead(const backup::RestorePlan& plan) {
  const backup::BackupInfo& full = *plan.backup.Chain().front();
  return absl::StrCat("about ",
                      TimeFor(plan.stored_bytes(), full.stored_bytes(), full.ended_ms - full.started_ms),
                      " at the speed of the backup");
}

std::string SizeAndTime(const backup::BackupInfo& b) {
  return absl::StrCat(FormatSeconds(static_cast<double>(b.ended_ms - b.started_ms) / 1000), " for ",
                      Bytes(b.bytes()));
}

std::string TimeByDrill(const backup::BackupInfo& b, const backup::DrillResult& drill) {
  return absl::StrCat("about ", TimeFor(b.data_bytes(), drill.bytes, drill.restored_ms),
                      " at the speed of the last drill");
}

// Oldest first. Ignores storage errors: the backup itself reports them.
std::vector<backup::BackupInfo> EarlierBackups(const Archive& archive) {
  const MonoTime until = BootClock().Now() + kForecastPatience;
  const auto store = store::OpenObjectStore(archive.options);  // archive.store would outlast the deadline
  if (!store.ok()) return {};
  const auto ids = backup::ListArchives(store->get(), archive.cluster, until);
  if (!ids.ok() || ids->empty()) return {};
  return backup::ReadBackups(store->get(), absl::StrCat(archive.cluster, "/", ids->back(), "/"), until)
      .value_or(std::vector<backup::BackupInfo>());
}

// Returns false if there is no earlier full backup.
bool PrintLastBackups(const std::vector<backup::BackupInfo>& all, const Program& program) {
  const auto full =
      std::find_if(all.rbegin(), all.rend(), [](const backup::BackupInfo& b) { return b.builds_on.empty(); });
  if (full == all.rend()) return false;
  *program.out << "The last full backup took " << SizeAndTime(*full)
               << (full == all.rbegin() ? "" : ", the last incremental one " + SizeAndTime(all.back()))
               << ".\n"
               << std::flush;
  return true;
}

}  // namespace

void ForecastBackup(const Archive& archive, uint64_t bytes, uint64_t max_rate, const Program& program) {
  *program.out << "Backing up " << archive.cluster << " to " << archive.store->Describe()
               << "; the database stays online.\n"
               << std::flush;
  if (PrintLastBackups(EarlierBackups(archive), program) || bytes == 0) return;
  const uint64_t rate = max_rate == 0 ? kAssumedRate : std::min(max_rate, kAssumedRate);
  *program.out << Bytes(bytes) << " to copy: about " << TimeFor(bytes, rate, 1000) << ", assuming "
               << Bytes(rate) << " a second.\n"
               << std::flush;
}

void ForecastBackup(const backup::Listing& listing, const Program& program) {
  const std::vector<backup::ArchiveEntry>& archives = listing.catalog.archives;
  for (auto archive = archives.rbegin(); archive != archives.rend(); ++archive)
    if (PrintLastBackups(archive->backups, program)) return;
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
      wal == backup::LeastWalBytes(plan) ? "" : "up to ";  // replay may stop before the end
  const size_t before = plan.backup.Chain().size() - 1;
  const std::string others =
      before == 0 ? "" : absl::StrCat(", and ", before, " before it: this one has only what changed since");
  const std::string lost = plan.lost.empty() ? "" : "\nLOST         what was written later: " + plan.lost;
  *program.out << "state of     "
               << (plan.target_ms == 0 ? "the end of the archive, " + FormatUtcMillis(plan.wal.complete_ms)
                                       : FormatUtcMillis(plan.target_ms))
               << lost << "\nbase backup  " << plan.backup.id << ", " << Bytes(plan.backup.bytes()) << others
               << "\nWAL          " << most << wal / plan.archive.segment << " segments, " << Bytes(wal)
               << "\nto copy      " << most << Bytes(plan.stored_bytes()) << "\nserver       PostgreSQL "
               << plan.backup.server_version / 10000 << "\ninto         " << to << "\n";
  *program.out << "takes        "
               << (drill.id.empty() ? TimeToRead(plan) + ", plus the replay of WAL"
                                    : TimeByDrill(plan.backup, drill))
               << "\n"
               << std::flush;
}

}  // namespace mainstay::ctl
