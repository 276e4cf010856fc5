// What Redis' backups read from the storage: names, descriptions and the replication stream.
#ifndef MAINSTAY_TEST_FUZZ_REDIS_BACKUP_FUZZ_H_
#define MAINSTAY_TEST_FUZZ_REDIS_BACKUP_FUZZ_H_

#include <cstdlib>

#include "lib/backup/redis/loading.h"
#include "lib/backup/redis/stream_scanner.h"
#include "lib/engine/redis/data/saved_files.h"

namespace mainstay::backup::redis {

inline void FuzzRedisBackup(absl::string_view text) {
  if (const auto piece = ParsePieceName(text); piece && PieceName(*piece) != text) std::abort();
  engine::redis::ParseRestoredNote(text).IgnoreError();
  engine::redis::RdbField(text, "repl-stream-db");
  ExitReason(text);
  // No fuzzer guesses the checksum.
  const absl::StatusOr<Json> json = ParseJson(text, kMaxInfo);
  for (const std::string& object :
       {std::string(text), json.ok() && json->is_object() ? WithChecksum(*json) : ""}) {
    ParseOrigin(object).IgnoreError();
    ParseSnapshot(object).IgnoreError();
  }
  // Where the pieces end must not matter.
  for (const int64_t target_ms : {0, 1500}) {
    StreamScanner whole(target_ms, true), bytewise(target_ms, true);
    bool good = true;
    for (size_t i = 0; good && i < text.size(); ++i) good = bytewise.Feed(text.substr(i, 1)).ok();
    if (whole.Feed(text).ok() != good || whole.cut().bytes != bytewise.cut().bytes ||
        whole.cut().bytes > whole.output().size() + (good ? 0 : text.size()))
      std::abort();
  }
}

}  // namespace mainstay::backup::redis

#endif  // MAINSTAY_TEST_FUZZ_REDIS_BACKUP_FUZZ_H_
