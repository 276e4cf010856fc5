// What was seen of an archive's base backups, for ArchiveSurvey (summary.h). Listings show which folders have
// changed, and only their done.json is read, so a backup that stays as it is costs no request of its own.
//
// Errors: those of the storage, which must bound each request (patient_store.h). What was seen until then stays.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_STORED_BACKUPS_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_STORED_BACKUPS_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/backup/postgres/catalog.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

// `mainstay backup --expire` leaves this in the folder of the oldest backup that stays, so that the agent can
// tell it from a loss. It is named like a part, so every release deletes it with that backup.
inline constexpr char kExpiryNote[] = "expired-000001.txt";

struct StoredBackup {
  enum class State : uint8_t {
    kUnread,      // new or changed
    kWhole,       // all its own parts are there
    kIncomplete,  // a restore would choose it, and fail
    kDamaged,     // done.json is unreadable: a restore passes it over
    kGone,        // done.json was there
  };
  // What a listing shows of its folder.
  struct Contents {
    uint64_t parts = 0, bytes = 0;
    uint64_t done_bytes = 0;
    int64_t done_written_ms = 0;
    bool done = false, increment = false;
    bool earlier_expired = false;  // it has kExpiryNote
    friend bool operator==(const Contents&, const Contents&) = default;
  };

  State state = State::kUnread;
  // Of done.json, only what decides whether it can be used: there may be thousands.
  bool from_standby = false, encrypted = false, has_file_list = false;
  uint32_t timeline = 0, end_timeline = 0;
  uint64_t start = 0, end = 0;
  int64_t ended_ms = 0;
  std::string builds_on;
  std::vector<std::string> keys, tablespaces;

  Contents contents;
  std::string problem;  // of kIncomplete and kDamaged; names the object

  BackupInfo Outline(const std::string& id) const;  // without sizes and `former`
};

// Whether CREATE TABLESPACE lies between two backups with these BackupInfo::Tablespaces. Its replay would write
// into the live folder, so a member refuses it, and the archive does not say at which second it was.
bool AddsTablespace(const std::vector<std::string>& earlier, const std::vector<std::string>& later);

class StoredBackups {
 public:
  StoredBackups(store::ObjectStore* store, const ArchiveInfo& info)
      : store_(store), info_(info), folder_(info.Folder() + "base/") {}

  // Lists the newest backup, those that it builds on, and all later ones. The first call lists all.
  absl::Status ListNewest();
  // Lists the oldest backups, which expire first, and `pages` more from where the last call stopped.
  absl::Status ListOthers(int pages);
  // Reads backups that are kUnread, the newest first, and counts `budget` down for each.
  absl::Status ReadChanged(int* budget);
  absl::StatusOr<BackupInfo> Read(const std::string& id);
  void Forget(const std::string& id) { all_.erase(id); }

  bool listed() const { return listed_; }  // all() has every backup
  const std::map<std::string, StoredBackup>& all() const { return all_; }
  std::string DoneObject(const std::string& id) const;

 private:
  // Lists whole folders from the id `from` on. Returns the id at which to go on; "": that was the end.
  absl::StatusOr<std::string> List(const std::string& from, int pages);
  void Seen(const std::string& id, const StoredBackup::Contents& contents);
  void NotSeen(const std::string& after, const std::string& before);  // `before` "": no limit
  absl::Status Check(const std::string& id, StoredBackup* backup);

  store::ObjectStore* const store_;
  const ArchiveInfo info_;
  const std::string folder_;
  std::map<std::string, StoredBackup> all_;
  std::string cursor_;
  bool listed_ = false;
};

// Names the first object of this one backup that the storage lacks, done.json included; "": all are there.
absl::StatusOr<std::string> FindMissingPart(store::ObjectStore* store, const ArchiveInfo& archive,
                                            const BackupInfo& backup, MonoTime deadline);
// The same for the backup and those that it builds on. DataLoss names the object.
absl::Status CheckChain(store::ObjectStore* store, const ArchiveInfo& archive, const BackupInfo& backup,
                        MonoTime deadline);
// Aborted if a full backup, complete or not, began between the end of the chain's own and the id `next`. An
// increment with that id would be the newest backup, and restores would go on using the replaced chain.
absl::Status CheckNoNewerChain(store::ObjectStore* store, const ArchiveInfo& archive,
                               const BackupInfo& backup, const std::string& next, MonoTime deadline);
// Moves the backups that CheckChain would refuse to `damaged`, and takes the times for which a restore would
// choose them out of the windows. Also takes out the times that a restore may try, but that are not sure. Takes
// one listing for each archive.
absl::Status LeaveOutIncomplete(store::ObjectStore* store, Catalog* catalog);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_STORED_BACKUPS_H_
