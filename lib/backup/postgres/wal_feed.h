// Copies the WAL of another cluster's archive into the pg_wal of a running standby, across that cluster's
// timelines and archives.
//
//   WalFeed feed(store, {.cluster = "pg", .system_id = id, .wal_dir = dir, .guard = guard});
//   every few seconds: feed.Look(replayed); feed.Feed(replayed + ahead);
//
// Nothing is written until the local WAL is known to be a part of the archive's, by its history and by its last
// bytes: two sites that both accepted writes give their timelines the same numbers.
//
// A segment appears whole or with its first piece, and then grows in place. If it were replaced by rename, a
// WAL sender would go on reading the former file, and the standby's own standbys would stall.
//
// Errors: those of the storage and of files; Cancelled from the guard. The next call goes on where this one ended.
// Thread rules: one thread.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_WAL_FEED_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_WAL_FEED_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "lib/backup/postgres/layout.h"
#include "lib/backup/postgres/wal_index.h"
#include "lib/base/file.h"
#include "lib/engine/postgres/conf/source_archive.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

using engine::postgres::WalFit;

// In pg_wal: a segment that is being written. After a crash the server removes files with this prefix.
inline constexpr char kFeedTemporary[] = "/xlogtemp.mainstay";

class WalFeed {
 public:
  struct Options {
    std::string cluster, system_id;
    std::string wal_dir;
    // Runs a change of `wal_dir`, or returns Cancelled.
    std::function<absl::Status(absl::FunctionRef<absl::Status()>)> guard;
  };
  WalFeed(store::ObjectStore* store, Options options) : store_(store), options_(std::move(options)) {}

  // Lists what is new, and compares. `replayed`: the end of a local record.
  absl::Status Look(uint64_t replayed);
  // Copies the next segment or piece that Look has found, if it begins before `until`. False: there is none.
  absl::StatusOr<bool> Feed(uint64_t until);
  bool has_backlog() const { return !pending_.empty(); }
  const WalFit& fit() const { return fit_; }

 private:
  struct Known {
    ArchiveInfo info;
    engine::postgres::Lineage lineage;  // of its newest timeline that has WAL; `current` is 0 if none has
  };
  struct Overlap {
    bool differs = false;
    uint64_t until = 0;  // it was compared up to here
  };

  // wal_feed.cc
  absl::Status ListArchivesOfData(MonoTime deadline);
  absl::Status ReadTimeline(Known* archive, MonoTime deadline);
  absl::StatusOr<const Known*> ArchiveAtOrBefore(uint64_t position, MonoTime deadline);
  absl::StatusOr<WalChain> ChainFrom(const Known& archive, uint64_t position, uint64_t until,
                                     MonoTime deadline);
  absl::Status Locate(const Known& newest, uint64_t replayed);
  absl::Status Continue(const Known& newest, MonoTime deadline);
  absl::Status Watch(const Known& newest, MonoTime deadline);
  absl::Status Judge(WalFit::Kind kind, std::string why);
  // wal_feed_write.cc
  absl::Status Read(const ArchiveInfo& info, const WalObject& piece,
                    absl::FunctionRef<absl::Status(uint64_t, absl::string_view)> take);
  absl::StatusOr<Overlap> CompareBytes(const Known& archive, MonoTime deadline);
  absl::Status WriteHistories(const Known& archive, MonoTime deadline);
  absl::StatusOr<UniqueFd> CreateTemporary() const;
  absl::Status Write(const WalObject& piece);
  absl::Status CompleteFormerTimelines(const WalObject& piece, const std::string& later);

  store::ObjectStore* const store_;
  const Options options_;
  WalFit fit_;
  std::string last_id_;          // of the last listing, whatever data it is of
  std::vector<Known> archives_;  // of these data, oldest first
  std::string left_behind_;      // why they have no successor: a major upgrade, or its undoing
  std::string judged_by_;        // the newest archive and timeline when the local WAL was located
  std::string compared_with_;    // the archive whose bytes are the same as the local ones
  uint64_t shorter_at_ = 0;      // where an archive ended that had less than the local WAL
  uint32_t completed_ = 0;       // the last timeline whose file is known to reach its end
  ArchiveInfo reading_;
  uint64_t limit_ = 0;             // of what may be taken from `reading_`
  std::deque<WalObject> pending_;  // of `reading_`
  std::string damage_;             // of the next piece, until that could be read
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_WAL_FEED_H_
