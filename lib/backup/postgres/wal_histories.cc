#include "lib/backup/postgres/wal_histories.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "lib/backup/postgres/catalog.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/wal/lsn.h"

namespace mainstay::backup {
namespace {

using engine::postgres::kMaxHistoryBytes;
using engine::postgres::Lineage;
using engine::postgres::TimelineEnd;

absl::StatusOr<std::string> ReadHistoryFile(const std::string& wal_dir, uint32_t timeline) {
  const std::string object = HistoryObject(timeline);
  return ReadFile(absl::StrCat(wal_dir, object.substr(object.rfind('/'))), kMaxHistoryBytes);
}

absl::StatusOr<bool> HasHistory(store::ObjectStore* store, const ArchiveInfo& info, const Lineage& lineage,
                                uint32_t timeline, MonoTime deadline) {
  const std::string object = info.Folder() + HistoryObject(timeline);
  const absl::StatusOr<std::string> text = store::GetText(store, object, kMaxHistoryBytes, deadline);
  if (absl::IsNotFound(text.status())) return false;
  if (!text.ok()) return text.status();
  MAINSTAY_ASSIGN_OR_RETURN(const Lineage theirs, engine::postgres::ParseHistory(timeline, *text));
  const std::vector<TimelineEnd>& ours = lineage.ancestors;
  const auto at =
      std::find_if(ours.begin(), ours.end(), [&](const TimelineEnd& a) { return a.timeline == timeline; });
  if (at == ours.end()) return true;  // an abandoned timeline
  const auto same = [](const TimelineEnd& a, const TimelineEnd& b) {
    return a.timeline == b.timeline && a.end == b.end;
  };
  if (std::equal(theirs.ancestors.begin(), theirs.ancestors.end(), ours.begin(), at, same)) return true;
  return absl::AlreadyExistsError(absl::StrCat(object, " is of another timeline with the same number"));
}

}  // namespace

std::string HistoryBefore(const Lineage& lineage, uint32_t timeline) {
  std::string out;
  for (const TimelineEnd& former : lineage.ancestors) {
    if (former.timeline < timeline)
      absl::StrAppend(&out, former.timeline, "\t", engine::postgres::FormatLsn(former.end), "\t",
                      former.reason, "\n");
  }
  return out;
}

absl::StatusOr<Lineage> StoreHistories(store::ObjectStore* store, const ArchiveInfo& info,
                                       const std::string& wal_dir, uint32_t timeline, MonoTime deadline) {
  if (timeline == 1) return Lineage{1, {}};
  MAINSTAY_ASSIGN_OR_RETURN(const std::string own, ReadHistoryFile(wal_dir, timeline));
  MAINSTAY_ASSIGN_OR_RETURN(Lineage lineage, engine::postgres::ParseHistory(timeline, own));
  // History files are stored in order: if one exists, all earlier ones do.
  const uint32_t first = std::max<uint32_t>(2, TimelineOfSegment(lineage, info.begin, info.segment));
  uint32_t next = timeline;
  for (; next > first; --next) {
    MAINSTAY_ASSIGN_OR_RETURN(const bool there, HasHistory(store, info, lineage, next - 1, deadline));
    if (there) break;
  }
  for (; next < timeline; ++next) {
    const absl::StatusOr<std::string> file = ReadHistoryFile(wal_dir, next);
    if (!file.ok() && !absl::IsNotFound(file.status())) return file.status();
    const std::string text = file.ok() ? *file : HistoryBefore(lineage, next);
    const absl::Status stored =
        store->PutNew(info.Folder() + HistoryObject(next), store::Content::OfText(text), deadline);
    if (!stored.ok() && !absl::IsAlreadyExists(stored)) return stored;
  }
  const std::string object = info.Folder() + HistoryObject(timeline);
  MAINSTAY_RETURN_IF_ERROR(store->PutNew(object, store::Content::OfText(own), deadline));
  return lineage;
}

absl::StatusOr<Lineage> ReadLineage(const std::string& wal_dir, uint32_t timeline) {
  if (timeline == 1) return Lineage{1, {}};
  MAINSTAY_ASSIGN_OR_RETURN(const std::string text, ReadHistoryFile(wal_dir, timeline));
  return engine::postgres::ParseHistory(timeline, text);
}

absl::StatusOr<std::optional<Lineage>> FirstLineage(store::ObjectStore* store, const ArchiveInfo& info,
                                                    MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(WalIndex wal, WalIndex::ReadTimelines(store, info, 0, deadline));
  if (wal.first_history() == 0) return std::nullopt;
  MAINSTAY_ASSIGN_OR_RETURN(const Lineage* const lineage, wal.LineageOf(wal.first_history()));
  return *lineage;
}

absl::StatusOr<bool> EndsOnParentTimeline(store::ObjectStore* store, const ArchiveInfo& info,
                                          const Lineage& lineage, MonoTime deadline) {
  if (lineage.ancestors.empty() || lineage.ancestors.back().end < info.begin) return false;
  const uint32_t parent = lineage.ancestors.back().timeline;
  const std::string folder = info.Folder() + "wal/";
  MAINSTAY_ASSIGN_OR_RETURN(
      const std::vector<store::ObjectInfo> later,
      store->List({folder, absl::StrFormat("%s%08X", folder, parent + 1), 1}, deadline));
  if (!later.empty()) return false;
  if (parent == 1) return true;
  absl::StatusOr<bool> same = HasHistory(store, info, lineage, parent, deadline);
  if (absl::IsAlreadyExists(same.status()) || absl::IsInvalidArgument(same.status()) ||
      IsDamage(same.status()))
    return false;
  return same;
}

bool BeganByRestore(const std::string& wal_dir, uint32_t timeline) {
  const absl::StatusOr<Lineage> lineage = ReadLineage(wal_dir, timeline);
  return lineage.ok() && !lineage->ancestors.empty() &&
         engine::postgres::LeftByRestore(*lineage, lineage->ancestors.back().timeline);
}

}  // namespace mainstay::backup
