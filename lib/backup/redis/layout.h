// The objects of Redis' backups (docs/BACKUP_FORMAT.md). An archive holds what one primary wrote, and is named
// by its replication id. Equal id and offset mean equal bytes, so pieces may overlap and writers need no lock.
//
//   CLUSTER/redis/REPLID/archive.json                     its cluster, and the archive that it continues
//   CLUSTER/redis/REPLID/stream/FROM-TO-TIME.zst          a piece of the replication stream
//   CLUSTER/redis/REPLID/base/ID/dump-000001.rdb.zst ...  a snapshot; done.json is written last
//   NAME.age                                              the same, encrypted
#ifndef MAINSTAY_LIB_BACKUP_REDIS_LAYOUT_H_
#define MAINSTAY_LIB_BACKUP_REDIS_LAYOUT_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/backup/objects.h"
#include "lib/engine/redis/data/restored.h"

namespace mainstay::backup::redis {

using engine::redis::ServerKind;

inline constexpr char kArchiveJson[] = "archive.json";
inline constexpr uint64_t kMaxPieceBytes = 16 << 20;  // before compression

inline std::string RootOf(const std::string& cluster) { return cluster + "/redis/"; }

// Until 6.2 the stream has relative lifetimes, which would begin again at a restore.
inline bool HasUsableStream(const ServerKind& server) { return server.version.major >= 7; }

// A changed digit in a database's number or an offset would restore other data, and nothing else would notice.
std::string WithChecksum(OrderedJson json);

struct Origin {  // archive.json
  std::string id, system_id;
  int64_t created_ms = 0;
  std::string parent;  // whose bytes before `fork` are this archive's too; "": the data came from files
  uint64_t fork = 0;
  std::string restored_from;  // the system identifier of the backup with which the server started
  ServerKind server;
  bool promoted = false;  // the cluster followed a source before, and archived nothing
};
std::string ToJson(const Origin& origin);
absl::StatusOr<Origin> ParseOrigin(absl::string_view text);

// An object of the stream, or a row of them without a hole.
struct Piece {
  uint64_t from = 0, to = 0;  // replication offsets
  int64_t complete_ms = 0;    // all writes until then, and their time marks, lie before `to`; 0: not known
  bool encrypted = false;
  uint64_t stored_bytes = 0;
};
std::string PieceName(const Piece& piece);  // below stream/
std::optional<Piece> ParsePieceName(absl::string_view name);

struct KeyCounts {
  int64_t keys = 0, expiring = 0;
  int64_t mean_ttl_ms = 0;  // the server's estimate; 0: it has none
};

using Settings = std::map<std::string, std::string>;  // parameters of a server
// Those that decide what a command writes, or how much memory the data take. None is a secret or names a file.
Settings DataSettings(Settings all);

struct Snapshot {  // done.json
  std::string id, archive, system_id;
  uint64_t offset = 0;
  int64_t started_ms = 0, ended_ms = 0;
  int64_t time_ms = 0;    // it has no later write
  int64_t selected = 0;   // the database of the stream at `offset`, which need not begin with SELECT
  int64_t databases = 1;  // the highest number in use, plus one
  KeyCounts counts;       // just before it
  bool from_replica = false;
  ServerKind server;
  std::vector<std::string> keys;  // fingerprints of the recipients
  BackupStream stream;
  Settings settings;       // DataSettings of the cluster; empty: an earlier release made it
  bool described = false;  // its archive had an archive.json then

  std::string Folder() const { return archive + "/base/" + id + "/"; }  // below RootOf
};
std::string ToJson(const Snapshot& snapshot);
absl::StatusOr<Snapshot> ParseSnapshot(absl::string_view text);
std::string SnapshotPartName(const BackupStream& stream, uint32_t part);

}  // namespace mainstay::backup::redis

#endif  // MAINSTAY_LIB_BACKUP_REDIS_LAYOUT_H_
