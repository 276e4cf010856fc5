#include "agent/backup/stream_survey.h"

#include <algorithm>
#include <chrono>
#include <optional>

#include "absl/strings/str_cat.h"
#include "lib/backup/postgres/wal_histories.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/rpc/api/status_view.h"

namespace mainstay::agent {
namespace {

using backup::redis::History;
using backup::redis::Window;

constexpr Duration kLookPerRequest = std::chrono::seconds(10);
constexpr uint64_t kLeastOutgrown = 1 << 30;  // bytes of stream; less is replayed in seconds
constexpr int64_t kRestartGapMs = 24LL * 3600 * 1000;
constexpr int64_t kStillWritesMs = 15LL * 60 * 1000;
constexpr char kHole[] = "a part of the stream was not recorded in time, or is missing in the storage";
constexpr char kRestarted[] = "the primary started from its files, or without data";

// A snapshot that is ahead of the uploads joins the window before it soon.
const Window* PresentWindow(const History& history, uint64_t stored) {
  const auto found = std::find_if(history.windows.begin(), history.windows.end(),
                                  [=](const Window& w) { return w.run.to >= stored; });
  return found == history.windows.end() ? nullptr : &*found;
}

// A server that was restored from another cluster names it after each later start, too.
bool BeganByRestore(const std::vector<History>& all, const backup::redis::Origin& origin) {
  const auto named_before = [&](const History& history) {
    const backup::redis::Origin& other = history.links.back().archive->origin;
    return other.system_id == origin.system_id && other.restored_from == origin.restored_from &&
           other.created_ms < origin.created_ms;
  };
  return origin.restored_from == origin.system_id ||
         (!origin.restored_from.empty() && std::none_of(all.begin(), all.end(), named_before));
}

void FindGapBefore(const std::vector<History>& all, const History& own, const Window* present,
                   backup::ArchiveSummary* out) {
  const bool hole = !own.windows.empty() && present != &own.windows.front();
  out->gap_to_ms = present == nullptr ? 0 : present->from_ms();
  for (const History& history : all) {
    if (history.origin().system_id != own.origin().system_id) continue;
    for (const Window& window : history.windows)
      if (present == nullptr || window.from_ms() < out->gap_to_ms)
        out->gap_from_ms = std::max(out->gap_from_ms, window.to_ms());
  }
  if (out->gap_from_ms == 0 || (present != nullptr && out->gap_from_ms >= out->gap_to_ms)) return;
  const backup::redis::Origin& first = own.links.back().archive->origin;
  const auto promoted_since = [&](const History::Link& link) {
    const backup::redis::Origin& origin = link.archive->origin;
    return origin.promoted && origin.created_ms >= out->gap_from_ms;
  };
  if (std::any_of(own.links.begin(), own.links.end(), promoted_since)) {
    if (present == nullptr) out->gap = backup::kBeganByPromotion;
  } else if (hole || !first.parent.empty()) {
    out->gap = kHole;
  } else if (BeganByRestore(all, first)) {
    if (present == nullptr) out->gap = backup::kBeganByRestore;
  } else if (present == nullptr || UnixMillis() - out->gap_to_ms < kRestartGapMs) {
    out->gap = kRestarted;
  }
}

// After the loss of all volumes a cluster opens empty, and looks well. Its users must learn where their data are.
void FindPredecessor(const std::string& cluster, const std::vector<History>& all, const History& own,
                     const Window* present, backup::ArchiveSummary* out) {
  int64_t founded_ms = INT64_MAX;
  for (const History& history : all) {
    const backup::redis::Origin& first = history.links.back().archive->origin;
    if (first.system_id != own.origin().system_id) continue;
    if (!first.restored_from.empty()) return;
    founded_ms = std::min(founded_ms, first.created_ms);
  }
  if (present == nullptr || UnixMillis() - founded_ms > kRestartGapMs) return;
  const auto last = std::find_if(all.rbegin(), all.rend(), [&](const History& other) {
    return other.origin().system_id != own.origin().system_id && !other.windows.empty();
  });
  if (last == all.rend() || last->windows.back().to_ms() >= founded_ms) return;
  out->gap_from_ms = last->windows.back().to_ms();
  out->gap_to_ms = founded_ms;
  out->gap = absl::StrCat(
      "this cluster began without the data of the one before it. To replace the present data by those, run "
      "`mainstay restore --in-place --cluster ",
      cluster, "/", last->origin().system_id, " --time ", FormatUtcMillis(out->gap_from_ms), "`");
}

std::string FindOtherWriter(const std::vector<History>& all, const History& own) {
  const int64_t since_ms = std::max(own.origin().created_ms, UnixMillis() - kStillWritesMs);
  for (const History& other : all) {
    if (other.origin().system_id != own.origin().system_id && !other.runs.empty() &&
        other.runs.back().complete_ms > since_ms)
      return absl::StrCat("the archive ", other.origin().id);
  }
  return "";
}

void JudgeHistory(const History& history, const Window* present, const std::vector<std::string>& keys,
                  backup::ArchiveSummary* out) {
  if (present != nullptr) {
    const backup::redis::Snapshot& newest = *history.windows.back().snapshots.back();
    out->newest = ToBackupInfo(newest);
    out->since_ms = present->from_ms();
    out->outgrown = present->run.to > newest.offset + std::max(newest.stream.bytes, kLeastOutgrown);
    // The archive names the primary's modules as of its promotion. If it has loaded one since, no new snapshot
    // would match.
    backup::redis::ServerKind writer = newest.server;
    if (newest.archive == history.origin().id) writer.modules.clear();
    if (const absl::Status loads = CheckCanLoad(history.origin().server, {writer}); !loads.ok())
      out->need = {.cause = backup::BackupNeed::Cause::kUnusable, .why = std::string(loads.message())};
    if (newest.keys != keys)
      out->need = {.cause = backup::BackupNeed::Cause::kOtherKeys, .why = "backup.recipients changed"};
  }
  std::string finding;
  for (const History::Link& link : history.links) {
    for (const auto& [id, problem] : link.archive->broken)
      if (!problem.empty() && id > out->newest.id) finding = problem;
  }
  if (!finding.empty()) out->findings.push_back(finding);
}

}  // namespace

backup::BackupInfo ToBackupInfo(const backup::redis::Snapshot& snapshot) {
  return {.id = snapshot.id,
          .archive = snapshot.archive,
          .start = snapshot.offset,
          .end = snapshot.offset,
          .started_ms = snapshot.started_ms,
          .ended_ms = snapshot.time_ms,
          .from_standby = snapshot.from_replica,
          .streams = {snapshot.stream},
          .keys = snapshot.keys,
          .snapshot_of = snapshot.server.version.ToString(),
          .stored_ms = snapshot.ended_ms};
}

backup::Catalog ToListedCatalog(const backup::redis::Catalog& catalog) {
  backup::Catalog out;
  for (const History& history : Histories(catalog)) {
    backup::ArchiveEntry& entry = out.archives.emplace_back();
    entry.info = {.id = history.origin().id,
                  .system_id = history.origin().system_id,
                  .created_ms = history.links.back().archive->origin.created_ms};
    if (!backup::redis::HasUsableStream(history.origin().server)) entry.info.reason = rpc::kSnapshotsOnly;
    entry.info.segment = 1;  // new keys apply from the next byte on
    entry.last_ms = entry.info.created_ms;
    for (const backup::redis::Piece& run : history.runs) entry.wal_stored_bytes += run.stored_bytes;
    for (const Window& window : history.windows) {
      backup::RecoveryWindow listed{.first = entry.backups.size(),
                                    .complete_ms = window.to_ms() + backup::kAfterTargetMs};
      for (const backup::redis::Snapshot* snapshot : window.snapshots)
        entry.backups.push_back(ToBackupInfo(*snapshot));
      listed.last = entry.backups.size() - 1;
      if (!history.runs.empty() && window.run.to < history.runs.back().to)
        entry.missing = listed.missing = absl::StrCat("the stream from offset ", window.run.to, " on");
      entry.windows.push_back(listed);
      entry.last_ms = window.to_ms();
    }
  }
  for (const backup::redis::StoredArchive& archive : catalog.archives) {
    if (!archive.problem.empty()) out.damaged.push_back(archive.problem);
    for (const auto& [id, problem] : archive.broken)
      if (!problem.empty()) out.damaged.push_back(problem);
  }
  return out;
}

absl::Status StreamSurvey::Look(const backup::ArchiveStatus& archive, const std::vector<std::string>& keys,
                                int64_t /*keep_since_ms*/) {
  MAINSTAY_ASSIGN_OR_RETURN(const backup::redis::Catalog catalog,
                            backup::redis::ReadCatalog(store_, cluster_));
  backup::ArchiveSummary next{.info = {.id = archive.archive},
                              .runs = archive.runs,
                              .look_interval = kLookPerRequest * static_cast<int64_t>(catalog.requests)};
  if (const std::optional<History> history = FindHistory(catalog, archive.archive)) {
    const std::vector<History> all = Histories(catalog);
    const Window* present = PresentWindow(*history, archive.stored);
    next.info.system_id = history->origin().system_id;
    next.info.created_ms = history->links.back().archive->origin.created_ms;
    next.other_cluster = FindOtherWriter(all, *history);
    JudgeHistory(*history, present, keys, &next);
    if (!archive.snapshots_only) FindGapBefore(all, *history, present, &next);
    if (next.gap.empty()) FindPredecessor(cluster_, all, *history, present, &next);
  }
  if (summary_.runs == next.runs && next.findings.empty()) {
    if (next.newest.ended_ms < summary_.newest.ended_ms)
      next.findings = {
          absl::StrCat("the base backup ", summary_.newest.id, " or the stream after it is missing")};
    if (next.newest.id.empty() && summary_.newest.id.empty()) next.findings = summary_.findings;
  }
  next.needs_backup = next.newest.id.empty() || !next.findings.empty() || !next.need.why.empty();
  summary_ = std::move(next);
  return absl::OkStatus();
}

}  // namespace mainstay::agent
