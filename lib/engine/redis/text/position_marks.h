// How far an append-only file reaches, told by the file itself.
//
// Redis notes no replication offset in it, and bytes cannot be counted from an offset seen earlier: the
// stream also carries PING and REPLCONF GETACK, one for each WAIT, which no file has. Of two replicas the one
// with less could so claim more. A primary therefore writes a mark now and then, first of all when it opens:
//
//   MULTI, SET mainstay:probe "<epoch> <offset>", DEL mainstay:probe, EXEC
//
// No client ever sees the key. The mark reaches the append-only file of each member at the same place between
// the same writes, so what follows it there compares byte by byte.
//
//   connection.CallAll({MarkPosition(epoch)}, deadline);               // on a primary
//   const auto found = FindMark(files.appended);                       // beside a server that is down
//   found->epoch, found->offset + found->since;                        // less than or equal to its offset
//
// Thread rules: pure functions, except FindMark, which reads files.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_TEXT_POSITION_MARKS_H_
#define MAINSTAY_LIB_ENGINE_REDIS_TEXT_POSITION_MARKS_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace mainstay::engine::redis {

// The command that writes one. Its answer is the offset, or an error: then there is none.
std::vector<std::string> MarkPosition(int64_t epoch);

struct LocatedMark {
  int64_t epoch = 0;   // under which it was written
  int64_t offset = 0;  // the primary's then
  uint64_t since = 0;  // bytes of the writes behind it, without SELECT: each file chooses its databases again
  uint64_t end = 0;    // of the last whole command or transaction: what is behind it is never loaded
  friend bool operator==(const LocatedMark&, const LocatedMark&) = default;
};

// Up to `size` bytes from `at` on; fewer: the file ends there, or cannot be read.
using ReadAt = std::function<size_t(uint64_t at, char* to, size_t size)>;
struct Commands {
  uint64_t size = 0;
  ReadAt read;
};
// The last mark of files that continue each other, oldest first. Nothing: none in the last 256 MiB.
std::optional<LocatedMark> FindMark(const std::vector<Commands>& files);
std::optional<LocatedMark> FindMark(const std::vector<std::string>& paths);

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_TEXT_POSITION_MARKS_H_
