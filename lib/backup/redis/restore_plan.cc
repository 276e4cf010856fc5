#include "lib/backup/redis/restore_plan.h"

#include <map>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"

namespace mainstay::backup::redis {
namespace {

struct Choice {
  const History* history = nullptr;
  const Window* window = nullptr;
};

int64_t NextSecond(int64_t ms) { return (ms + 999) / 1000 * 1000; }

// The ranges around `near_ms`.
std::string Alternatives(const std::vector<History>& histories, int64_t near_ms = INT64_MAX) {
  constexpr size_t kShown = 3;
  std::vector<std::string> ranges;
  std::string damage;
  bool passed = false;
  for (const History& history : histories) {
    for (const Window& window : history.windows) {
      if (std::exchange(passed, passed || window.from_ms() > near_ms)) break;
      const int64_t from = NextSecond(window.from_ms());
      ranges.push_back(FormatUtcSeconds(from) +
                       (window.to_ms() > from ? " to " + FormatUtcSeconds(window.to_ms()) : ""));
      if (ranges.size() > kShown) ranges.erase(ranges.begin());
    }
    for (const History::Link& link : history.links) {
      if (!link.archive->problem.empty()) damage = link.archive->problem + "; ";
      for (const auto& [id, problem] : link.archive->broken)
        if (!problem.empty()) damage = problem + "; ";
    }
  }
  if (ranges.empty()) return damage + "there is no whole base backup";
  return absl::StrCat(damage,
                      "these times can be restored (--time, restore.time): ", absl::StrJoin(ranges, ", "),
                      " (`mainstay backup list` shows all)");
}

const char* WhyNotYet(const History& newest, int64_t time_ms) {
  if (time_ms > UnixMillis()) return ": it is in the future; check the time zone";
  if (newest.runs.empty() || time_ms <= newest.runs.back().complete_ms) return "";
  return ": it is after the last upload. A running cluster uploads within backup.lag of a write, so try "
         "again then";
}

bool Covers(const Window& window, int64_t time_ms) {
  if (time_ms < window.from_ms()) return false;
  return time_ms <= std::max(window.to_ms(), NextSecond(window.from_ms()));
}

// Oldest first. Where there are only snapshots, the last one before the time serves.
std::vector<Choice> ChoicesAt(const std::vector<History>& histories, int64_t time_ms) {
  std::vector<Choice> covering, earlier;
  for (const History& history : histories) {
    for (const Window& window : history.windows) {
      if (Covers(window, time_ms)) covering.push_back({&history, &window});
      if (window.from_ms() <= time_ms) earlier.push_back({&history, &window});
    }
  }
  const bool snapshots_only =
      !earlier.empty() && !HasUsableStream(earlier.back().window->snapshots.back()->server);
  return covering.empty() && snapshots_only ? earlier : covering;
}

// As --cluster takes them.
std::string ClusterNames(const Catalog& catalog, const std::set<std::string>& except) {
  std::map<std::string, int64_t> until;
  for (const History& history : Histories(catalog))
    if (!history.windows.empty() && !except.contains(history.origin().system_id))
      until[history.origin().system_id] = history.windows.back().to_ms();
  std::vector<std::pair<std::string, int64_t>> newest_first(until.begin(), until.end());
  std::sort(newest_first.begin(), newest_first.end(),
            [](const auto& a, const auto& b) { return a.second > b.second; });
  return absl::StrJoin(newest_first, ", ", [&](std::string* out, const auto& one) {
    absl::StrAppend(out, catalog.root.substr(0, catalog.root.find('/') + 1), one.first, " (until ",
                    FormatUtcSeconds(one.second), ")");
  });
}

// A cluster that began empty because restore.cluster was forgotten must not pass for the newest state. Those that
// had ended when the last one was restored from another were passed over on purpose.
absl::Status CheckOneCluster(const Catalog& catalog, const std::vector<Choice>& choices) {
  const std::set<std::string> own = Ancestry(catalog, choices.back().history->origin().system_id);
  int64_t chosen_ms = 0;
  for (const StoredArchive& archive : catalog.archives) {
    const Origin& o = archive.origin;
    if (own.contains(o.system_id) && !o.restored_from.empty() && o.restored_from != o.system_id)
      chosen_ms = o.created_ms;
  }
  for (const Choice& choice : choices) {
    const History& other = *choice.history;
    if (!own.contains(other.origin().system_id) && !other.windows.empty() &&
        other.windows.back().to_ms() > chosen_ms)
      return absl::FailedPreconditionError(
          "several clusters have written here; name one in --cluster or restore.cluster: " +
          ClusterNames(catalog, {}));
  }
  return absl::OkStatus();
}

std::vector<History> HistoriesOf(const Catalog& catalog, const Target& target) {
  if (IsReplicationId(target.archive)) {
    const std::optional<History> named = FindHistory(catalog, target.archive);
    return named ? std::vector{*named} : std::vector<History>();
  }
  std::vector<History> out = Histories(catalog);
  std::string last = target.archive.empty() ? target.system_id : target.archive;
  if (last.empty()) return out;
  std::set<std::string> own = Ancestry(catalog, last);
  for (const StoredArchive& archive : catalog.archives) {
    const Origin& o = archive.origin;
    if (!target.archive.empty() && o.restored_from == last &&
        (target.time_ms == 0 || o.created_ms <= target.time_ms))
      own.insert(last = o.system_id);
  }
  own.insert("");  // an archive that lost its archive.json
  std::erase_if(out, [&](const History& h) { return !own.contains(h.origin().system_id); });
  return out;
}

absl::StatusOr<Choice> Choose(const Catalog& catalog, const std::vector<History>& histories,
                              int64_t time_ms) {
  std::vector<Choice> choices;
  if (time_ms != 0) {
    choices = ChoicesAt(histories, time_ms);
    if (choices.empty())
      return absl::OutOfRangeError(absl::StrCat(FormatUtcMillis(time_ms), " cannot be restored",
                                                WhyNotYet(histories.back(), time_ms), "; ",
                                                Alternatives(histories, time_ms)));
  } else {
    for (const History& history : histories) choices.push_back({&history, history.NewestState()});
    if (choices.back().window == nullptr)
      return absl::DataLossError(
          absl::StrCat("the newest state cannot be restored, because a base backup or a part of the stream "
                       "after it is missing in ",
                       catalog.root, histories.back().origin().id, "; ", Alternatives(histories)));
  }
  MAINSTAY_RETURN_IF_ERROR(CheckOneCluster(catalog, choices));
  return choices.back();
}

// Leaves only the window of that snapshot, and in it only the snapshot.
absl::Status SelectSnapshot(const std::string& id, std::vector<History>* histories) {
  const std::string others = Alternatives(*histories);
  for (History& history : *histories) {
    for (Window& window : history.windows)
      std::erase_if(window.snapshots, [&](const Snapshot* s) { return s->id != id; });
    std::erase_if(history.windows, [](const Window& window) { return window.snapshots.empty(); });
  }
  std::erase_if(*histories, [](const History& history) { return history.windows.empty(); });
  if (!histories->empty()) return absl::OkStatus();
  return absl::NotFoundError(absl::StrCat("there is no usable base backup ", id, "; ", others));
}

// The last snapshot before the time. But during a rolling update a replica of a newer version may have made that
// one, so an earlier one serves if only that can be loaded by the server which was the primary then.
const Snapshot& ChooseSnapshot(const Choice& choice, int64_t time_ms) {
  const Snapshot* last = choice.window->SnapshotBefore(time_ms);
  const std::vector<History::Link>& links = choice.history->links;
  auto link = links.begin();
  while (link + 1 != links.end() && link->archive->origin.created_ms > time_ms) ++link;
  const ServerKind& primary = link->archive->origin.server;
  const std::vector<const Snapshot*>& all = choice.window->snapshots;
  for (auto it = std::find(all.rbegin(), all.rend(), last); it != all.rend(); ++it) {
    std::vector<ServerKind> writers = {(*it)->server};
    for (auto older = link; older != links.end() && older->limit > (*it)->offset; ++older)
      writers.push_back(older->archive->origin.server);
    if (CheckCanLoad(primary, writers).ok()) return **it;
  }
  return *last;
}

// Where pieces overlap, the older archive's serve: their names tell the time more closely.
absl::Status AddSteps(store::ObjectStore* store, const Choice& choice, RestorePlan* plan) {
  std::vector<std::pair<Piece, const History::Link*>> pieces;
  uint64_t at = plan->snapshot.offset;
  for (auto link = choice.history->links.rbegin(); link != choice.history->links.rend(); ++link) {
    if (link->limit < at) continue;
    MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Piece> listed,
                              ListPieces(store, plan->root + link->archive->origin.id, at));
    for (const Piece& piece : listed)
      if (piece.from <= link->limit && piece.stored_bytes > 0) pieces.emplace_back(piece, &*link);
  }
  std::stable_sort(pieces.begin(), pieces.end(),
                   [](const auto& a, const auto& b) { return a.first.from < b.first.from; });
  for (const auto& [piece, link] : pieces)
    if (piece.complete_ms >= plan->target_ms && piece.to <= link->limit)
      plan->witnessed_ms = std::min(plan->witnessed_ms, piece.complete_ms);
  std::set<const Origin*> writers;
  for (const auto& [piece, link] : pieces) {
    if (piece.from > at) break;
    const Origin& origin = link->archive->origin;
    if (const uint64_t to = std::min(piece.to, link->limit); to > at) {
      plan->steps.push_back(
          {absl::StrCat(plan->root, origin.id, "/stream/", PieceName(piece)), piece, at, to});
      at = to;
      const bool wrote = plan->target_ms == 0 || origin.created_ms <= plan->target_ms;
      if (wrote && writers.insert(&origin).second) plan->writers.push_back(origin.server);
    }
    plan->complete_ms = std::max(plan->complete_ms, piece.complete_ms);
    if (plan->target_ms != 0 && piece.complete_ms >= plan->target_ms && piece.to <= link->limit)
      return absl::OkStatus();
  }
  if (at >= choice.window->run.to) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat("the stream at offset ", at, " was deleted meanwhile"));
}

}  // namespace

uint64_t RestorePlan::stored_bytes() const {
  uint64_t out = snapshot.stream.stored_bytes;
  for (const Step& step : steps) out += step.piece.stored_bytes;
  return out;
}

absl::StatusOr<RestorePlan> PlanRestore(store::ObjectStore* store, const Catalog& catalog,
                                        const Target& target) {
  std::vector<History> histories = HistoriesOf(catalog, target);
  const std::string names = target.system_id.empty() || !target.archive.empty()
                                ? ""
                                : ClusterNames(catalog, Ancestry(catalog, target.system_id));
  const std::string others =
      names.empty() ? "" : "Other clusters have written here too; --cluster selects one: " + names;
  if (histories.empty())
    return absl::NotFoundError(absl::StrCat("no backup", target.system_id.empty() ? "" : " of this cluster",
                                            " is in ", store->Describe(), " under ", catalog.root,
                                            target.archive,
                                            "; check the storage's URL and the cluster's name. ", others));
  if (!target.backup.empty()) MAINSTAY_RETURN_IF_ERROR(SelectSnapshot(target.backup, &histories));
  const absl::StatusOr<Choice> chosen = Choose(catalog, histories, target.time_ms);
  if (!chosen.ok())
    return absl::Status(chosen.status().code(),
                        absl::StrCat(chosen.status().message(), others.empty() ? "" : ". ", others));
  const Choice& choice = *chosen;
  const Snapshot& snapshot = ChooseSnapshot(choice, target.time_ms == 0 ? INT64_MAX : target.time_ms);
  RestorePlan plan{.root = catalog.root,
                   .target_ms = target.time_ms,
                   .complete_ms = snapshot.time_ms,
                   .snapshot = snapshot,
                   .writers = {snapshot.server},
                   .others = others};
  for (const History::Link& link : choice.history->links) {
    for (const auto& [id, problem] : link.archive->broken)
      if (!problem.empty() && id.substr(0, kIdTime) >= snapshot.id.substr(0, kIdTime) &&
          target.backup.empty())
        plan.damage.push_back(problem);
  }
  MAINSTAY_RETURN_IF_ERROR(AddSteps(store, choice, &plan));
  for (const History::Link& link : choice.history->links) {
    const std::vector<Piece>& runs = link.archive->runs;
    if (!runs.empty() && runs.back().to > link.limit && link.archive->origin.created_ms <= plan.target_ms &&
        plan.target_ms <= runs.back().complete_ms && runs.back().complete_ms < plan.witnessed_ms)
      plan.lost_in = link.archive->origin.id;
  }
  return plan;
}

}  // namespace mainstay::backup::redis
