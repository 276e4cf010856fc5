#include "lib/backup/redis/catalog.h"

#include <tuple>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "lib/backup/patient_store.h"
#include "lib/base/result.h"

namespace mainstay::backup::redis {
namespace {

struct Listed {
  struct Folder {
    uint64_t parts = 0, bytes = 0;
    bool done = false;
  };
  std::vector<Piece> runs;
  std::map<std::string, Folder> snapshots;
  int64_t written_ms = 0;
  bool described = false;
};

// In the order of their beginnings.
void Join(const Piece& piece, std::vector<Piece>* runs) {
  if (runs->empty() || runs->back().to < piece.from) return runs->push_back(piece);
  Piece& run = runs->back();
  run.to = std::max(run.to, piece.to);
  run.complete_ms = std::max(run.complete_ms, piece.complete_ms);
  run.stored_bytes += piece.stored_bytes;
}

void Note(absl::string_view name, const store::ObjectInfo& object, std::map<std::string, Listed>* all) {
  const std::vector<std::string> path = absl::StrSplit(name, '/');
  if (!IsReplicationId(path[0])) return;
  Listed& listed = (*all)[path[0]];
  listed.written_ms = std::max(listed.written_ms, object.written_ms);
  if (path.size() == 2 && path[1] == kArchiveJson) {
    listed.described = true;
  } else if (path.size() == 3 && path[1] == "stream") {
    std::optional<Piece> piece = ParsePieceName(path[2]);
    if (!piece || object.size == 0) return;
    piece->stored_bytes = object.size;
    Join(*piece, &listed.runs);
  } else if (path.size() == 4 && path[1] == "base" && IsId(path[2])) {
    Listed::Folder& folder = listed.snapshots[path[2]];
    folder.done = folder.done || path[3] == "done.json";
    if (!absl::StartsWith(path[3], "dump-")) return;
    ++folder.parts;
    folder.bytes += object.size;
  }
}

// A missing or damaged object is no error, so that it does not hide the others; `problem` then names it.
template <typename T>
absl::Status ReadObject(store::ObjectStore* store, const std::string& name,
                        absl::StatusOr<T> (*parse)(absl::string_view), T* out, std::string* problem) {
  const absl::StatusOr<std::string> text = store::GetText(store, name, kMaxInfo, kNoDeadlineOfItsOwn);
  if (!text.ok() && !absl::IsNotFound(text.status()) && !IsDamage(text.status())) return text.status();
  absl::StatusOr<T> parsed = text.ok() ? parse(*text) : absl::StatusOr<T>(text.status());
  *problem = std::string(WithObjectName(parsed.status(), name).message());
  if (parsed.ok()) *out = *std::move(parsed);
  return absl::OkStatus();
}

absl::StatusOr<StoredArchive> ReadStoredArchive(store::ObjectStore* store, const std::string& root,
                                                const std::string& id, const Listed& listed) {
  StoredArchive out{.origin = {.created_ms = listed.written_ms}, .runs = listed.runs};
  MAINSTAY_RETURN_IF_ERROR(
      ReadObject(store, absl::StrCat(root, id, "/", kArchiveJson), ParseOrigin, &out.origin, &out.problem));
  out.origin.id = id;
  for (const auto& [name, seen] : listed.snapshots) {
    const std::string folder = absl::StrCat(root, id, "/base/", name, "/");
    std::string& problem = out.broken[name];
    if (!seen.done) continue;
    Snapshot snapshot;
    MAINSTAY_RETURN_IF_ERROR(ReadObject(store, folder + "done.json", ParseSnapshot, &snapshot, &problem));
    if (!problem.empty()) continue;
    if (root + snapshot.Folder() != folder || seen.parts != snapshot.stream.parts ||
        seen.bytes != snapshot.stream.stored_bytes) {
      problem = absl::StrCat("parts of ", folder, " are missing or damaged: it has ", seen.bytes, " of ",
                             snapshot.stream.stored_bytes, " bytes");
      continue;
    }
    out.broken.erase(name);
    if (out.origin.system_id.empty())
      out.origin = {.id = id,
                    .system_id = snapshot.system_id,
                    .created_ms = snapshot.time_ms,
                    .server = snapshot.server};
    out.snapshots.push_back(std::move(snapshot));
  }
  // Only a recorder describes an archive, and a cluster that follows a source makes snapshots without one.
  const bool was_described =
      std::any_of(out.snapshots.begin(), out.snapshots.end(), [](const Snapshot& s) { return s.described; });
  if (!listed.described && !was_described && listed.runs.empty()) out.problem.clear();
  return out;
}

void FindWindows(std::vector<const Snapshot*> snapshots, History* history) {
  std::sort(snapshots.begin(), snapshots.end(), [](const Snapshot* a, const Snapshot* b) {
    return std::tie(a->offset, a->time_ms) < std::tie(b->offset, b->time_ms);
  });
  auto run = history->runs.begin();
  const Piece* last = nullptr;
  for (const Snapshot* snapshot : snapshots) {
    const uint64_t at = snapshot->offset;
    while (run != history->runs.end() && run->to < at) ++run;
    const Piece* within = run != history->runs.end() && run->from <= at ? &*run : nullptr;
    if (within == nullptr || within != last)
      history->windows.push_back({{}, within == nullptr ? Piece{at, at} : *within});
    history->windows.back().snapshots.push_back(snapshot);
    last = within;
  }
}

}  // namespace

absl::StatusOr<Catalog> ReadCatalog(store::ObjectStore* store, const std::string& cluster) {
  Catalog out{.root = RootOf(cluster)};
  std::map<std::string, Listed> all;
  uint64_t objects = 0;
  const auto note = [&](const store::ObjectInfo& object) {
    ++objects;
    Note(absl::string_view(object.name).substr(out.root.size()), object, &all);
  };
  MAINSTAY_RETURN_IF_ERROR(store->ListAll(out.root, "", note, kNoDeadlineOfItsOwn));
  out.requests = 1 + objects / store::ListQuery().limit;
  for (const auto& [id, listed] : all) {
    MAINSTAY_ASSIGN_OR_RETURN(out.archives.emplace_back(), ReadStoredArchive(store, out.root, id, listed));
    out.requests += 1 + listed.snapshots.size();
  }
  std::stable_sort(out.archives.begin(), out.archives.end(),
                   [](const auto& a, const auto& b) { return a.origin.created_ms < b.origin.created_ms; });
  return out;
}

absl::StatusOr<std::vector<Piece>> ListPieces(store::ObjectStore* store, const std::string& folder,
                                              uint64_t offset) {
  const std::string prefix = folder + "/stream/";
  std::vector<Piece> out;
  const auto note = [&](const store::ObjectInfo& object) {
    std::optional<Piece> piece = ParsePieceName(absl::string_view(object.name).substr(prefix.size()));
    if (!piece || piece->to < offset) return;
    piece->stored_bytes = object.size;
    out.push_back(*piece);
  };
  const std::string after = absl::StrFormat("%s%016x", prefix, offset - std::min(offset, kMaxPieceBytes));
  MAINSTAY_RETURN_IF_ERROR(store->ListAll(prefix, after, note, kNoDeadlineOfItsOwn));
  return out;
}

const Snapshot* Window::SnapshotBefore(int64_t time_ms) const {
  const auto found = std::find_if(snapshots.rbegin(), snapshots.rend(),
                                  [=](const Snapshot* s) { return s->time_ms <= time_ms; });
  return found == snapshots.rend() ? snapshots.front() : *found;
}

const Window* History::NewestState() const {
  if (windows.empty() || (!runs.empty() && windows.back().run.to < runs.back().to)) return nullptr;
  return &windows.back();
}

std::optional<History> FindHistory(const Catalog& catalog, const std::string& archive) {
  std::map<std::string, const StoredArchive*> unused;  // each once, even if they name each other
  for (const StoredArchive& one : catalog.archives) unused[one.origin.id] = &one;
  History out;
  std::vector<Piece> runs;
  std::vector<const Snapshot*> snapshots;
  uint64_t limit = UINT64_MAX;
  for (auto next = unused.find(archive); next != unused.end();) {
    const StoredArchive& one = *next->second;
    out.links.push_back({&one, limit});
    for (Piece run : one.runs) {
      run.to = std::min(run.to, limit);
      if (run.from <= run.to) runs.push_back(run);
    }
    for (const Snapshot& snapshot : one.snapshots)
      if (snapshot.offset <= limit) snapshots.push_back(&snapshot);
    limit = std::min(limit, one.origin.fork);
    unused.erase(next);
    next = unused.find(one.origin.parent);
  }
  if (out.links.empty()) return std::nullopt;
  std::sort(runs.begin(), runs.end(), [](const Piece& a, const Piece& b) { return a.from < b.from; });
  for (const Piece& run : runs) Join(run, &out.runs);
  FindWindows(std::move(snapshots), &out);
  return out;
}

std::vector<History> Histories(const Catalog& catalog) {
  std::set<std::string> continued;
  for (const StoredArchive& archive : catalog.archives) continued.insert(archive.origin.parent);
  std::vector<History> out;
  for (const StoredArchive& archive : catalog.archives)
    if (!continued.contains(archive.origin.id)) out.push_back(*FindHistory(catalog, archive.origin.id));
  return out;
}

std::set<std::string> Ancestry(const Catalog& catalog, const std::string& system_id) {
  std::set<std::string> out = {system_id};
  for (auto it = catalog.archives.rbegin(); it != catalog.archives.rend(); ++it)
    if (out.contains(it->origin.system_id) && !it->origin.restored_from.empty())
      out.insert(it->origin.restored_from);
  return out;
}

}  // namespace mainstay::backup::redis
