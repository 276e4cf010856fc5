// What can be restored from the current archive, for status and metrics, by what was seen on the storage.
//
//   ArchiveSurvey survey(store, "pg");
//   every few minutes, and at once while summary().unfinished: status = survey.Look(archiver.status(), keys, since_ms);
//
// A look costs the same however old the archive is. It lists the newest backup with those that it builds on,
// and the oldest ones. Of the WAL after the newest backup, the older WAL and the other backups it lists the next
// kPagesALook pages each. The first looks also read each done.json once, the newest first; until then the range
// begins later than it could.
//
// Errors: those of the storage, which must bound each request (patient_store.h). The summary has what was seen
// until then.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_SUMMARY_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_SUMMARY_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/backup/postgres/catalog.h"
#include "lib/backup/postgres/restorable_backups.h"
#include "lib/backup/postgres/stored_backups.h"
#include "lib/backup/postgres/stored_wal.h"
#include "lib/backup/postgres/wal_archiver.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

inline constexpr int kPagesALook = 3;   // of 1000 names
inline constexpr int kReadsALook = 50;  // of done.json

struct ArchiveSummary {
  ArchiveInfo info;      // without an id: it is not known yet whether the newest state can be restored
  BackupInfo newest;     // the backup that restores the newest state; without an id: none does
  int64_t since_ms = 0;  // every second from then on can be restored; 0: none
  // Why the time from gap_from_ms (0: not known) to gap_to_ms cannot be restored, though earlier times can.
  std::string gap;
  int64_t gap_from_ms = 0;
  int64_t gap_to_ms = 0;              // since_ms, or earlier if the range begins with a new tablespace
  std::vector<std::string> findings;  // what is lost, a clause each, until a later backup is complete
  BackupNeed need;                    // because of a failover or other keys
  bool needs_backup = false;          // at once, for any reason but BackupNeed::Cause::kUnknownKeys
  bool needs_primary = false;         // a standby's may begin in unusable WAL, or has other keys
  bool lost = false;                  // archive.json is, so no backup helps until a new archive begins
  bool unfinished = false;            // the next look should follow at once
  // Of Redis:
  uint64_t runs = 0;          // ArchiveStatus::runs at the look
  bool outgrown = false;      // the stream after the newest backup is longer than that
  Duration look_interval{};   // at least, for what a look costs
  std::string other_cluster;  // that writes to the same place
};

class Survey {
 public:
  virtual ~Survey() = default;
  virtual absl::Status Look(const ArchiveStatus& archive, const std::vector<std::string>& keys,
                            int64_t keep_since_ms) = 0;
  virtual const ArchiveSummary& summary() const = 0;
};

class ArchiveSurvey : public Survey {
 public:
  ArchiveSurvey(store::ObjectStore* store, std::string cluster)
      : store_(store), cluster_(std::move(cluster)) {}

  // `archive` must have stored WAL on its timeline. `keys`: the KeyFingerprints of backup.recipients.
  // Backups that only serve times before `keep_since_ms` may vanish unremarked.
  absl::Status Look(const ArchiveStatus& archive, const std::vector<std::string>& keys,
                    int64_t keep_since_ms) override;
  const ArchiveSummary& summary() const override { return summary_; }

 private:
  struct Loss {
    std::string text;
    std::string backup;  // that it concerns; "": WAL
  };
  using Backup = std::map<std::string, StoredBackup>::value_type;

  absl::Status Begin(const ArchiveStatus& archive, const ArchiveInfo& info);
  absl::Status ReadFormer();
  absl::Status ListArchive(uint64_t stored);
  absl::Status FindUnusable();
  absl::Status ListWal(uint64_t stored);
  void ForgetExpired(int64_t keep_since_ms);
  absl::Status Judge();

  // The worst state in the backup's chain, as a restore meets it. `culprit`: the backup that has it.
  StoredBackup::State ChainState(const Backup& backup, std::string* culprit) const;
  bool IsListed(const Backup& backup) const;  // by ReadBackups
  bool IsChosen(const Backup& backup) const;  // a restore with the present keys would use it
  std::string MissingWalAfter(const StoredBackup& backup, uint64_t until) const;  // "": none
  const Backup* FindRange(ArchiveSummary* out) const;                             // returns the newest
  void FindGap(const Backup& last, const std::string& why, ArchiveSummary* out) const;
  std::vector<Loss> Losses() const;
  void Report(ArchiveSummary* out);

  store::ObjectStore* const store_;
  const std::string cluster_;
  ArchiveInfo info_;
  std::shared_ptr<const engine::postgres::Lineage> lineage_;
  std::optional<StoredBackups> backups_;
  std::optional<StoredWal> wal_;
  std::vector<std::string> keys_;
  std::optional<size_t> sifted_;    // a hash of the ids for which `unusable_` and `need_` were found
  std::set<std::string> unusable_;  // see KeepRestorable
  BackupNeed need_;
  bool former_kept_ = false;
  std::optional<int64_t> former_complete_ms_;
  bool seen_all_ = false;                             // once, so that a further loss is a recent one
  std::string last_newest_;                           // the last backup that restored the newest state
  std::string lost_before_;                           // why the previous archive cannot be read any more
  std::map<std::string, std::string> noticed_after_;  // by a loss's text: it takes a backup after this one
  ArchiveSummary summary_;
};

// Describes an archive that began after the current one, `archive`, and so is another cluster's. "": none.
absl::StatusOr<std::string> FindOtherCluster(store::ObjectStore* store, const std::string& cluster,
                                             const std::string& archive, MonoTime deadline);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_SUMMARY_H_
