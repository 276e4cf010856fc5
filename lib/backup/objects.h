// What backups of every kind have in common on the storage: a folder named by an id, streams in numbered parts,
// and a done.json that is written last.
//
// Errors: those of the storage.
#ifndef MAINSTAY_LIB_BACKUP_OBJECTS_H_
#define MAINSTAY_LIB_BACKUP_OBJECTS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

// A new unique id, also valid in the name of a replication slot. Ids sort by time: "20261224t001500z_7f3a".
std::string NewId(int64_t unix_ms);
bool IsId(absl::string_view text);
bool IsReplicationId(absl::string_view text);  // which names an archive of Redis
bool IsRedisSystemId(absl::string_view text);
inline constexpr size_t kIdTime = 16;  // characters of an id that are its time

// A file of a dump or a tar stream of a base backup, cut into numbered parts: NAME-000001.tar.zst, ...
struct BackupStream {
  std::string name;      // "base", the number of a tablespace, "backup_manifest"
  std::string location;  // of a tablespace
  uint32_t parts = 0;
  uint64_t bytes = 0, stored_bytes = 0;
  uint64_t data_bytes = 0;  // of an increment: of all files when they are complete
  bool encrypted = false;   // its parts' names end with ".age"
};
inline constexpr uint32_t kMaxParts = 999999;  // six digits, so that the names sort
using PartNamer = std::string (*)(const BackupStream& stream, uint32_t part);
inline constexpr Duration kPartPatience = std::chrono::minutes(10);  // timeout per part

inline constexpr size_t kMaxInfo = 1 << 20;  // bytes of archive.json and done.json
// An incomplete backup or dump of this age counts as abandoned.
inline constexpr int64_t kUnfinishedMs = 24LL * 3600 * 1000;

// The ids of the archives, backups or dumps directly below `folder`, in order. Asks for `page` names at a time,
// and skips the rest of the folder in which a page ends.
absl::StatusOr<std::vector<std::string>> ListBelow(store::ObjectStore* store, const std::string& folder,
                                                   MonoTime deadline, size_t page = 1000);

// Whether `status` means that a small object exists but is truncated, empty or modified. Other objects are
// unaffected.
bool IsDamage(const absl::Status& status);
// Prefixes the message with the object's name, unless it contains the name already.
absl::Status WithObjectName(const absl::Status& status, const std::string& object);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_OBJECTS_H_
