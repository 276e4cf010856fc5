#include "lib/base/unknown_data.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <deque>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/result.h"

namespace mainstay {
namespace {

constexpr int kDeepestData = 3;  // pgroot/data or 18/docker, below a subPath
// The search runs with each probe of an empty member.
constexpr size_t kMostFolders = 500;
constexpr size_t kMostEntries = 2000;

// A bind mount has its parent's device, so ask the kernel too (Linux 5.8).
bool IsMountPoint(const std::string& dir) {
  struct statx own {
  }, parent{};
  if (statx(AT_FDCWD, dir.c_str(), 0, STATX_TYPE, &own) != 0 ||
      statx(AT_FDCWD, (dir + "/..").c_str(), 0, STATX_TYPE, &parent) != 0)
    return false;
  return (own.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0 || own.stx_dev_major != parent.stx_dev_major ||
         own.stx_dev_minor != parent.stx_dev_minor;
}

bool IsFolderOfSameVolume(const std::string& path) {
  struct stat about {};
  return lstat(path.c_str(), &about) == 0 && S_ISDIR(about.st_mode) && !IsMountPoint(path);
}

absl::string_view LastName(absl::string_view path) { return path.substr(path.rfind('/') + 1); }

// Sorted; nullopt if the folder is closed to this user.
std::optional<std::vector<std::string>> EntryNames(const std::string& dir) {
  if (access(dir.c_str(), R_OK | X_OK) != 0 && errno == EACCES) return std::nullopt;
  std::vector<std::string> out;
  const std::unique_ptr<DIR, int (*)(DIR*)> d(opendir(dir.c_str()), &closedir);
  while (d != nullptr && out.size() < kMostEntries) {
    const dirent* entry = readdir(d.get());
    if (entry == nullptr) break;
    const absl::string_view name = entry->d_name;
    if (!absl::StartsWith(name, ".") && name != "lost+found") out.emplace_back(name);
  }
  std::sort(out.begin(), out.end());
  return out;
}

// Removes a data directory with what is named after it.
void LeaveOutMember(absl::string_view data, std::vector<std::string>* names) {
  const std::string prefix = absl::StrCat(data, ".");
  std::erase_if(*names, [&](const std::string& name) { return name == data || name.starts_with(prefix); });
}

void LeaveOutMembers(std::vector<std::string>* names) {
  std::vector<std::string> members;
  for (const std::string& name : *names)
    if (const size_t at = name.find(".mainstay"); at != std::string::npos)
      members.push_back(name.substr(0, at));
  for (const std::string& member : members) LeaveOutMember(member, names);
}

// Other charts run their servers as other users, so their folders may be closed. Then only the name tells.
bool IsUsualNameOfData(absl::string_view name) {
  for (const absl::string_view usual : {"data", "pgdata", "pgroot", "docker", "appendonlydir", "mnesia"})
    if (name == usual) return true;
  return absl::StartsWith(name, "rabbit@") || std::all_of(name.begin(), name.end(), absl::ascii_isdigit);
}

struct FoundData {
  std::string dir;
  bool readable = true;
};

// Breadth first, so that a large tree of other files hides nothing near the root. `names`: those of `root` to enter.
std::optional<FoundData> SearchBelow(const std::string& root, const std::vector<std::string>& names,
                                     const DataLayout& layout) {
  std::deque<std::pair<std::string, int>> folders;
  size_t queued = 0;
  const auto enqueue = [&](const std::string& parent, const std::vector<std::string>& entries, int level) {
    for (const std::string& name : entries) {
      std::string path = absl::StrCat(parent, "/", name);
      if (queued == kMostFolders || !IsFolderOfSameVolume(path)) continue;
      folders.emplace_back(std::move(path), level);
      ++queued;
    }
  };
  for (enqueue(root, names, 1); !folders.empty(); folders.pop_front()) {
    const auto [dir, level] = folders.front();
    std::optional<std::vector<std::string>> entries = EntryNames(dir);
    if (!entries && IsUsualNameOfData(LastName(dir))) return FoundData{dir, false};
    if (!entries) continue;
    LeaveOutMembers(&*entries);
    if (layout.holds_data(dir, *entries)) return FoundData{dir};
    if (level < kDeepestData) enqueue(dir, *entries, level + 1);
  }
  return std::nullopt;
}

std::optional<FoundData> SearchVolume(const std::string& data_dir, const DataLayout& layout) {
  const std::string root = DirName(data_dir);
  if (root == "/" || !IsMountPoint(root) || IsMountPoint(data_dir)) return std::nullopt;
  std::vector<std::string> names = EntryNames(root).value_or(std::vector<std::string>());
  LeaveOutMember(LastName(data_dir), &names);
  LeaveOutMembers(&names);
  if (layout.holds_data(root, names)) return FoundData{root};
  return SearchBelow(root, names, layout);
}

absl::Status RefuseBootstrap(const std::string& data_dir, const FoundData& found, const DataLayout& layout,
                             absl::string_view if_unwanted) {
  const std::string takes =
      absl::StrCat("move its content into the data directory, or name it in ", layout.setting);
  return absl::FailedPreconditionError(absl::StrCat(
      "the data directory ", data_dir, " has no data itself, but ", found.dir,
      found.readable ? " has" : " may have, and is closed to this user",
      ", so no cluster is created. To use those data, ",
      found.readable ? ""
                     : absl::StrCat("run `chown -R ", geteuid(), ":", getegid(), " ", found.dir, "`, then "),
      takes, ". To do without them, ", if_unwanted));
}

}  // namespace

absl::Status CheckNoDataBelow(const std::string& data_dir, const DataLayout& layout) {
  std::vector<std::string> names = EntryNames(data_dir).value_or(std::vector<std::string>());
  if (layout.is_own != nullptr) std::erase_if(names, layout.is_own);
  if (const std::optional<FoundData> found = SearchBelow(data_dir, names, layout))
    return RefuseBootstrap(data_dir, *found, layout, "move them away");
  return absl::OkStatus();
}

absl::Status CheckNoUnknownData(const std::string& data_dir, const DataLayout& layout) {
  MAINSTAY_RETURN_IF_ERROR(CheckNoDataBelow(data_dir, layout));
  const std::string shared = data_dir + ".mainstay.shared-volume";
  if (access(shared.c_str(), F_OK) == 0) return absl::OkStatus();
  if (const std::optional<FoundData> found = SearchVolume(data_dir, layout))
    return RefuseBootstrap(data_dir, *found, layout,
                           absl::StrCat("run `touch ", shared, "`; they are left alone"));
  return absl::OkStatus();
}

}  // namespace mainstay
