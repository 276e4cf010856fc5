// Finds the place in a replication stream at which a restore ends: the last time mark up to its target, or else
// the last whole command or transaction. It knows no data types, and holds no value in memory.
//
// The stream itself has no time, so the primary's agent adds the marks (server/time_marker.h):
//
//   SPUBLISH mainstay:time "TIME RESUMED KEYS EXPIRING MEAN_TTL"
//
// Its output is the stream as the server's loader needs it. Redis 8 replicates VADD with the option CAS, and its
// loader crashes on that, because the command waits for a thread. In a transaction it does not, so VADD gets one.
//
// Errors: DataLoss if the bytes are no commands.
#ifndef MAINSTAY_LIB_BACKUP_REDIS_STREAM_SCANNER_H_
#define MAINSTAY_LIB_BACKUP_REDIS_STREAM_SCANNER_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "lib/backup/redis/layout.h"
#include "lib/resp/reader.h"

namespace mainstay::backup::redis {

struct TimeMark {
  int64_t time_ms = 0;
  bool resumed = false;  // no agent was marking just before, so the last writes may be much older
  KeyCounts counts;
};

struct StreamCut {
  uint64_t bytes = 0;             // of the output, to restore
  std::optional<TimeMark> mark;   // the last one in them
  int64_t unmarked_until_ms = 0;  // not 0: writes of unknown time follow, some perhaps before the target
  int64_t databases = 1;          // the highest number in use, plus one
  int64_t keys = -1;              // after these bytes; -1: writes follow the mark
  bool module_commands = false;   // some may have failed on the primary too, as BF.MADD
  int64_t snapshot_memory = 0;    // that the server used at the snapshot (set by Restore); 0: not known
};

class StreamScanner {
 public:
  // `target_ms` 0: the end. `delay_fields`: see lifetimes.h.
  explicit StreamScanner(int64_t target_ms, bool delay_fields = false)
      : target_ms_(target_ms), delay_fields_(delay_fields) {}

  absl::Status Feed(absl::string_view bytes);
  const std::string& output() const { return output_; }  // of the last Feed; a command's name is never split
  bool done() const { return done_; }                    // a later mark was seen
  const StreamCut& cut() const { return cut_; }

 private:
  static constexpr size_t kKeptWords = 3, kKeptBytes = 96;
  static constexpr uint64_t kLongestHead = 64;  // of a command, up to the end of a name that matters
  static constexpr size_t kLongestRestoredKey = 1 << 20;

  void KeepWord(absl::string_view bytes);
  void EndWord();
  void NoteDatabases();
  void NoteDatabase(absl::string_view number);
  void ReadRestore(absl::string_view bytes);
  void OnOption();
  void EndCommand();
  void OnMark(const TimeMark& mark);

  const int64_t target_ms_;
  const bool delay_fields_;
  StreamCut cut_;
  std::string output_;
  std::string held_;                  // the unfinished head of a command, for the next output
  uint64_t at_ = 0, command_at_ = 0;  // in the output
  std::string option_;                // the word that is being read, if it is or may precede a field's time
  bool in_options_ = false, is_time_ = false;
  uint64_t fields_end_ = 0;  // the last word of HSETEX's fields and values
  resp::Reader reader_;
  uint64_t word_ = 0;             // the index of the word that is being read, or has just ended
  std::string kept_[kKeptWords];  // the beginnings of the first words, with their CR LF
  // The key of a RESTORE, with its CR LF, while its value may be a hash whose fields have lifetimes.
  std::optional<std::string> restored_;
  bool type_read_ = false;
  std::string addition_;                       // to the output, after the command that has just ended
  bool wraps_ = false, wrapped_ = false;       // this command needs a MULTI before it; it has got one
  bool copies_ = false, is_database_ = false;  // it is COPY; its next word is the number of a database
  bool in_transaction_ = false, wrote_ = false, done_ = false;
};

}  // namespace mainstay::backup::redis

#endif  // MAINSTAY_LIB_BACKUP_REDIS_STREAM_SCANNER_H_
