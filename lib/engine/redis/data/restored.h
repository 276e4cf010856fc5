// Restored data that wait in a folder of the data directory, and what a server needs to load them. A restore
// writes the note last; the engine moves it into the data directory with the files.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_DATA_RESTORED_H_
#define MAINSTAY_LIB_ENGINE_REDIS_DATA_RESTORED_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/base/json.h"
#include "lib/engine/redis/info/info.h"
#include "lib/engine/redis/info/versions.h"

namespace mainstay::engine::redis {

inline constexpr char kRestoredFolder[] = "restored";
inline constexpr char kRestoredNote[] = "restored.json";
inline constexpr char kSingleAof[] = "appendonly.aof";  // of Redis 6.2

// Held while the folder is filled, and while the engine takes its files.
inline std::string RestoreLockPath(const std::string& data_dir) { return data_dir + ".restore.lock"; }

struct ServerKind {
  ServerVersion version;
  std::vector<std::string> modules;
};
ServerKind KindOf(const Info& info);
OrderedJson ToJson(const ServerKind& kind);
absl::StatusOr<ServerKind> ReadServerKind(const JsonView& view);

// FailedPrecondition: `server` is older than one of the servers that wrote the data, or lacks a module.
absl::Status CheckCanLoad(const ServerKind& server, const std::vector<ServerKind>& writers);

struct RestoredNote {
  std::string request;    // that prepared the data
  std::string system_id;  // of the cluster that was backed up
  std::vector<ServerKind> writers;
  int64_t databases = 1;  // the highest number in use, plus one
  std::string run_id;     // of the process that first loaded them; "": they still wait
  int64_t keys = -1;      // that the primary had at the target; -1: not known
};
// DataLoss: the server that has loaded restored data has not `keys` keys. -1 always passes.
absl::Status CheckKeyCount(const Info& loaded, int64_t keys);
// FailedPrecondition: once it opens, the server would evict more than a tenth of these data.
absl::Status CheckFits(const MemoryFacts& memory);
absl::StatusOr<RestoredNote> ParseRestoredNote(absl::string_view text);
absl::StatusOr<RestoredNote> ReadRestoredNote(const std::string& folder);
absl::Status WriteRestoredNote(const std::string& folder, const RestoredNote& note);

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_DATA_RESTORED_H_
