// What the engine keeps beside the data of one member, and what can be said of data that came back with a new
// process. A data set of Redis lives in its process: the file tells which process holds the data that the
// election knows, and what an earlier one left.
//
//   const Verdict v = AssessData(data, info);       // empty, older than they were, or as they were, and how far
//   const FileChoice c = ChooseFile(data, ...);  // which file the next process is to load
//
// What is in memory and what is on disk are noted apart: a replica that was copied as a whole has the new
// data in memory long before its append-only file has them.
//
// Errors: DataLoss for a damaged file, with the remedy.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_TEXT_DATA_STATE_H_
#define MAINSTAY_LIB_ENGINE_REDIS_TEXT_DATA_STATE_H_

#include <compare>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/engine/redis/text/info.h"
#include "lib/engine/redis/text/position_marks.h"
#include "lib/engine/redis/text/saved_files.h"

namespace mainstay::engine::redis {

inline constexpr size_t kMaxHistories = 16;
inline constexpr char kDamagedFolder[] = "damaged";  // in the data directory (damaged_files.cc)

// How far data reach: the later term goes first, within it the larger position, as a Raft log's last term
// and index do. Term 0: not known.
struct Reach {
  int64_t term = 0;
  uint64_t position = 0;
  friend auto operator<=>(const Reach&, const Reach&) = default;
};

// Whether the append-only file has what is in memory.
enum class AofAge : uint8_t {
  kUnknown,
  kCurrent,   // each change is appended to it
  kOutdated,  // appendonly is off, or the file of the present data is still being written for the first time
};
// What the server says of itself. `first_rewrite`: asked only when it rewrites the file; whether it does so
// for the first time since these data came, so that the file on disk has others.
AofAge AgeOfAof(const PersistenceFacts& facts, const std::function<bool()>& first_rewrite);

enum class SavedFile : uint8_t { kNone, kRdb, kAof };  // kNone: nothing, or not known which

struct DataState {
  std::string cluster_id;            // "" : this member holds no data of a cluster
  std::string nonce;                 // identity of this copy
  bool unopened = false;             // bootstrapped here, never opened for writes
  bool prior = false;                // `unopened`, with data that were here before any cluster
  bool cleared = false;              // whatever was here before the first copy is out of its way
  bool reinit = false;               // an administrator asked for a new copy: counts as empty
  std::string run_id;                // of the process that holds the data as the election knows them
  std::vector<std::string> replids;  // replication ids whose history these data are of, newest last
  std::vector<int64_t> terms;        // for each of them the last term in which it was seen; 0: not known
  uint64_t floor = 0;                // in memory the data reached at least so far a while before the end
  int64_t floor_ms = 0;              // when they were seen to (Unix time, for people)
  bool keys = false;                 // there were keys then
  int64_t epoch = 0;                 // under which they were last opened for writes here
  std::string leader;                // whom the last Follow was told to follow,
  std::string leader_address;        // where,
  int64_t following = 0;             // and under which epoch
  int64_t term = 0;                  // the last epoch that was followed or led,
  uint64_t term_from = 0;            // and the position from which on these data are of it
  // The last term here was closed in good order: where it ended, and whether a replica had all of it then.
  uint64_t closed_at = 0;
  bool handed_over = false;
  // On disk:
  AofAge aof_age = AofAge::kUnknown;
  Reach aof_reach;  // what the append-only file had at least
  AofMark aof;      // when it was so long
  // Where a copy of the primary began, and the file of commands that begins with it. As soon as there is that
  // file, this is on disk for sure, while the note above may be of what a power cut takes, or of the data
  // before the copy. Kept until a note is old enough; term 0: none.
  Reach copy_reach;
  AofMark copy;
  Reach rdb_reach;  // what dump.rdb has at least; only for one that does not tell by itself
  SavedFile loaded = SavedFile::kNone;  // what the last process was started from
  friend bool operator==(const DataState&, const DataState&) = default;
};

std::string EncodeDataState(const DataState& data);
absl::StatusOr<DataState> DecodeDataState(absl::string_view text);
// Adds a replication id as the newest, of the present term; true when that changed something.
bool AddHistory(DataState* data, const std::string& replid);

// How far the files reach at least. `mark`: the last one in the append-only file; `grown`: what was appended
// to it since `data.aof`; `since_copy`: since `data.copy`.
Reach ReachOfAof(const DataState& data, const std::optional<LocatedMark>& mark, int64_t grown,
                 int64_t since_copy = -1);
// Sets data->copy of a replica. `newest`: of the files now; data->aof_age tells whether it is the copy's.
void NoteCopy(const ReplicationFacts& replication, const AofMark& newest, DataState* data);
Reach ReachOfRdb(const DataState& data, const RdbFile& rdb);

// A server writes one after the other, never both: an append-only file that was begun after the last save has
// all that the save has, whatever was noted.
bool HasAllOf(const AofFiles& aof, const RdbFile& rdb);

struct FileChoice {
  SavedFile file = SavedFile::kNone;  // none: there is nothing to load
  std::string problem;                // the newest file is damaged, and how; Redis would not start with it
};
// The file with the newest data. `reach`: of the append-only file. `appendonly`: as the settings want it, for
// files of which nothing is known.
FileChoice ChooseFile(const DataState& data, const AofFiles& aof, const Reach& reach, const RdbFile& rdb,
                      bool appendonly);

struct Verdict {
  bool empty = false;        // holds nothing of the cluster
  bool rolled_back = false;  // another process' data, as far as they were saved
  int64_t term = 0;          // whose history they are of; 1: of a term that cannot be told; 0: not known
  uint64_t position = 0;     // how far they reach; never 0 when there are data
};
// Of a process that does not load and whose INFO has all sections. Positions
// are replication offsets plus one, because a primary that never had a replica
// stands at offset 0. `grown`: of the append-only file since data.aof.
Verdict AssessData(const DataState& data, const Info& info, int64_t grown = 0);

inline uint64_t ToPosition(int64_t offset) { return offset < 0 ? 1 : static_cast<uint64_t>(offset) + 1; }

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_TEXT_DATA_STATE_H_
