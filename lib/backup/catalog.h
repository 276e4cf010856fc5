// What a storage has of a cluster: its archives, their base backups, and from when to when any second can be
// restored.
//
//   MAINSTAY_ASSIGN_OR_RETURN(Catalog catalog, ReadCatalog(store, "pg", deadline));
//
// Reads names and small objects only. One that is damaged hides nothing else. Errors: of the storage.
#ifndef MAINSTAY_LIB_BACKUP_CATALOG_H_
#define MAINSTAY_LIB_BACKUP_CATALOG_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/backup/layout.h"
#include "lib/backup/wal_index.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

// A tar stream of a base backup, cut into parts: NAME-000001.tar.zst, ...
struct BackupStream {
  std::string name;      // "base", the number of a tablespace, "backup_manifest"
  std::string location;  // of a tablespace
  uint32_t parts = 0;
  uint64_t bytes = 0, stored_bytes = 0;
  uint64_t data_bytes = 0;  // of an increment: of all files when they are complete
  bool encrypted = false;   // its parts' names end with ".age"
};
inline constexpr uint32_t kMaxParts = 999999;  // six digits, so that the names sort
inline constexpr char kManifest[] = "backup_manifest";
inline constexpr char kFileList[] = "file_list";
std::string PartName(const BackupStream& stream, uint32_t part);

// What done.json tells. An incremental backup ("increment") has only what changed since another one of the same
// archive. It lies in a folder of its own, where versions of Mainstay that do not know of increments see none.
struct BackupInfo {
  std::string id, archive;
  uint64_t start = 0, end = 0;  // WAL that restoring needs in any case
  uint32_t timeline = 0;        // of `start`
  int64_t started_ms = 0;
  int64_t ended_ms = 0;  // the first time that can be restored
  int server_version = 0;
  bool from_standby = false;
  std::vector<BackupStream> streams;
  BackupStream file_list;                    // file_list.h; without parts: none can build on this one
  std::string builds_on;                     // the backup that an increment needs; "": this is a full one
  uint32_t block_bytes = 0;                  // of an increment: of the server's files
  std::shared_ptr<const BackupInfo> former;  // `builds_on`, as ReadBackups found it

  uint64_t bytes() const;  // of this one alone
  uint64_t stored_bytes() const;
  std::string Folder(const ArchiveInfo& info) const { return info.Folder() + "base/" + FolderInBase(); }
  std::string FolderInBase() const { return id + (builds_on.empty() ? "/" : "/increment/"); }
  // What restoring it needs: a full one, and the increments up to itself.
  std::vector<const BackupInfo*> Chain() const;
  uint64_t chain_stored_bytes() const;
  uint64_t data_bytes() const;  // of all files, when it is restored
  // What a restore takes on the disks, by the streams' names, and in all.
  std::map<std::string, uint64_t> RoomNeeded() const;
  uint64_t AllRoomNeeded() const;
};
// So many increments follow each other at most: with each one more there is more to copy, and to lose.
inline constexpr size_t kMaxIncrements = 30;
std::string ToJson(const BackupInfo& info);
absl::StatusOr<BackupInfo> ParseBackupInfo(absl::string_view text);

// WAL without a gap, and the backups in it: any second from the end of the first one on can be restored.
struct Stretch {
  size_t first = 0, last = 0;  // of ArchiveEntry::backups
  uint64_t end = 0;            // of the WAL
  int64_t complete_ms = 0;     // what was acknowledged until then is in it
  std::string missing;         // what ends it although there is WAL after that; "" : nothing
};
// A recovery to a time ends at the first commit after it, and the agent's probe commits every second.
inline constexpr int64_t kAfterTargetMs = 2000;
inline int64_t NewestSecond(const Stretch& stretch) { return stretch.complete_ms - kAfterTargetMs; }

struct ArchiveEntry {
  ArchiveInfo info;
  std::vector<BackupInfo> backups;  // complete ones, oldest first
  std::vector<Stretch> stretches;   // oldest first
  std::string missing;              // the first WAL that is not there although later WAL is; "" : none
  uint64_t wal_stored_bytes = 0;
  int64_t last_ms = 0;  // of what was written last
};
// Whether the WAL of `backups[i]` is there.
bool IsRestorable(const ArchiveEntry& archive, size_t i);
struct Catalog {
  std::vector<ArchiveEntry> archives;  // oldest first
  std::vector<std::string> damaged;  // objects that cannot be read, and why: what they tell of is not listed
};
absl::StatusOr<Catalog> ReadCatalog(store::ObjectStore* store, const std::string& cluster, MonoTime deadline);

// What lies below `folder` and has the name of an archive, a backup or a dump, in order.
absl::StatusOr<std::vector<std::string>> ListBelow(store::ObjectStore* store, const std::string& folder,
                                                   MonoTime deadline);

// What archive.json says of the archive `id`; DataLoss: it is damaged. A copy of a cluster's folder under another
// name is as good.
absl::StatusOr<ArchiveInfo> ReadArchiveInfo(store::ObjectStore* store, const std::string& cluster,
                                            const std::string& id, MonoTime deadline);
// The ids of a cluster's archives, oldest first.
absl::StatusOr<std::vector<std::string>> ListArchives(store::ObjectStore* store, const std::string& cluster,
                                                      MonoTime deadline);
// Whether a small object is there but damaged: cut, empty, changed. Nothing else suffers from that.
bool IsDamage(const absl::Status& status);
// The complete base backups of an archive, oldest first. Increments that lack a backup which they need are none.
// `damaged`: those whose done.json cannot be read, or that build on such a one: what is wrong, by their ids.
absl::StatusOr<std::vector<BackupInfo>> ReadBackups(store::ObjectStore* store,
                                                    const std::string& archive_folder, MonoTime deadline,
                                                    std::map<std::string, std::string>* damaged = nullptr);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_CATALOG_H_
