#include "lib/engine/redis/data/restored.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/engine/redis/info/memory_budget.h"

namespace mainstay::engine::redis {
namespace {

constexpr size_t kMaxRestoredNote = 1 << 20;
constexpr size_t kMaxWriters = 4096;

// Commands, too, are understood only by servers that read their writer's files.
SavedBy FormatOf(const ServerVersion& writer) {
  constexpr int kCommon = 11;  // see CanRead
  const bool redis_only = !writer.valkey && std::pair(writer.major, writer.minor) >= std::pair(7, 4);
  return {.valkey_format = writer.valkey && writer.major >= 9,
          .format = kCommon + (redis_only ? 1 : 0),
          .writer = writer};
}

}  // namespace

ServerKind KindOf(const Info& info) {
  const ServerFacts server = info.server.value_or(ServerFacts{});
  return {ParseVersion(server.valkey, server.version), info.modules};
}

OrderedJson ToJson(const ServerKind& kind) {
  return {{"valkey", kind.version.valkey}, {"version", kind.version.text}, {"modules", kind.modules}};
}

absl::StatusOr<ServerKind> ReadServerKind(const JsonView& view) {
  MAINSTAY_ASSIGN_OR_RETURN(const bool valkey, view.Bool("valkey"));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string version, view.String("version", 64));
  ServerKind out{ParseVersion(valkey, version), {}};
  MAINSTAY_ASSIGN_OR_RETURN(out.modules, view.Strings("modules", kMaxModules, 256));
  return out;
}

absl::Status CheckCanLoad(const ServerKind& server, const std::vector<ServerKind>& writers) {
  const ServerVersion& own = server.version;
  for (const auto& [version, modules] : writers) {
    const bool older = own.valkey == version.valkey &&
                       std::tie(own.major, own.minor) < std::tie(version.major, version.minor);
    if (older || !CanRead(own, FormatOf(version)))
      return absl::FailedPreconditionError(
          absl::StrCat("the backup was written by ", version.ToString(), ", and ", own.ToString(),
                       " cannot be trusted to load it: use that server, or a newer version of it"));
    for (const std::string& module : modules) {
      if (std::find(server.modules.begin(), server.modules.end(), module) != server.modules.end()) continue;
      return absl::FailedPreconditionError(
          absl::StrCat("the backup was written with the module ", module,
                       ", which this server lacks: add it to redis.parameters.loadmodule"));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckKeyCount(const Info& loaded, int64_t keys) {
  if (keys < 0 || loaded.keys.value_or(0) == keys) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat(
      "the restored data have ", loaded.keys.value_or(0), " keys, and the primary had ", keys,
      ": choose another time or base backup, or look at these data with `mainstay restore --to`"));
}

absl::Status CheckFits(const MemoryFacts& memory) {
  if (memory.max == 0 || memory.policy == "noeviction" || RestoredFit(memory.used, memory.max))
    return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "the restored data take ", Megabytes(memory.used), ", and maxmemory is ", Megabytes(memory.max),
      ", so the former ones stay: raise redis.parameters.maxmemory, or restore with --to"));
}

absl::StatusOr<RestoredNote> ParseRestoredNote(absl::string_view text) {
  MAINSTAY_ASSIGN_OR_RETURN(const Json json, ParseJson(text, kMaxRestoredNote));
  const JsonView view(&json, kRestoredNote);
  RestoredNote out;
  MAINSTAY_ASSIGN_OR_RETURN(out.request, view.String("request", 1024));
  MAINSTAY_ASSIGN_OR_RETURN(out.system_id, view.String("system_id", 64));
  MAINSTAY_ASSIGN_OR_RETURN(out.databases, view.Int("databases", 1, INT64_MAX));
  MAINSTAY_ASSIGN_OR_RETURN(out.run_id, view.String("run_id", 64));
  MAINSTAY_ASSIGN_OR_RETURN(out.keys, view.IntOr("keys", -1, INT64_MAX, -1));
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<JsonView> writers, view.Array("writers", kMaxWriters));
  for (const JsonView& writer : writers) {
    MAINSTAY_ASSIGN_OR_RETURN(out.writers.emplace_back(), ReadServerKind(writer));
  }
  return out;
}

absl::StatusOr<RestoredNote> ReadRestoredNote(const std::string& folder) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string text,
                            ReadFile(absl::StrCat(folder, "/", kRestoredNote), kMaxRestoredNote));
  return ParseRestoredNote(text);
}

absl::Status WriteRestoredNote(const std::string& folder, const RestoredNote& note) {
  OrderedJson json = {{"request", note.request},     {"system_id", note.system_id},
                      {"databases", note.databases}, {"run_id", note.run_id},
                      {"keys", note.keys},           {"writers", OrderedJson::array()}};
  for (const ServerKind& writer : note.writers) json["writers"].push_back(ToJson(writer));
  return AtomicWriteFile(absl::StrCat(folder, "/", kRestoredNote), DumpJson(json) + "\n");
}

}  // namespace mainstay::engine::redis
