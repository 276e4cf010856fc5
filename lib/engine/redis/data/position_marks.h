// Position marks: they record the replication offset inside the append-only file (AOF), so that the election
// can compare members after a restart.
//
// Redis stores no offset in the AOF, and counting bytes from an earlier offset is not exact: the stream also
// carries PING and REPLCONF GETACK (one for each WAIT), which no file has. The replica with less data could
// then claim more. So a primary writes a mark when it opens, and periodically afterwards:
//
//   MULTI, SET mainstay:probe "<epoch> <offset>", DEL mainstay:probe, EXEC
//
// A cluster with a source puts its identifier before the epoch, because the other site gets the marks too.
//
// No client ever sees the key. The mark reaches the append-only file of each member at the same place between
// the same writes, so what follows it there compares byte by byte.
//
//   connection.CallAll({MarkPosition(epoch)}, deadline);  // on a primary
//   const auto found = FindMark(files.appended);          // reads the files of a stopped server
//   found->epoch, found->offset + found->since;           // at most the server's last offset
#ifndef MAINSTAY_LIB_ENGINE_REDIS_DATA_POSITION_MARKS_H_
#define MAINSTAY_LIB_ENGINE_REDIS_DATA_POSITION_MARKS_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace mainstay::engine::redis {

// Returns the command that writes a mark. Its reply is the offset, or an error if no mark was written.
std::vector<std::string> MarkPosition(int64_t epoch, const std::string& cluster_id = "");

struct LocatedMark {
  int64_t epoch = 0;       // under which it was written
  int64_t offset = 0;      // the primary's offset at the mark
  uint64_t since = 0;      // bytes of writes after the mark, without SELECT, which differs between files
  uint64_t end = 0;        // end of the last complete command or transaction; the rest is never loaded
  std::string cluster_id;  // whose epoch that is; "": this cluster's
  friend bool operator==(const LocatedMark&, const LocatedMark&) = default;
};

// Up to `size` bytes from `at` on; fewer: the file ends there, or cannot be read.
using ReadAt = std::function<size_t(uint64_t at, char* to, size_t size)>;
struct Commands {
  uint64_t size = 0;
  ReadAt read;
};
// Finds the last mark in consecutive files, given oldest first. nullopt: none in the last 256 MiB.
std::optional<LocatedMark> FindMark(const std::vector<Commands>& files);
std::optional<LocatedMark> FindMark(const std::vector<std::string>& paths);

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_DATA_POSITION_MARKS_H_
