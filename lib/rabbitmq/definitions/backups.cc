#include "lib/rabbitmq/definitions/backups.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>

#include <array>
#include <set>
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/rabbitmq/definitions/definitions.h"

namespace mainstay::rabbitmq {
namespace {

constexpr char kFilePrefix[] = "definitions-";
constexpr char kSuffix[] = ".json";

timespec ToTimespec(int64_t unix_ms) {
  return {.tv_sec = static_cast<time_t>(unix_ms / 1000),
          .tv_nsec = static_cast<long>(unix_ms % 1000) * 1'000'000};
}

// Without queues that end with their client, exchanges that federation links make anew, and their bindings. An import fails on those.
void DropTransient(Json* definitions) {
  const auto drop = [=](const char* key, const auto& condition) {
    if (const auto list = definitions->find(key); list != definitions->end())
      list->erase(std::remove_if(list->begin(), list->end(), condition), list->end());
  };
  std::set<std::array<std::string, 3>> kept;  // type, vhost, name
  for (const std::string type : {"queue", "exchange"}) {
    drop((type + "s").c_str(), [&](const Json& object) {
      const std::string name = TextOf(object, "name");
      if (absl::StartsWith(name, "amq.") || TextOf(object, "type") == "x-federation-upstream") return true;
      kept.insert({type, TextOf(object, "vhost"), name});
      return false;
    });
  }
  drop("bindings", [&](const Json& binding) {
    const auto exists = [&](const std::string& type, const char* end) {
      const std::string name = TextOf(binding, end);
      return (type == "exchange" && absl::StartsWith(name, "amq.")) ||
             kept.contains({type, TextOf(binding, "vhost"), name});
    };
    return !exists("exchange", "source") || !exists(TextOf(binding, "destination_type"), "destination");
  });
}

// An import ignores `type`, so a queue from before its vhost's present default would get that default.
void PinClassicQueues(Json* definitions) {
  std::set<std::string> replicating;
  for (const Json& vhost : definitions->value("vhosts", Json::array())) {
    const std::string type = TextOf(vhost.value("metadata", Json()), "default_queue_type");
    if (type == "quorum" || type == "stream") replicating.insert(TextOf(vhost, "name"));
  }
  if (!definitions->contains("queues")) return;
  for (Json& queue : (*definitions)["queues"]) {
    if (TextOf(queue, "type") == "classic" && replicating.contains(TextOf(queue, "vhost")) &&
        queue["arguments"].is_object())
      queue["arguments"]["x-queue-type"] = "classic";
  }
}

absl::Status SetTime(const std::string& path, int64_t unix_ms) {
  const timespec times[2] = {ToTimespec(unix_ms), ToTimespec(unix_ms)};
  if (utimensat(AT_FDCWD, path.c_str(), times, 0) != 0)
    return ErrnoStatus(errno, "setting the time of", path);
  return absl::OkStatus();
}

}  // namespace

// Sorts the objects, so that equal definitions give equal text: a node lists them in any order.
std::string BackupText(const Json& definitions) {
  Json sorted = definitions;
  DropTransient(&sorted);
  PinClassicQueues(&sorted);
  for (const DefinitionKind& kind : DefinitionKinds()) {
    const auto list = sorted.find(kind.key);
    if (list == sorted.end()) continue;
    std::vector<std::pair<std::string, Json>> objects;
    for (Json& object : *list) objects.emplace_back(ObjectKey(kind, object), std::move(object));
    std::sort(objects.begin(), objects.end(), [](const auto& a, const auto& b) { return a.first < b.first; });
    *list = Json::array();
    for (auto& [key, object] : objects) list->push_back(std::move(object));
  }
  return sorted.dump(1, ' ', false, Json::error_handler_t::replace) + "\n";
}

std::string BackupFileName(int64_t unix_ms) {
  return absl::StrCat(kFilePrefix, absl::StrReplaceAll(FormatUtcMillis(unix_ms), {{"-", ""}, {":", ""}}),
                      kSuffix);
}

absl::StatusOr<std::vector<Backup>> ListBackups(const std::string& dir) {
  std::vector<Backup> out;
  const std::unique_ptr<DIR, int (*)(DIR*)> open(opendir(dir.c_str()), closedir);
  if (open == nullptr) {
    if (errno == ENOENT) return out;
    return ErrnoStatus(errno, "opening", dir);
  }
  while (const dirent* entry = readdir(open.get())) {
    const absl::string_view name = entry->d_name;
    if (!absl::StartsWith(name, kFilePrefix) || !absl::EndsWith(name, kSuffix)) continue;
    struct stat about {};
    if (fstatat(dirfd(open.get()), entry->d_name, &about, AT_SYMLINK_NOFOLLOW) != 0 ||
        !S_ISREG(about.st_mode))
      continue;
    out.push_back(
        {absl::StrCat(dir, "/", name), about.st_mtim.tv_sec * 1000 + about.st_mtim.tv_nsec / 1'000'000});
  }
  // Sort by name, which contains the creation time: copying a file may change its mtime.
  std::sort(out.begin(), out.end(), [](const Backup& a, const Backup& b) { return a.path > b.path; });
  return out;
}

absl::StatusOr<Backup> KeepBackup(const std::string& dir, const Json& definitions, int64_t unix_ms,
                                  size_t keep) {
  MAINSTAY_RETURN_IF_ERROR(MakeDirs(dir, 0700));
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Backup> before, ListBackups(dir));
  const std::string text = BackupText(definitions);
  if (!before.empty()) {
    const auto newest = ReadFile(before.front().path, kMaxBackupBytes);
    if (newest.ok() && *newest == text) {
      MAINSTAY_RETURN_IF_ERROR(SetTime(before.front().path, unix_ms));
      return Backup{before.front().path, unix_ms};
    }
  }
  Backup out{absl::StrCat(dir, "/", BackupFileName(unix_ms)), unix_ms};
  MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(out.path, text));
  MAINSTAY_RETURN_IF_ERROR(SetTime(out.path, unix_ms));
  for (size_t i = std::max<size_t>(keep, 1) - 1; i < before.size(); ++i) {
    // After the clock was set back, an old file may have the name just written: keep it.
    if (before[i].path != out.path) unlink(before[i].path.c_str());
  }
  return out;
}

}  // namespace mainstay::rabbitmq
