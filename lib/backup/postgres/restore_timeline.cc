// The timelines of a restore: the one on which its recovery stops, and the numbers that the restored data
// must not get.
#include <errno.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <string>
#include <system_error>
#include <vector>

#include "absl/strings/str_cat.h"
#include "lib/backup/postgres/restore.h"
#include "lib/backup/postgres/wal_histories.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/datadir/datadir.h"
#include "lib/engine/postgres/sql/traits.h"
#include "lib/engine/postgres/wal/history.h"
#include "lib/engine/postgres/wal/wal_records.h"

namespace mainstay::backup {
namespace {

std::string HistoryPath(const std::string& wal_dir, uint32_t timeline) {
  const std::string object = HistoryObject(timeline);
  return wal_dir + object.substr(object.rfind('/'));
}

// The archive has the segment in which `timeline` ends only under a later timeline's name. This copies it from
// `wal_dir` into `to_dir`, under its own. The rest is zeroed, because the server reads ahead and rejects foreign pages.
absl::Status CopyLastSegment(const std::string& wal_dir, const std::string& to_dir,
                             const engine::postgres::Lineage& lineage, uint32_t timeline, uint64_t segment) {
  const uint64_t end = engine::postgres::SharedUntil(lineage, UINT64_MAX, timeline);
  if (end % segment == 0) return absl::OkStatus();
  const auto path = [&](const std::string& dir, uint32_t t) {
    return absl::StrCat(dir, "/", engine::postgres::WalFileName(t, end, segment));
  };
  const std::string from = path(wal_dir, TimelineOfSegment(lineage, end - end % segment, segment)),
                    to = path(to_dir, timeline);
  std::error_code error;
  std::filesystem::copy_file(from, to, std::filesystem::copy_options::overwrite_existing, error);
  if (error) return ErrnoStatus(error.value(), "copying", from);
  for (const uint64_t length : {end % segment, segment})
    if (truncate(to.c_str(), static_cast<off_t>(length)) != 0) return ErrnoStatus(errno, "cutting", to);
  return absl::OkStatus();
}

}  // namespace

// `newest`: of the WAL that was copied. A live archive may have gained timelines since the plan.
absl::Status Restore::FetchHistories(uint32_t newest) {
  std::vector<std::string> histories = plan_.wal.histories;
  for (uint32_t timeline = newest; timeline > plan_.wal.timeline; --timeline)
    histories.push_back(HistoryObject(timeline));
  for (const std::string& history : histories) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::string text, store::GetText(store_, plan_.archive.Folder() + history,
                                                                     engine::postgres::kMaxHistoryBytes,
                                                                     BootClock().Now() + kObjectPatience));
    MAINSTAY_RETURN_IF_ERROR(
        AtomicWriteFile(WalDir() + history.substr(history.rfind('/')), text, {.mode = 0600}));
  }
  return absl::OkStatus();
}

// The server counts up from its target timeline, and takes the first number that has no history file.
absl::Status Restore::ReserveTimelines() const {
  for (uint32_t timeline = plan_.highest_timeline; timeline >= std::max(2U, plan_.backup.timeline);
       --timeline) {
    const std::string path = HistoryPath(WalDir(), timeline);
    if (engine::postgres::Exists(path)) continue;
    MAINSTAY_RETURN_IF_ERROR(
        AtomicWriteFile(path, "# This number was taken before a restore.\n", {.mode = 0600}));
  }
  return absl::OkStatus();
}

// `last`: the last piece of WAL that was copied.
absl::Status Restore::ChooseTimeline(const WalObject& last) {
  MAINSTAY_RETURN_IF_ERROR(FetchHistories(last.timeline));
  MAINSTAY_RETURN_IF_ERROR(ReserveTimelines());
  if (last.timeline <= plan_.backup.timeline) return absl::OkStatus();
  const absl::StatusOr<engine::postgres::Lineage> lineage = ReadLineage(WalDir(), last.timeline);
  if (absl::IsInvalidArgument(lineage.status())) return absl::DataLossError(lineage.status().message());
  MAINSTAY_RETURN_IF_ERROR(lineage.status());
  const uint64_t end = last.start + (last.kind == WalObject::Kind::kTail ? last.to : plan_.archive.segment);
  timeline_ = engine::postgres::TimelineOfPosition(*lineage, scan_->passed() ? scan_->stop() : end - 1);
  // The WAL summarizer reads each timeline's own file. Without it, it fails every 10 s, holds up each shutdown
  // for as long, and keeps all WAL.
  for (const engine::postgres::TimelineEnd& former : lineage->ancestors) {
    if (engine::postgres::HasIncrementalBackups(plan_.backup.server_version / 10000) &&
        former.timeline >= plan_.backup.timeline && former.timeline < timeline_)
      MAINSTAY_RETURN_IF_ERROR(
          CopyLastSegment(WalDir(), dir_ + "/pg_wal", *lineage, former.timeline, plan_.archive.segment));
  }
  if (timeline_ == last.timeline) return absl::OkStatus();
  // A recovery to an earlier timeline does not look at the later one's file.
  return CopyLastSegment(WalDir(), WalDir(), *lineage, timeline_, plan_.archive.segment);
}

}  // namespace mainstay::backup
