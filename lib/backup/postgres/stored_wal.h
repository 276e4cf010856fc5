// What was seen of an archive's WAL, for ArchiveSurvey (summary.h): which segments and timeline histories of the
// primary's line of descent are missing. It keeps only the holes, and lists a few pages at a time. The pieces
// of the unfinished segment are the archiver's to check (WalArchiver::CheckSoon).
//
// Errors: those of the storage, which must bound each request (patient_store.h). What was seen until then stays.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_STORED_WAL_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_STORED_WAL_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/backup/postgres/layout.h"
#include "lib/engine/postgres/wal/history.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

class StoredWal {
 public:
  StoredWal(store::ObjectStore* store, const ArchiveInfo& info, const engine::postgres::Lineage* lineage)
      : store_(store), info_(info), lineage_(lineage) {}

  // Each lists up to `pages` of the WAL between two positions, from where its last call stopped. The WAL after
  // the newest backup has its own turn, because the newest state depends on it. `stored`: the archiver's.
  absl::Status ListRecent(uint64_t from, uint64_t stored, int pages) {
    return Roll(&recent_, Floor(from), Floor(stored), pages);
  }
  absl::Status ListOlder(uint64_t from, uint64_t to, int pages) {
    return Floor(to) < seen_from_ ? absl::OkStatus() : Roll(&older_, Floor(from), Floor(to), pages);
  }
  // Looks up the newest history and `count` more of the timelines after `oldest`.
  absl::Status CheckHistories(uint32_t oldest, int count);

  // Whether all that a restore from there needs has been looked for.
  bool Seen(uint64_t start, uint32_t timeline) const;
  const std::map<uint64_t, uint64_t>& holes() const { return holes_; }      // start -> end
  const std::map<uint32_t, bool>& histories() const { return histories_; }  // true: it is there
  std::string SegmentName(uint64_t start) const;                            // of its object, without ".zst"

 private:
  struct Pass {
    uint64_t from = 0, at = 0;
    std::string after;  // "": it has not begun
  };
  uint64_t Floor(uint64_t position) const { return position - position % info_.segment; }
  absl::Status Roll(Pass* pass, uint64_t from, uint64_t to, int pages);
  void Advance(Pass* pass, uint64_t to, bool there);
  absl::Status CheckHistory(uint32_t timeline);

  store::ObjectStore* const store_;
  const ArchiveInfo info_;
  const engine::postgres::Lineage* const lineage_;
  Pass recent_, older_;
  uint64_t seen_from_ = UINT64_MAX;
  std::map<uint64_t, uint64_t> holes_;
  std::map<uint32_t, bool> histories_;
  uint32_t history_cursor_ = 0;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_STORED_WAL_H_
