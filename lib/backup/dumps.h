// Lists, downloads and expires dumps: snapshots that need no log to be restored. For example, pg_dump's:
//
//   CLUSTER/dumps/DUMP/globals-000001.sql.zst ...   roles and tablespaces, for psql
//   CLUSTER/dumps/DUMP/app-000001.dump.zst ...      a database, for pg_restore
//   CLUSTER/dumps/DUMP/done.json                    written last: without it, it is no dump
//   NAME.age                                        the same, encrypted
//
// Errors: those of the storage and the file system.
#ifndef MAINSTAY_LIB_BACKUP_DUMPS_H_
#define MAINSTAY_LIB_BACKUP_DUMPS_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/backup/part_writer.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

inline constexpr char kGlobals[] = "globals";

// The content of done.json.
struct DumpInfo {
  struct File {
    std::string database;  // "": the globals
    BackupStream stream;   // its name is valid in an object name
  };
  std::string id;
  std::string system_id;  // of the cluster; "": written by an older version of Mainstay
  int64_t started_ms = 0, ended_ms = 0;
  int server_version = 0;  // 150020
  bool from_standby = false;
  std::vector<File> files;            // the globals first
  std::vector<std::string> left_out;  // see left_out.h
  uint64_t bytes() const;
  uint64_t stored_bytes() const;
};
std::string ToJson(const DumpInfo& info);
absl::StatusOr<DumpInfo> ParseDumpInfo(absl::string_view text);

std::string DumpFolder(const std::string& cluster, const std::string& id);
// Whether `name` can name a stream: at most 63 letters, digits and _.
bool IsPlainName(absl::string_view name);
// "app.dump", and "app-000001.dump.zst" of its parts.
std::string DumpFileName(const BackupStream& stream);
std::string DumpPartName(const BackupStream& stream, uint32_t part);

// The complete dumps, oldest first. `damaged` receives id -> problem for each unreadable done.json.
absl::StatusOr<std::vector<DumpInfo>> ReadDumps(store::ObjectStore* store, const std::string& cluster,
                                                MonoTime deadline,
                                                std::map<std::string, std::string>* damaged = nullptr);

// The dumps of the cluster with these system identifiers, of which each major upgrade adds one. Other clusters
// may write to the same place.
std::vector<DumpInfo> OwnDumps(const std::vector<DumpInfo>& all, const std::vector<std::string>& system_ids);

// Deletes all but the newest `keep` complete dumps of that cluster, and incomplete dumps older than a day.
// Touches only objects that Mainstay named.
absl::Status ExpireDumps(store::ObjectStore* store, const std::string& cluster,
                         const std::vector<std::string>& system_ids, size_t keep, int64_t now_ms);

// Creates `dir` and writes the dump's files into it, decompressed. Never overwrites a file.
absl::Status FetchDump(store::ObjectStore* store, const std::string& cluster, const DumpInfo& dump,
                       const std::string& dir, const ProgressCallback& tell);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_DUMPS_H_
