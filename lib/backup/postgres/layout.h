// The layout of a PostgreSQL cluster's WAL archive and base backups on the storage: object names and
// archive.json.
//
//   CLUSTER/ARCHIVE/archive.json                                its cluster, and where it begins
//   CLUSTER/ARCHIVE/wal/00000002.history                        as the server has it
//   CLUSTER/ARCHIVE/wal/0000000200000012000000A4.zst            a whole segment
//   CLUSTER/ARCHIVE/wal/0000000200000012000000A5.tail/00000000-0001c2f0-1766535300123.zst
//                                                               bytes of the segment that is being written,
//                                                               from and to, and the time until which they
//                                                               hold all acknowledged writes
//   NAME.age                                                    the same, encrypted
//   CLUSTER/ARCHIVE/base/BACKUP/base-000001.tar.zst ...         a base backup; done.json is written last
//   CLUSTER/ARCHIVE/base/BACKUP/increment/...                   an incremental base backup
//   CLUSTER/sites/SYSTEM_ID/NUMBER.json                         for a site that follows: site_notes.h
//
// An archive has no gap. If WAL is lost (uploads failed until the server removed it) or the data are replaced
// (a restore, a major upgrade), a new archive begins, with its own base backup. ARCHIVE and BACKUP begin with their time, so
// the names sort chronologically: "20261224t001500z_7f3a".
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_LAYOUT_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_LAYOUT_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/string_view.h"
#include "lib/backup/objects.h"
#include "lib/engine/postgres/sql/names.h"
#include "lib/engine/postgres/wal/history.h"

namespace mainstay::backup {

using engine::postgres::kArchiveSlotPrefix;

inline constexpr size_t kAddressAt = 8;  // in the header of a page of WAL: its position
// Whether the page at `offset` of a WAL file holds the WAL at `position`, not stale data of a recycled file.
bool HasPage(int fd, uint64_t offset, uint64_t position);

// The content of archive.json.
struct ArchiveInfo {
  std::string cluster, id;
  std::string system_id;
  int server_version = 0;  // 150020
  uint64_t segment = 16 << 20;
  uint64_t begin = 0;  // of the first segment
  int64_t created_ms = 0;
  std::string former;      // the preceding archive; "": none known
  std::string reason;      // why it was started; human-readable
  bool from_fork = false;  // it begins before a promotion, so that the other site can follow from there
  // What the data had before their last major upgrade, or before its undoing; "": there was none.
  std::string former_system_id;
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
  int64_t unix_ms = 0;        // kTail: all writes acknowledged until then are in or before it
};
// The server's name of a segment.
std::string FileOf(const WalObject& piece, uint64_t segment);
std::string SegmentObject(const std::string& file);  // "wal/....zst"
std::string TailFolder(const std::string& file);     // "wal/....tail/"
std::string TailObject(const std::string& file, uint64_t from, uint64_t to, int64_t unix_ms);
std::string HistoryObject(uint32_t timeline);
std::string ObjectOf(const WalObject& piece, uint64_t segment);  // kSegment, kTail
// `name` begins with "wal/". nullopt: not a name that Mainstay writes.
std::optional<WalObject> ParseWalObject(absl::string_view name, uint64_t segment);
// The segment whose pieces lie in `folder`, which begins with "wal/". nullopt: it is no TailFolder.
std::optional<WalObject> ParseTailFolder(absl::string_view folder, uint64_t segment);
// A store::ListQuery::enter for listings that need no pieces. A storage that refuses deletions keeps a folder of
// them for each segment.
inline bool WithoutPieces(absl::string_view folder) { return !absl::EndsWith(folder, ".tail/"); }

// The timeline whose file holds the segment at `start`. After a timeline switch in mid-segment, the new
// timeline's file holds the whole segment.
uint32_t TimelineOfSegment(const engine::postgres::Lineage& lineage, uint64_t start, uint64_t segment);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_LAYOUT_H_
