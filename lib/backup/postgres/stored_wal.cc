#include "lib/backup/postgres/stored_wal.h"

#include <algorithm>
#include <iterator>
#include <vector>

#include "absl/strings/str_cat.h"
#include "lib/backup/patient_store.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/wal/wal_records.h"

namespace mainstay::backup {
namespace {

constexpr size_t kWalNamesAPage = 1000;

// Sorts between a segment's pieces and the segment. A storage that refuses deletions keeps thousands of pieces.
std::string AfterPieces(const std::string& segment_name) { return segment_name + ".tail0"; }

}  // namespace

std::string StoredWal::SegmentName(uint64_t start) const {
  const uint32_t timeline = TimelineOfSegment(*lineage_, start, info_.segment);
  return absl::StrCat(info_.Folder(), "wal/", engine::postgres::WalFileName(timeline, start, info_.segment));
}

// Replaces what is known of the WAL from pass->at to `to`.
void StoredWal::Advance(Pass* pass, uint64_t to, bool there) {
  const uint64_t from = pass->at;
  if (to <= from) return;
  auto it = holes_.lower_bound(to);
  while (it != holes_.begin() && std::prev(it)->second > from) {
    const auto [start, end] = *--it;
    it = holes_.erase(it);
    if (end > to) it = holes_.emplace(to, end).first;
    if (start < from) it = holes_.emplace(start, from).first;
  }
  if (!there) holes_[from] = to;
  pass->at = to;
}

absl::Status StoredWal::Roll(Pass* pass, uint64_t from, uint64_t to, int pages) {
  if (pass->after.empty()) *pass = {from, from, AfterPieces(SegmentName(from))};
  const std::string folder = info_.Folder();
  for (; pass->at < to; --pages) {
    if (pages == 0) return absl::OkStatus();
    MAINSTAY_ASSIGN_OR_RETURN(
        const std::vector<store::ObjectInfo> page,
        store_->List({folder + "wal/", pass->after, kWalNamesAPage, WithoutPieces}, kNoDeadlineOfItsOwn));
    for (const store::ObjectInfo& object : page) {
      const auto wal = ParseWalObject(absl::string_view(object.name).substr(folder.size()), info_.segment);
      const bool piece = wal && wal->kind == WalObject::Kind::kTail;
      pass->after =
          piece ? AfterPieces(absl::StrCat(folder, "wal/", FileOf(*wal, info_.segment))) : object.name;
      if (!wal || wal->kind != WalObject::Kind::kSegment || object.size == 0 || wal->start < pass->at ||
          wal->timeline != TimelineOfSegment(*lineage_, wal->start, info_.segment))
        continue;
      Advance(pass, std::min(wal->start, to), false);
      if (wal->start >= to) break;
      Advance(pass, wal->start + info_.segment, true);
    }
    if (page.size() < kWalNamesAPage) Advance(pass, to, false);
    pass->after = std::max(pass->after, AfterPieces(SegmentName(pass->at)));
  }
  seen_from_ = std::min(seen_from_, pass->from);
  *pass = {};
  return absl::OkStatus();
}

absl::Status StoredWal::CheckHistory(uint32_t timeline) {
  MAINSTAY_ASSIGN_OR_RETURN(
      const std::vector<store::ObjectInfo> found,
      store_->List({info_.Folder() + HistoryObject(timeline), "", 1}, kNoDeadlineOfItsOwn));
  histories_[timeline] = !found.empty() && found[0].size > 0;
  return absl::OkStatus();
}

// A restore finds the newest timeline by counting up, so it also needs the histories of abandoned ones.
absl::Status StoredWal::CheckHistories(uint32_t oldest, int count) {
  if (oldest >= lineage_->current) return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(CheckHistory(lineage_->current));
  for (uint32_t left = lineage_->current - oldest - 1; left > 0 && count > 0; --left, --count) {
    if (history_cursor_ <= oldest) history_cursor_ = lineage_->current - 1;
    MAINSTAY_RETURN_IF_ERROR(CheckHistory(history_cursor_));
    --history_cursor_;
  }
  return absl::OkStatus();
}

bool StoredWal::Seen(uint64_t start, uint32_t timeline) const {
  // Histories are checked from the newest down.
  return start >= seen_from_ && (timeline >= lineage_->current || histories_.count(timeline + 1) > 0);
}

}  // namespace mainstay::backup
