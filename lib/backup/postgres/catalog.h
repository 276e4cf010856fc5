// The backup catalog: a cluster's archives on the storage, their base backups, and the time ranges available
// for point-in-time recovery.
//
//   MAINSTAY_ASSIGN_OR_RETURN(Catalog catalog, ReadCatalog(store, "pg", deadline));
//
// Reads only names and small objects. A damaged object does not hide the others.
// Errors: those of the storage.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_CATALOG_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_CATALOG_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/backup/objects.h"
#include "lib/backup/postgres/layout.h"
#include "lib/backup/postgres/wal_index.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

inline constexpr char kManifest[] = "backup_manifest";
inline constexpr char kFileList[] = "file_list";
std::string PartName(const BackupStream& stream, uint32_t part);

// The content of done.json. An incremental backup ("increment") holds only what changed since another backup
// of the same archive. It has its own folder, so versions of Mainstay without increments do not see it.
struct BackupInfo {
  std::string id, archive;
  uint64_t start = 0, end = 0;  // WAL that restoring needs in any case
  uint32_t timeline = 0;        // of `start`
  int64_t started_ms = 0;
  int64_t ended_ms = 0;  // the first time that can be restored
  int server_version = 0;
  bool from_standby = false;
  std::vector<BackupStream> streams;
  std::vector<std::string> left_out;         // see left_out.h
  BackupStream file_list;                    // see file_list.h; no parts: no increment can build on it
  std::string builds_on;                     // the backup that an increment needs; "": this is a full one
  uint32_t block_bytes = 0;                  // of an increment: of the server's files
  std::shared_ptr<const BackupInfo> former;  // `builds_on`, as ReadBackups found it
  uint32_t end_timeline = 0;                 // of `end`; 0: an earlier release did not record it
  // Of the recipients that it is encrypted for (KeyFingerprints); an earlier release recorded none.
  std::vector<std::string> keys;
  // Only in status and listings, for a snapshot of Redis: its server, and the end of its upload. `start` and
  // `end` are then its replication offset.
  std::string snapshot_of;
  int64_t stored_ms = 0;

  bool encrypted() const;
  std::vector<std::string> Tablespaces() const;  // the OIDs of those outside the data directory, sorted
  uint64_t bytes() const;                        // of this one alone
  uint64_t stored_bytes() const;
  std::string Folder(const ArchiveInfo& info) const { return info.Folder() + "base/" + FolderInBase(); }
  std::string FolderInBase() const { return id + (builds_on.empty() ? "/" : "/increment/"); }
  // The backups that a restore needs: the full one, then the increments up to this one.
  std::vector<const BackupInfo*> Chain() const;
  uint64_t chain_stored_bytes() const;
  uint64_t data_bytes() const;  // of all files, when it is restored
  // Disk space that a restore needs, by stream name and in total.
  std::map<std::string, uint64_t> RoomNeeded() const;
  uint64_t AllRoomNeeded() const;
};
// The longest chain of increments. Each one adds data to copy, and objects whose loss breaks the chain.
inline constexpr size_t kMaxIncrements = 30;
std::string ToJson(const BackupInfo& info);
absl::StatusOr<BackupInfo> ParseBackupInfo(absl::string_view text);

// Whether the cluster went on without the end of this backup, as after a failover that lost writes. No
// recovery along the newest timeline can use it. `wal`: read from the backup's timeline or an earlier one.
absl::StatusOr<bool> IsAbandoned(const BackupInfo& backup, WalIndex* wal);
// Removes those from `backups`, and returns them.
absl::StatusOr<std::vector<BackupInfo>> TakeAbandoned(WalIndex* wal, std::vector<BackupInfo>* backups);
// Says that of the backup `id`.
std::string DescribeAbandoned(const std::string& id);

// A recovery window: WAL without a gap, and the base backups in it. Any second after the end of the first
// backup can be restored.
struct RecoveryWindow {
  size_t first = 0, last = 0;  // indexes into ArchiveEntry::backups
  uint64_t end = 0;            // of the WAL
  int64_t complete_ms = 0;     // it holds all writes acknowledged until then
  std::string missing;         // the missing WAL that ends it, if later WAL exists; else ""
  int64_t proven_ms = 0;       // see WalChain
};
// A recovery to a time ends at the first commit after it, and the agent's probe commits every second.
inline constexpr int64_t kAfterTargetMs = 2000;
inline int64_t NewestSecond(const RecoveryWindow& window) { return window.complete_ms - kAfterTargetMs; }

struct ArchiveEntry {
  ArchiveInfo info;
  std::vector<BackupInfo> backups;      // complete ones that are not abandoned, oldest first
  std::vector<RecoveryWindow> windows;  // oldest first
  std::string missing;                  // the first gap in the WAL; "": none
  uint64_t wal_stored_bytes = 0;
  int64_t last_ms = 0;                // time of the last write
  std::vector<BackupInfo> abandoned;  // see IsAbandoned; oldest first
  uint32_t highest_timeline = 0;      // see WalIndex::Highest; 0 without a backup
};
// Whether the WAL of `backups[i]` is there.
bool IsRestorable(const ArchiveEntry& archive, size_t i);
struct Catalog {
  std::vector<ArchiveEntry> archives;  // oldest first
  std::vector<std::string> damaged;    // unreadable objects, and why; what they describe is not listed
};
absl::StatusOr<Catalog> ReadCatalog(store::ObjectStore* store, const std::string& cluster, MonoTime deadline);

// Reads archive.json of the archive `id`; DataLoss if it is damaged. Also works on a copy of a cluster's
// folder under another name.
absl::StatusOr<ArchiveInfo> ReadArchiveInfo(store::ObjectStore* store, const std::string& cluster,
                                            const std::string& id, MonoTime deadline);
// The ids of a cluster's archives, oldest first.
absl::StatusOr<std::vector<std::string>> ListArchives(store::ObjectStore* store, const std::string& cluster,
                                                      MonoTime deadline);
// The complete base backups of an archive, oldest first, without increments whose chain is broken.
// `damaged` receives id -> problem for backups whose done.json is unreadable, or that build on such a one.
absl::StatusOr<std::vector<BackupInfo>> ReadBackups(store::ObjectStore* store,
                                                    const std::string& archive_folder, MonoTime deadline,
                                                    std::map<std::string, std::string>* damaged = nullptr);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_CATALOG_H_
