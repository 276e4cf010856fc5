#include "lib/backup/postgres/wal_index.h"

#include <string.h>

#include <algorithm>
#include <iterator>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/wal/wal_records.h"

namespace mainstay::backup {
namespace {

using engine::postgres::Lineage;

constexpr size_t kPieces = 64;       // of the last segment, about
constexpr size_t kTimelinePage = 8;  // enough for a timeline's history and its first WAL
// In a row. A stray name beyond that must not make a restore reserve millions of numbers.
constexpr uint32_t kMostLostHistories = 16;
// A full segment is stored within this time, as long as the storage keeps up.
constexpr int64_t kStoredWithinMs = 60'000;

// The pieces that cover most of a segment from its beginning on, each as long as can be.
std::vector<std::pair<WalObject, uint64_t>> LongestPieces(
    const std::vector<std::pair<WalObject, uint64_t>>& tails) {
  std::vector<std::pair<WalObject, uint64_t>> out;
  for (uint32_t have = 0;;) {
    const std::pair<WalObject, uint64_t>* best = nullptr;
    for (const auto& tail : tails) {
      if (tail.first.from <= have && tail.first.to > have &&
          (best == nullptr || tail.first.to > best->first.to))
        best = &tail;
    }
    if (best == nullptr) return out;
    have = best->first.to;
    out.push_back(*best);
  }
}

}  // namespace

void WalIndex::Add(const WalObject& object, const store::ObjectInfo& info) {
  if (object.kind == WalObject::Kind::kHistory) {
    histories_.push_back(object.timeline);
    return;
  }
  stored_bytes_ += info.size;
  const Place place{object.timeline, object.start};
  if (object.kind == WalObject::Kind::kTail) {
    last_ms_ = std::max(last_ms_, object.unix_ms);
    tails_[place].emplace_back(object, info.size);
    return;
  }
  const Stored stored{static_cast<uint32_t>(std::min<uint64_t>(info.size, UINT32_MAX)),
                      static_cast<uint32_t>(info.written_ms / 1000)};
  if (!runs_.empty()) {  // names come in order
    Run& last = runs_.rbegin()->second;
    if (last.first.timeline == object.timeline && last.first.encrypted == object.encrypted &&
        last.first.start + last.segments.size() * info_.segment == object.start) {
      last.segments.push_back(stored);
      return;
    }
  }
  runs_.try_emplace(place, Run{object, {stored}});  // it may exist both encrypted and plain
}

absl::StatusOr<WalIndex> WalIndex::Read(store::ObjectStore* store, const ArchiveInfo& info, uint64_t start,
                                        uint32_t timeline, MonoTime deadline) {
  WalIndex out(store, info, deadline);
  const std::string folder = info.Folder();
  // The history file sorts before all segments of its timeline. Listing it separately lets the main listing
  // skip the segments before `start`.
  const std::string history = folder + HistoryObject(timeline);
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<store::ObjectInfo> own,
                            store->List({history, "", 1}, deadline));
  if (!own.empty()) out.histories_.push_back(timeline);
  const auto add = [&](const store::ObjectInfo& object) {
    const auto wal = ParseWalObject(absl::string_view(object.name).substr(folder.size()), info.segment);
    if (wal) out.Add(*wal, object);
  };
  std::set<Place> skipped;
  const auto enter = [&](absl::string_view name) {
    if (const auto wal = ParseTailFolder(name.substr(folder.size()), info.segment))
      skipped.emplace(wal->timeline, wal->start);
    return false;
  };
  const std::string first =
      absl::StrCat(folder, "wal/", engine::postgres::WalFileName(timeline, start, info.segment));
  MAINSTAY_RETURN_IF_ERROR(
      store->ListEach({.prefix = folder + "wal/", .after = first, .enter = enter}, add, deadline));
  MAINSTAY_RETURN_IF_ERROR(out.ListPieces(skipped, add));
  return out;
}

// The pieces of a stored segment add only their times, and the last folder of a run has the latest.
absl::Status WalIndex::ListPieces(const std::set<Place>& skipped, const store::ObjectStore::Each& add) const {
  for (auto place = skipped.begin(); place != skipped.end(); ++place) {
    const auto next = std::next(place);
    const Run* const run = Find(*place).first;
    if (run != nullptr && next != skipped.end() && Find(*next).first == run) continue;
    const std::string file = engine::postgres::WalFileName(place->first, place->second, info_.segment);
    MAINSTAY_RETURN_IF_ERROR(store_->ListAll(info_.Folder() + TailFolder(file), "", add, deadline_));
  }
  return absl::OkStatus();
}

absl::StatusOr<WalIndex> WalIndex::ReadTimelines(store::ObjectStore* store, const ArchiveInfo& info,
                                                 uint32_t timeline, MonoTime deadline) {
  WalIndex out(store, info, deadline);
  const std::string folder = info.Folder();
  const auto after = [&](uint32_t t) { return absl::StrFormat("%swal/%08X", folder, t + 1); };
  for (store::ListQuery query{folder + "wal/", after(timeline), kTimelinePage};;) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::vector<store::ObjectInfo> page, store->List(query, deadline));
    for (const store::ObjectInfo& object : page) {
      const auto wal = ParseWalObject(absl::string_view(object.name).substr(folder.size()), info.segment);
      if (wal) out.Add(*wal, object);
      query.after = std::max(query.after, object.name);
      if (wal && wal->kind != WalObject::Kind::kHistory)
        query.after = std::max(query.after, after(wal->timeline));
    }
    if (page.size() < query.limit) return out;
  }
}

bool WalIndex::HasLog(uint32_t timeline) const {
  const auto in = [&](const auto& by_place) {
    const auto it = by_place.lower_bound({timeline, 0});
    return it != by_place.end() && it->first.first == timeline;
  };
  return in(runs_) || in(tails_);
}

// Finds the newest timeline as the server does: by counting up while a history file exists.
std::vector<uint32_t> WalIndex::Later(uint32_t timeline) const {
  std::vector<uint32_t> out;
  for (const uint32_t next : histories_)
    if (next == timeline || next == (out.empty() ? timeline : out.back()) + 1) out.push_back(next);
  // A timeline without stored WAL would hide the end of the previous one.
  while (!out.empty() && out.back() != timeline && !HasLog(out.back())) out.pop_back();
  return out;
}

absl::StatusOr<const Lineage*> WalIndex::LineageOf(uint32_t timeline) {
  if (const auto known = lineages_.find(timeline); known != lineages_.end()) return &known->second;
  const std::string object = info_.Folder() + HistoryObject(timeline);
  MAINSTAY_ASSIGN_OR_RETURN(const std::string text,
                            store::GetText(store_, object, engine::postgres::kMaxHistoryBytes, deadline_));
  absl::StatusOr<Lineage> lineage = engine::postgres::ParseHistory(timeline, text);
  if (!lineage.ok())
    return absl::DataLossError(absl::StrCat(object, " is damaged: ", lineage.status().message()));
  return &lineages_.emplace(timeline, *std::move(lineage)).first->second;
}

uint32_t WalIndex::Newest(uint32_t timeline) const {
  const std::vector<uint32_t> later = Later(timeline);
  return later.empty() ? timeline : later.back();
}

uint32_t WalIndex::Highest(uint32_t timeline) const {
  for (const uint32_t next : histories_)
    if (next > timeline && next - timeline <= kMostLostHistories + 1) timeline = next;
  return timeline;
}

absl::StatusOr<bool> WalIndex::Reaches(uint32_t timeline, uint64_t end) const {
  const std::string folder = info_.Folder();
  bool out = false;
  const auto look = [&](const store::ObjectInfo& object) {
    const auto wal = ParseWalObject(absl::string_view(object.name).substr(folder.size()), info_.segment);
    if (wal && (wal->kind == WalObject::Kind::kSegment || wal->start + wal->to >= end)) out = true;
  };
  MAINSTAY_RETURN_IF_ERROR(store_->ListAll(
      absl::StrCat(folder, "wal/", engine::postgres::WalFileName(timeline, end - 1, info_.segment)), "", look,
      deadline_));
  return out;
}

std::pair<const WalIndex::Run*, size_t> WalIndex::Find(const Place& place) const {
  auto it = runs_.upper_bound(place);
  if (it == runs_.begin()) return {nullptr, 0};
  const Run& run = (--it)->second;
  const size_t i = (place.second - run.first.start) / info_.segment;
  if (run.first.timeline != place.first || i >= run.segments.size()) return {nullptr, 0};
  return {&run, i};
}

void WalIndex::AddPieces(const Place& place, uint64_t until, WalChain* chain) const {
  const auto tails = tails_.find(place);
  if (tails == tails_.end()) return;
  for (const auto& [tail, bytes] : LongestPieces(tails->second)) {
    chain->end = place.second + tail.to;
    if (place.second >= until) continue;
    chain->stored_bytes += bytes;
    chain->segments.push_back(tail);
  }
}

absl::StatusOr<WalChain> WalIndex::From(uint64_t start, uint32_t timeline, uint64_t until) {
  WalChain chain;
  const std::vector<uint32_t> later = Later(timeline);
  for (const uint32_t t : later) chain.histories.push_back(HistoryObject(t));
  const Lineage alone{timeline, {}};
  const Lineage* lineage = &alone;
  if (!later.empty()) {
    MAINSTAY_ASSIGN_OR_RETURN(lineage, LineageOf(later.back()));
  }
  chain.timeline = lineage->current;
  const auto place = [&](uint64_t at) { return Place{TimelineOfSegment(*lineage, at, info_.segment), at}; };
  uint64_t at = start - start % info_.segment;
  int64_t before_s = 0, last_s = 0;  // when the last two segments were written
  for (auto [run, i] = Find(place(at)); run != nullptr; std::tie(run, i) = Find(place(at))) {
    if (at < until) {
      const uint64_t most = std::min<uint64_t>(run->segments.size() - i, (until - at) / info_.segment + 1);
      chain.segments.reserve(chain.segments.size() + most + kPieces);
    }
    for (; i < run->segments.size() && place(at).first == run->first.timeline; ++i, at += info_.segment) {
      before_s = std::exchange(last_s, run->segments[i].written_s);
      if (at >= until) continue;
      WalObject segment = run->first;
      segment.start = at;
      chain.segments.push_back(segment);
      chain.stored_bytes += run->segments[i].bytes;
    }
  }
  chain.end = at;
  AddPieces(place(at), until, &chain);
  bool more = false;
  for (const auto& [where, tails] : tails_) {
    if (where != place(where.second)) continue;
    more = more || where.second > at;
    for (const auto& [tail, bytes] : tails)
      if (tail.start + tail.to <= chain.end) chain.proven_ms = std::max(chain.proven_ms, tail.unix_ms);
  }
  for (const auto& [where, run] : runs_) {
    const uint64_t next = std::max(where.second, at + info_.segment);
    more = more ||
           (next < where.second + run.segments.size() * info_.segment && place(next).first == where.first);
  }
  if (more) chain.missing = engine::postgres::WalFileName(place(at).first, at, info_.segment);
  if (!more && HasLog(lineage->current + 1))
    chain.missing = HistoryObject(lineage->current + 1).substr(strlen("wal/"));
  chain.complete_ms = chain.proven_ms;
  if (!chain.missing.empty() || chain.complete_ms == 0) {
    // Tail pieces carry the time but are deleted once a segment is complete, so estimate it from upload
    // times. After a backlog that is too late: it lets a restore try, but is no promise.
    chain.complete_ms = std::max({chain.complete_ms, before_s * 1000, last_s * 1000 - kStoredWithinMs});
  }
  return chain;
}

absl::StatusOr<WalChain> ReadWal(store::ObjectStore* store, const ArchiveInfo& info, uint64_t start,
                                 uint32_t timeline, MonoTime deadline, uint64_t until) {
  MAINSTAY_ASSIGN_OR_RETURN(WalIndex wal, WalIndex::Read(store, info, start, timeline, deadline));
  return wal.From(start, timeline, until);
}

}  // namespace mainstay::backup
