// WAL archiving: uploads the primary's WAL from pg_wal to the storage. It uploads whole segments and, every
// few seconds, the written part ("tail") of the current one.
//
//   WalArchiver archiver({.cluster = "pg", .wal_dir = ...}, primary, store);
//   every few seconds: archiver.Step();
//
// A replication slot retains unarchived WAL and advances only after the storage has confirmed an upload.
// Standbys copy the primary's slots (lib/engine/postgres/standby_slots.h), so after a failover the new
// primary still has the missing WAL and resumes there. All state is in the slot and on the storage, so the
// agent may be killed at any moment.
//
// The server never waits for the archive. If it has removed unarchived WAL, or a conflicting object exists, a
// new archive begins (layout.h).
//
// Errors: those of the database and the storage; the next Step retries.
// Thread rules: one thread; `status` and `CheckSoon` from any.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_WAL_ARCHIVER_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_WAL_ARCHIVER_H_

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "lib/age/age.h"
#include "lib/backup/postgres/idle_watch.h"
#include "lib/backup/postgres/layout.h"
#include "lib/backup/postgres/primary.h"
#include "lib/base/file.h"
#include "lib/engine/postgres/wal/history.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

struct ArchiveStatus {
  bool active = false;      // this member is the primary and knows its archive
  std::string archive;      // its id
  uint64_t stored = 0;      // all WAL up to here is stored
  uint64_t flushed = 0;     // the server's flush position at the last probe
  int64_t complete_ms = 0;  // writes acknowledged until then (Unix) are stored; 0: none yet
  int64_t uploaded_ms = 0;  // of the last uploaded tail: earlier than complete_ms while `idle`
  bool idle = false;        // no client writes, so uploads are rare
  bool overwrites = false;  // the storage ignores conditional writes, so two writers can collide
  int64_t started_ms = 0;   // when this member began to archive (Unix)
  uint64_t begun = 0;       // archives that began since the agent started
  std::string problem;      // of the last step; "": it went well
  int64_t failing_ms = 0;   // since when no step has gone well (Unix); 0: the last one did
  std::shared_ptr<const engine::postgres::Lineage> lineage;  // of the server; set while `active`
  uint64_t runs = 0;            // Redis: rises whenever the stored stream goes on after a hole
  bool snapshots_only = false;  // Redis 6.2
};

class WalArchiver {
 public:
  struct Options {
    std::string cluster;
    std::string wal_dir;    // pg_wal
    std::string spool_dir;  // holds the unnamed temporary file of a segment during its upload
    std::string kept_dir;   // of unarchived_wal.h; "": there is none
    // Timeout per request to the database or the storage; short, so that an unresponsive storage is noticed
    // soon. It grows with each retry for a segment that takes longer.
    Duration patience = std::chrono::seconds(30);
    Duration info_every = std::chrono::minutes(10);  // how often to check that the archive exists
    Duration away = std::chrono::hours(1);           // how long to wait for an unmounted volume
    std::vector<AgeRecipient> recipients;            // none: not encrypted
    Duration idle_interval{};                        // of idle_watch.h
    const Clock* idle_clock = &BootClock();
    std::string former_system_id;  // of ArchiveInfo
    bool from_fork = false;        // a new archive begins before the last promotion, if pg_wal still has that
  };
  WalArchiver(Options options, Primary* primary, store::ObjectStore* store)
      : options_(std::move(options)),
        primary_(primary),
        store_(store),
        idle_(options_.idle_interval, options_.idle_clock),
        patience_(options_.patience) {}

  // Stores everything that the server has flushed until now, unless that is only probes of an idle cluster.
  // Nothing on a standby.
  absl::Status Step();
  // The server has streamed from another member: its next timeline begins by a failover, not by a restore.
  void WasStandby();
  // Whether the present term began with `mainstay promote`.
  void set_promoted(bool promoted) { promoted_ = promoted; }
  // Makes the next step check archive.json, and store again what the storage has lost of the unfinished segment
  // and the timeline's history.
  void CheckSoon() { check_soon_ = true; }
  ArchiveStatus status() const;

 private:
  struct Tail {
    uint64_t from = 0;  // offset in the segment
    int level = 0;      // it replaces 2^level uploads
    std::string object;
  };

  void Publish(const absl::Status& status, int64_t began_ms);
  absl::StatusOr<bool> ArchiveOnce();  // true: everything is stored
  MonoTime Until() const { return BootClock().Now() + patience_; }
  // Determines the archive and the position at which to resume; starts a new archive if necessary.
  absl::Status ResumeOrBeginArchive(const PrimaryFacts& facts, MonoTime deadline);
  absl::Status Begin(const PrimaryFacts& facts, const std::string& reason, MonoTime deadline);
  absl::Status Open(const PrimaryFacts& facts, const Slot& slot, MonoTime deadline);
  // The former primary's archive, if it is newer than `own`, that of this member's slot, and this member can
  // continue it; "": there is none.
  absl::StatusOr<std::string> FindContinuable(const PrimaryFacts& facts, const std::string& own,
                                              MonoTime deadline);
  absl::StatusOr<bool> IsFromBeforeUpgrade(const std::string& id, MonoTime deadline);
  // Writes archive.json of a new archive.
  absl::StatusOr<ArchiveInfo> MakeInfo(const PrimaryFacts& facts, MonoTime deadline);
  absl::Status ReachBackToFork(uint32_t timeline, ArchiveInfo* info);
  absl::Status ReadInfo(const PrimaryFacts& facts, const Slot& slot, MonoTime deadline);
  absl::Status CheckInfo(MonoTime deadline);
  // Handles a missing archive.json: waits for an unmounted volume, or ends the archive.
  absl::Status HandleMissingArchive(MonoTime deadline);
  absl::Status Recheck(const absl::Status& bad, MonoTime deadline);
  // Checks that `object` reached the volume, not the directory beneath an unmounted mount point.
  absl::Status CheckVolumeMounted(const std::string& object, MonoTime deadline);
  absl::StatusOr<std::string> FindFormer(const std::string& id, MonoTime deadline);
  absl::StatusOr<bool> IsStored(uint64_t segment_start, MonoTime deadline);
  // The first stored segment at or after `from`. Segments are stored in order, so all earlier ones are stored
  // or expired.
  absl::StatusOr<std::optional<uint64_t>> FirstStored(uint64_t from, MonoTime deadline);
  // Ends this archive, because its next WAL cannot be stored.
  absl::Status GiveUp(const std::string& why, MonoTime deadline);

  std::string FileOf(uint64_t segment_start) const;
  absl::StatusOr<UniqueFd> OpenSegment(uint64_t start) const;
  absl::StatusOr<UniqueFd> Compress(int segment_fd, uint64_t start, uint64_t from, uint64_t to,
                                    uint64_t* size) const;
  std::string Encrypted(const std::string& object) const {
    return options_.recipients.empty() ? object : object + kAgeSuffix;
  }
  absl::Status StoreSegment(MonoTime deadline);
  absl::Status FinishSegment(MonoTime deadline);
  absl::Status SameContent(const std::string& object, int segment_fd, MonoTime deadline);
  absl::Status StoreTail(const PrimaryFacts& facts, MonoTime deadline);
  absl::Status ReplaceLost();
  absl::StatusOr<std::string> FindLostTail();  // its object; "": none
  void CleanTails(MonoTime deadline);
  absl::Status Confirm(uint64_t to, MonoTime deadline);

  const Options options_;
  Primary* const primary_;
  store::ObjectStore* const store_;

  IdleWatch idle_;
  Duration patience_;
  std::string slot_;      // "": not settled
  uint64_t slot_at_ = 0;  // the slot's restart position
  MonoTime next_info_check_;
  MonoTime away_since_ = MonoTime::Never();
  std::string system_id_;
  ArchiveInfo info_;
  std::optional<ArchiveInfo> next_info_;  // of an archive that has no slot yet
  engine::postgres::Lineage lineage_;
  uint64_t next_ = 0;                   // where the segment begins that is stored next
  uint64_t tail_ = 0;                   // how much of it is stored, in bytes
  std::vector<Tail> tails_;             // the objects that hold those bytes
  std::vector<std::string> old_tails_;  // folders of segments that are stored whole
  bool kept_ = true;                    // there may be WAL in kept_dir
  bool was_standby_ = false;            // and has had no slot since
  bool promoted_ = false;
  std::string ended_;  // the archive that was given up, and why
  std::string ended_because_;

  std::atomic<bool> check_soon_ = false;
  mutable std::mutex mutex_;
  ArchiveStatus status_;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_WAL_ARCHIVER_H_
