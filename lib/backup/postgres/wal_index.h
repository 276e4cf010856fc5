// An in-memory index of an archive's WAL objects, a few bytes per segment. Finds the WAL that a restore
// needs, and gaps in it.
//
//   MAINSTAY_ASSIGN_OR_RETURN(WalIndex wal, WalIndex::Read(store, info, start, timeline, deadline));
//   MAINSTAY_ASSIGN_OR_RETURN(WalChain chain, wal.From(start, timeline));
//
// Errors: those of the storage; DataLoss names an unreadable timeline history file.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_WAL_INDEX_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_WAL_INDEX_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/backup/postgres/layout.h"
#include "lib/engine/postgres/wal/history.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

// The WAL from one position on, without a gap, along the newest timeline.
struct WalChain {
  std::vector<std::string> histories;  // object names, relative to the archive's folder
  std::vector<WalObject> segments;     // whole ones, then the pieces of the last, in order
  uint64_t stored_bytes = 0;           // of `segments`
  uint64_t end = 0;
  int64_t complete_ms = 0;  // it holds all writes acknowledged until then, perhaps by an estimate; 0: unknown
  std::string missing;      // a segment that is not there although later ones are; "": none
  uint32_t timeline = 0;    // the newest one, which it follows
  int64_t proven_ms = 0;    // complete_ms without the estimate
};

class WalIndex {
 public:
  // Lists the WAL from `start` on, of `timeline` and later timelines.
  static absl::StatusOr<WalIndex> Read(store::ObjectStore* store, const ArchiveInfo& info, uint64_t start,
                                       uint32_t timeline, MonoTime deadline);

  // Lists only which timelines follow `timeline`, with at most one request for each. Not for From.
  static absl::StatusOr<WalIndex> ReadTimelines(store::ObjectStore* store, const ArchiveInfo& info,
                                                uint32_t timeline, MonoTime deadline);

  // `start` and `timeline`: those of Read or later. WalChain::segments has only what begins before `until`.
  absl::StatusOr<WalChain> From(uint64_t start, uint32_t timeline, uint64_t until = UINT64_MAX);

  // The newest timeline that has WAL; `timeline` if none follows it.
  uint32_t Newest(uint32_t timeline) const;
  // The highest number that a server has given to a timeline after `timeline`, even to one without WAL.
  uint32_t Highest(uint32_t timeline) const;
  absl::StatusOr<const engine::postgres::Lineage*> LineageOf(uint32_t timeline);
  // Asks the storage whether a file of `timeline` holds the byte before `end`.
  absl::StatusOr<bool> Reaches(uint32_t timeline, uint64_t end) const;

  uint32_t first_history() const { return histories_.empty() ? 0 : histories_.front(); }
  uint64_t stored_bytes() const { return stored_bytes_; }
  int64_t last_ms() const { return last_ms_; }  // time of the newest tail, on any timeline

 private:
  struct Stored {
    uint32_t bytes = 0;
    uint32_t written_s = 0;  // Unix
  };
  // Whole segments one after another.
  struct Run {
    WalObject first;
    std::vector<Stored> segments;
  };
  using Tail = std::pair<WalObject, uint64_t>;  // with its stored size
  using Place = std::pair<uint32_t, uint64_t>;  // a timeline, and where a segment begins

  WalIndex(store::ObjectStore* store, const ArchiveInfo& info, MonoTime deadline)
      : store_(store), info_(info), deadline_(deadline) {}
  void Add(const WalObject& object, const store::ObjectInfo& info);
  // Lists those of the skipped folders of pieces that matter.
  absl::Status ListPieces(const std::set<Place>& skipped, const store::ObjectStore::Each& add) const;
  bool HasLog(uint32_t timeline) const;
  // The histories that lead from `timeline` to the newest one that has WAL.
  std::vector<uint32_t> Later(uint32_t timeline) const;
  // The run that holds the segment, and the index in it; null if the segment is missing.
  std::pair<const Run*, size_t> Find(const Place& place) const;
  void AddPieces(const Place& place, uint64_t until, WalChain* chain) const;

  store::ObjectStore* store_;
  ArchiveInfo info_;
  MonoTime deadline_;
  std::map<Place, Run> runs_;
  std::map<Place, std::vector<Tail>> tails_;
  std::vector<uint32_t> histories_;  // rising
  std::map<uint32_t, engine::postgres::Lineage> lineages_;
  uint64_t stored_bytes_ = 0;
  int64_t last_ms_ = 0;
};

// What a restore from `start` on needs.
absl::StatusOr<WalChain> ReadWal(store::ObjectStore* store, const ArchiveInfo& info, uint64_t start,
                                 uint32_t timeline, MonoTime deadline, uint64_t until = UINT64_MAX);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_WAL_INDEX_H_
