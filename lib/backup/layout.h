// How an archive of a PostgreSQL cluster lies on the storage: names only, pure functions.
//
//   CLUSTER/ARCHIVE/archive.json                                what it is of, and where it begins
//   CLUSTER/ARCHIVE/wal/00000002.history                        as the server has it
//   CLUSTER/ARCHIVE/wal/0000000200000012000000A4.zst            a whole segment
//   CLUSTER/ARCHIVE/wal/0000000200000012000000A5.tail/00000000-0001c2f0-1766535300123.zst
//                                                               bytes of the segment that is being written,
//                                                               from and to, and the time until which they
//                                                               have all that was acknowledged
//   NAME.age                                                    the same, encrypted
//   CLUSTER/ARCHIVE/base/BACKUP/base-000001.tar.zst ...         a base backup; done.json is written last
//   CLUSTER/ARCHIVE/base/BACKUP/increment/...                   the same with only what changed since another one
//
// An archive has no gap: where WAL is missing (nobody could upload for so long that the server gave it up),
// or the data are other ones (after a restore), another one begins, with a base backup of its own. ARCHIVE
// and BACKUP begin with their time, so their names are in order: "20261224t001500z_7f3a".
#ifndef MAINSTAY_LIB_BACKUP_LAYOUT_H_
#define MAINSTAY_LIB_BACKUP_LAYOUT_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/engine/postgres/text/history.h"
#include "lib/engine/postgres/text/names.h"

namespace mainstay::backup {

// A name that nobody else draws. Also good in the name of a replication slot.
std::string DrawId(int64_t unix_ms);
bool IsId(absl::string_view text);
inline constexpr size_t kIdTime = 16;  // characters of an id that are its time

using engine::postgres::kArchiveSlotPrefix;

inline constexpr size_t kAddressAt = 8;  // in the header of a page of WAL: its position
// Whether the page at `offset` of a file of WAL has the log from `position` on, and not what an older use left.
bool HasPage(int fd, uint64_t offset, uint64_t position);
inline constexpr size_t kMaxInfo = 1 << 20;  // bytes of archive.json and done.json

// What archive.json tells.
struct ArchiveInfo {
  std::string cluster, id;
  std::string system_id;
  int server_version = 0;  // 150020
  uint64_t segment = 16 << 20;
  uint64_t begin = 0;  // of the first segment
  int64_t created_ms = 0;
  std::string former;  // the archive that this one goes on after; "" : none known
  std::string reason;  // why it begins, for people
  std::string Folder() const { return cluster + "/" + id + "/"; }
};
std::string ToJson(const ArchiveInfo& info);
absl::StatusOr<ArchiveInfo> ParseArchiveInfo(absl::string_view text);

// An object below wal/. Only numbers: a busy database has hundreds of thousands.
struct WalObject {
  enum class Kind : uint8_t { kSegment, kTail, kHistory };
  Kind kind = Kind::kSegment;
  bool encrypted = false;  // its object's name ends with ".age"
  uint32_t timeline = 0;
  uint64_t start = 0;         // of the segment, in the log
  uint32_t from = 0, to = 0;  // kTail: offsets in the segment
  int64_t unix_ms = 0;        // kTail: what was acknowledged until then is in it or before it
};
// The server's name of a segment.
std::string FileOf(const WalObject& piece, uint64_t segment);
std::string SegmentObject(const std::string& file);  // "wal/....zst"
std::string TailFolder(const std::string& file);     // "wal/....tail/"
std::string TailObject(const std::string& file, uint64_t from, uint64_t to, int64_t unix_ms);
std::string HistoryObject(uint32_t timeline);
std::string ObjectOf(const WalObject& piece, uint64_t segment);  // kSegment, kTail
// `name` begins with "wal/". Nothing: not ours.
std::optional<WalObject> ParseWalObject(absl::string_view name, uint64_t segment);

// Whose file holds the segment that begins at `start`: where a timeline was left in the middle of one, the
// next timeline's has all of it.
uint32_t TimelineOfSegment(const engine::postgres::Lineage& lineage, uint64_t start, uint64_t segment);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_LAYOUT_H_
