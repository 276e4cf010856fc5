// Concludes from what a look has seen (summary.cc) what can be restored and what is lost. It reasons as a restore
// chooses: from the last backup before the target that has a done.json, whether or not its parts are there.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/backup/postgres/summary.h"
#include "lib/backup/postgres/upgraded_archives.h"
#include "lib/base/log.h"
#include "lib/base/result.h"

namespace mainstay::backup {
namespace {

using SeenState = StoredBackup::State;

constexpr size_t kMostFindings = 3;

}  // namespace

StoredBackup::State ArchiveSurvey::ChainState(const Backup& backup, std::string* culprit) const {
  SeenState worst = SeenState::kWhole;
  for (const Backup* link = &backup;;) {
    const StoredBackup& b = link->second;
    if (b.state == SeenState::kIncomplete) worst = b.state;
    if (b.state != SeenState::kWhole) *culprit = link->first;
    if (b.state != SeenState::kWhole && b.state != SeenState::kIncomplete) return b.state;
    if (b.builds_on.empty()) return worst;
    const auto parent = backups_->all().find(b.builds_on);
    if (parent == backups_->all().end() || parent->first >= link->first) {
      *culprit = b.builds_on;
      return SeenState::kGone;
    }
    link = &*parent;
  }
}

bool ArchiveSurvey::IsListed(const Backup& backup) const {
  std::string culprit;
  const SeenState state = ChainState(backup, &culprit);
  return state == SeenState::kWhole || state == SeenState::kIncomplete;
}

bool ArchiveSurvey::IsChosen(const Backup& backup) const {
  return unusable_.count(backup.first) == 0 && IsListed(backup);
}

std::string ArchiveSurvey::MissingWalAfter(const StoredBackup& backup, uint64_t until) const {
  for (const auto& [start, end] : wal_->holes()) {
    if (end > backup.start && start < until)
      return absl::StrCat("the WAL segment ", wal_->SegmentName(start), " is missing");
  }
  for (const auto& [timeline, there] : wal_->histories()) {
    if (!there && timeline > backup.timeline && until == UINT64_MAX)
      return absl::StrCat(info_.Folder(), HistoryObject(timeline), " is missing");
  }
  return "";
}

// `last`: the newest backup that does not lead to the present. There is a gap only if an earlier time can be
// restored.
void ArchiveSurvey::FindGap(const Backup& last, const std::string& why, ArchiveSummary* out) const {
  const auto& all = backups_->all();
  int64_t next_ms = 0;  // when the backup after `it` ended, if a restore would choose that
  for (auto it = std::make_reverse_iterator(all.upper_bound(last.first)); it != all.rend(); ++it) {
    if (!IsChosen(*it)) continue;
    const StoredBackup& b = it->second;
    std::string culprit;
    if (ChainState(*it, &culprit) != SeenState::kWhole || !MissingWalAfter(b, b.end).empty()) {
      next_ms = b.ended_ms;
      continue;
    }
    // Only the backup dates the WAL before a hole: a segment may be uploaded hours after it was written.
    const bool hole = wal_->holes().lower_bound(b.start) != wal_->holes().end();
    int64_t until_ms = hole ? b.ended_ms : next_ms;
    if (out->gap_to_ms != 0) until_ms = std::min(until_ms, out->gap_to_ms);
    out->gap = hole ? why + "; a restore may still reach into that time" : why;
    out->gap_from_ms = std::max(b.ended_ms, until_ms);
    return;
  }
}

const ArchiveSurvey::Backup* ArchiveSurvey::FindRange(ArchiveSummary* out) const {
  const Backup* newest = nullptr;
  const StoredBackup* first = nullptr;  // of the range
  bool cut = false;  // by a new tablespace. That is no loss, so the search for a gap goes on.
  for (auto it = backups_->all().rbegin(); it != backups_->all().rend(); ++it) {
    const StoredBackup& b = it->second;
    std::string culprit;
    const SeenState state = ChainState(*it, &culprit);
    if (state != SeenState::kUnread && !IsChosen(*it)) continue;
    if (state == SeenState::kUnread || !wal_->Seen(b.start, b.timeline)) {
      out->unfinished = true;
      break;
    }
    const std::string why =
        state == SeenState::kWhole ? MissingWalAfter(b, UINT64_MAX) : backups_->all().at(culprit).problem;
    if (!why.empty()) {
      out->needs_primary = newest == nullptr && !MissingWalAfter(b, UINT64_MAX).empty();
      FindGap(*it, why, out);
      break;
    }
    if (newest == nullptr) newest = &*it;
    out->gap_to_ms = b.ended_ms;
    cut = cut || (first != nullptr && AddsTablespace(b.tablespaces, first->tablespaces));
    if (cut) continue;
    first = &b;
    out->since_ms = b.ended_ms;
  }
  return newest;
}

// The newest first.
std::vector<ArchiveSurvey::Loss> ArchiveSurvey::Losses() const {
  std::vector<Loss> out;
  const StoredBackup* oldest = nullptr;
  for (auto it = backups_->all().rbegin(); it != backups_->all().rend(); ++it) {
    const auto& [id, b] = *it;
    if (IsChosen(*it)) oldest = &b;
    std::string why = b.state == SeenState::kIncomplete || b.state == SeenState::kDamaged ? b.problem : "";
    if (b.state == SeenState::kGone) {
      why = backups_->DoneObject(id) + " is missing";
    } else if (b.state == SeenState::kWhole && !b.builds_on.empty() &&
               backups_->all().count(b.builds_on) == 0) {
      why = absl::StrCat("it builds on ", b.builds_on, ", which is missing");
    }
    if (!why.empty() && unusable_.count(id) == 0)
      out.push_back({absl::StrCat("the base backup ", id, " cannot be restored: ", why), id});
  }
  if (oldest == nullptr) return out;
  for (auto it = wal_->holes().rbegin(); it != wal_->holes().rend() && it->second > oldest->start; ++it) {
    const uint64_t more = (it->second - it->first) / info_.segment - 1;
    out.push_back({absl::StrCat("the WAL segment ", wal_->SegmentName(it->first), " is missing",
                                more == 0 ? "" : absl::StrCat(", and so are the next ", more)),
                   ""});
  }
  for (const auto& [timeline, there] : wal_->histories()) {
    if (!there && timeline > oldest->timeline)
      out.push_back({absl::StrCat(info_.Folder(), HistoryObject(timeline), " is missing"), ""});
  }
  return out;
}

// A loss is a finding until a backup from after it restores the newest state. The first pass cannot tell how old a
// loss is, so there any later backup will do: else each new primary would report all old losses again.
void ArchiveSurvey::Report(ArchiveSummary* out) {
  const std::string& newest = out->newest.id;
  if (!newest.empty()) lost_before_.clear();
  if (!lost_before_.empty()) out->findings.push_back(lost_before_);
  std::map<std::string, std::string> noticed;
  size_t unlisted = 0, logged = 0;
  for (const Loss& loss : Losses()) {
    const auto known = noticed_after_.find(loss.text);
    const bool is_new = known == noticed_after_.end();
    if (is_new && logged++ < kMostFindings)
      Log(LogLevel::kWarn, "backup", "the storage has lost part of the archive", {{"what", loss.text}});
    std::string& after = noticed[loss.text];
    after = is_new ? std::max(loss.backup, seen_all_ ? last_newest_ : "") : known->second;
    if (newest > after) {
      if (!loss.backup.empty() && backups_->all().at(loss.backup).state == SeenState::kGone)
        backups_->Forget(loss.backup);
    } else if (out->findings.size() < kMostFindings) {
      out->findings.push_back(loss.text);
    } else {
      ++unlisted;
    }
  }
  if (unlisted > 0) absl::StrAppend(&out->findings.back(), " (and ", unlisted, " more losses)");
  noticed_after_ = std::move(noticed);
  if (!newest.empty()) last_newest_ = newest;
}

absl::Status ArchiveSurvey::Judge() {
  ArchiveSummary next;
  const Backup* const newest = FindRange(&next);
  if (newest == nullptr && next.unfinished) {
    // A backup that has not been checked yet leaves what was known of the one before.
    if (summary_.lost) summary_ = {};
    summary_.unfinished = true;
    return absl::OkStatus();
  }
  next.info = info_;
  if (newest != nullptr) {
    const bool same =
        newest->first == summary_.newest.id && newest->second.ended_ms == summary_.newest.ended_ms;
    MAINSTAY_ASSIGN_OR_RETURN(
        next.newest, same ? absl::StatusOr<BackupInfo>(summary_.newest) : backups_->Read(newest->first));
  }
  // The gap of a restore or an upgrade was asked for. It matters only while the new data have no backup.
  const bool asked_for = IsIntendedGap(info_.reason) && newest != nullptr;
  if (next.gap.empty() && former_kept_ && !next.unfinished && !asked_for) {
    next.gap = info_.reason;
    next.gap_from_ms = former_complete_ms_.value_or(0);
  }
  for (const Backup& backup : backups_->all()) {
    const StoredBackup& b = backup.second;
    if (b.state == SeenState::kUnread || (IsChosen(backup) && !wal_->Seen(b.start, b.timeline)))
      next.unfinished = true;
  }
  Report(&next);
  seen_all_ = seen_all_ || !next.unfinished;
  next.need = need_;
  if (need_.cause == BackupNeed::Cause::kOtherKeys || need_.cause == BackupNeed::Cause::kUnknownKeys)
    next.needs_primary = true;
  if (newest == nullptr && !need_.why.empty()) next.findings.push_back(need_.why);
  next.needs_backup = newest == nullptr || !next.findings.empty() ||
                      need_.cause == BackupNeed::Cause::kUnusable ||
                      need_.cause == BackupNeed::Cause::kOtherKeys;
  summary_ = std::move(next);
  return absl::OkStatus();
}

}  // namespace mainstay::backup
