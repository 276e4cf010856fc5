// What a member's data directory holds, and how far it reaches: read before a server is started, because
// Redis picks its file by the settings alone, not by which one is newest or complete.
//
//   const AofFiles aof = ReadAofFiles(data_dir, "appendonly.aof");
//   const RdbFile rdb = ReadRdbFile(data_dir);            // its header tells the replication offset
//
// How far an append-only file reaches is told by the marks in it (position_marks.h). Until there is one, by
// an offset that was noted together with the file's length then, plus what was appended since:
//
//   const AofMark mark = MarkAof(data_dir);               // when an offset is noted
//   offset + GrownSince(mark, data_dir);                  // what the file reaches at least
//
// After a power cut the file that was appended to may end with zero bytes: the file system had recorded its
// new length, but not yet written the data. Redis refuses such a file; its aof-load-truncated covers only a
// command that was cut short. A command ends with CR LF, so these zeros are never data: they are not counted,
// and CutZeros() removes them before a start.
//
// Redis 7 and later keep the append-only file as several files and a manifest in appendonlydir, Redis 6 as
// one file. Only CutZeros() waits, for the disk. A file that this agent may not read counts as whole: the
// server will tell.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_TEXT_SAVED_FILES_H_
#define MAINSTAY_LIB_ENGINE_REDIS_TEXT_SAVED_FILES_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "lib/engine/redis/text/traits.h"

namespace mainstay::engine::redis {

enum class FileState : uint8_t { kMissing, kWhole, kDamaged };

struct AofFiles {
  FileState state = FileState::kMissing;  // missing: there is no manifest, whatever else lies in the folder
  std::string name;                       // the appendfilename under which they were written
  std::string problem;                    // of kDamaged: "appendonlydir/x is missing"
  int64_t changed_ns = 0;                 // when something was last appended; this machine's clock
  // The server was writing new files from other data when it ended, so these were out of date already: it
  // had copied its primary as a whole, or appendonly had just been switched on.
  bool outdated = false;
  int64_t begun = 0;   // when its first part was begun, as that tells (Unix time); 0: not known
  bool empty = false;  // whole, and nothing was ever written into them
  std::string base;    // path of the file that they begin with; "": none, or not known
  std::vector<std::string> appended;  // paths of the files of commands, oldest first; "": not known
};
// `name`: appendfilename of the settings. When only files of another name are there, those.
AofFiles ReadAofFiles(const std::string& data_dir, const std::string& name);

// Removes the zero bytes at the end of the last file, and logs how many. Only while no server runs.
absl::Status CutZeros(const AofFiles& files);

struct RdbFile {
  FileState state = FileState::kMissing;
  std::string problem;
  int64_t changed_ns = 0;
  // Of which replication history it is, and how far it reaches. "": a primary wrote it that had no replica.
  std::string replid;
  int64_t offset = -1;
  int64_t begun = 0;   // as AofFiles::begun
  bool empty = false;  // without keys and functions, or without a byte
};
RdbFile ReadRdbFile(const std::string& data_dir);

// Whether there are data. What cannot be read counts as some.
bool HoldData(const AofFiles& aof, const RdbFile& rdb);

// Of a whole one, or of the base of an append-only file.
SavedBy ReadSavedBy(const std::string& path);

struct AofMark {
  int64_t seq = 0;    // of the newest file that is appended to; 0: there was none
  uint64_t size = 0;  // its bytes
  friend bool operator==(const AofMark&, const AofMark&) = default;
};
AofMark MarkAof(const std::string& data_dir);
// Negative when the end was lost: a power cut before the system had written it.
int64_t GrownSince(const AofMark& mark, const std::string& data_dir);

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_TEXT_SAVED_FILES_H_
