#include "lib/engine/postgres/datadir/tablespaces.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/result.h"

namespace mainstay::engine::postgres {
namespace {

constexpr absl::string_view kOwnPrefix = "mainstay-";
constexpr int kMaxDepth = 16;  // a tablespace has 3

using Dir = std::unique_ptr<DIR, int (*)(DIR*)>;

bool IsLinked(const std::vector<Tablespace>& present, const std::string& folder) {
  return std::any_of(present.begin(), present.end(), [&](const Tablespace& t) { return t.folder == folder; });
}

// Never follows a symlink: its target is not ours to delete.
absl::Status RemoveTree(int parent, const std::string& name, const std::string& path, MonoTime deadline,
                        int depth) {
  if (BootClock().Now() >= deadline) return absl::DeadlineExceededError(absl::StrCat("removing ", path));
  if (unlinkat(parent, name.c_str(), 0) == 0 || errno == ENOENT) return absl::OkStatus();
  if (errno != EISDIR && errno != EPERM) return ErrnoStatus(errno, "removing", path);
  UniqueFd fd(openat(parent, name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  if (!fd.valid()) return ErrnoStatus(errno, "opening", path);
  if (depth > kMaxDepth)
    return absl::FailedPreconditionError(absl::StrCat(path, ": too deep for a tablespace"));
  const int at = fd.get();
  const Dir d(fdopendir(fd.release()), &closedir);
  if (d == nullptr) return ErrnoStatus(errno, "listing", path);
  std::vector<std::string> names;
  while (const dirent* entry = readdir(d.get())) {
    if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
      names.emplace_back(entry->d_name);
  }
  for (const std::string& below : names)
    MAINSTAY_RETURN_IF_ERROR(RemoveTree(at, below, absl::StrCat(path, "/", below), deadline, depth + 1));
  if (unlinkat(parent, name.c_str(), AT_REMOVEDIR) != 0 && errno != ENOENT)
    return ErrnoStatus(errno, "removing", path);
  return absl::OkStatus();
}

absl::string_view Last(absl::string_view path) { return path.substr(path.rfind('/') + 1); }

}  // namespace

absl::StatusOr<std::vector<std::string>> NamesIn(const std::string& path) {
  const Dir d(opendir(path.c_str()), &closedir);
  if (d == nullptr) return ErrnoStatus(errno, "listing", path);
  std::vector<std::string> out;
  while (const dirent* entry = readdir(d.get())) {
    const absl::string_view name = entry->d_name;
    if (name != "." && name != "..") out.emplace_back(name);
  }
  std::sort(out.begin(), out.end());
  return out;
}

absl::Status RemovePath(const std::string& path, MonoTime deadline) {
  return RemoveTree(AT_FDCWD, path, path, deadline, 0);
}

absl::StatusOr<std::vector<Tablespace>> LinkedTablespaces(const std::string& data_dir) {
  std::vector<Tablespace> out;
  const std::string links = data_dir + "/pg_tblspc";
  const auto names = NamesIn(links);
  if (absl::IsNotFound(names.status())) return out;
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    Tablespace t;
    if (!absl::SimpleAtoi(name, &t.oid)) continue;
    const std::string link = absl::StrCat(links, "/", name);
    char target[PATH_MAX] = {};
    if (readlink(link.c_str(), target, sizeof target - 1) > 0) {
      t.folder = target;
      out.push_back(std::move(t));
    } else if (errno != EINVAL && errno != ENOENT) {  // EINVAL: a directory
      return ErrnoStatus(errno, "reading the link", link);
    }
  }
  return out;
}

std::string CommonFolder(absl::string_view folder) {
  if (absl::StartsWith(Last(folder), kOwnPrefix) && folder.size() > Last(folder).size() + 1)
    folder.remove_suffix(Last(folder).size() + 1);
  return std::string(folder);
}

bool CanBeRewound(const std::vector<Tablespace>& present) {
  return std::none_of(present.begin(), present.end(), [](const Tablespace& t) {
    const std::vector<std::string> names = NamesIn(t.folder).value_or(std::vector<std::string>());
    return std::any_of(names.begin(), names.end(),
                       [](const std::string& name) { return absl::StartsWith(name, kOwnPrefix); });
  });
}

CopyFolders::CopyFolders(std::string data_dir, const std::string& member, const std::string& system_id)
    : data_dir_(std::move(data_dir)), prefix_(absl::StrCat(kOwnPrefix, member, "-", system_id, "-")) {}

std::string CopyFolders::CommonFolderHere(const std::string& at_leader) const {
  std::string common = CommonFolder(at_leader);
  // DATA.restored.tablespaces/OID, or DATA.restored-1.tablespaces/OID
  const std::string parent = DirName(common);
  const size_t suffix = parent.rfind(".restored");
  uint32_t oid = 0;
  const bool restored = absl::StrContains(Last(parent), ".restored") &&
                        absl::EndsWith(parent, ".tablespaces") && absl::SimpleAtoi(Last(common), &oid);
  if (!restored || parent.substr(0, suffix) == data_dir_) return common;
  return absl::StrCat(data_dir_, ".restored.tablespaces/", oid);
}

absl::StatusOr<std::string> CopyFolders::Choose(const std::string& at_leader,
                                                const std::vector<Tablespace>& present) const {
  const std::string common = CommonFolderHere(at_leader);
  const auto names = NamesIn(common);
  if (absl::IsNotFound(names.status())) {
    // The folder does not exist yet, or only the database's container can see it.
    if (!IsLinked(present, common)) return common;
    return absl::FailedPreconditionError(absl::StrCat(
        "the present copy has a tablespace in ", common,
        ", which the agent cannot see: mount its volume in the agent's container, too, or empty the folder"));
  }
  if (!names.ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat("the folder of a tablespace cannot be used: ", names.status().message()));
  }
  if (names->empty() && !IsLinked(present, common)) return common;
  if (faccessat(AT_FDCWD, common.c_str(), W_OK, AT_EACCESS) != 0) {
    return absl::FailedPreconditionError(absl::StrCat("the folder of a tablespace, ", common,
                                                      ", cannot be written (", strerror(errno),
                                                      "): give it to the database's user"));
  }
  for (int number = 1;; ++number) {
    std::string folder = absl::StrCat(common, "/", prefix_, number);
    if (!IsLinked(present, folder)) return folder;
  }
}

absl::Status CopyFolders::RemoveLeftovers(const std::string& at_leader,
                                          const std::vector<Tablespace>& present, MonoTime deadline) const {
  const std::string common = CommonFolderHere(at_leader);
  for (const std::string& name : NamesIn(common).value_or(std::vector<std::string>())) {
    const std::string folder = absl::StrCat(common, "/", name);
    if (absl::StartsWith(name, prefix_) && !IsLinked(present, folder))
      MAINSTAY_RETURN_IF_ERROR(RemovePath(folder, deadline));
  }
  return absl::OkStatus();
}

absl::Status RemoveCopy(const std::string& folder, int major, const std::vector<Tablespace>& present,
                        MonoTime deadline) {
  if (IsLinked(present, folder)) return absl::OkStatus();
  if (CommonFolder(folder) != folder) return RemovePath(folder, deadline);
  const std::string version = absl::StrCat("PG_", major, "_");
  for (const std::string& name : NamesIn(folder).value_or(std::vector<std::string>())) {
    if (absl::StartsWith(name, version))
      MAINSTAY_RETURN_IF_ERROR(RemovePath(absl::StrCat(folder, "/", name), deadline));
  }
  return absl::OkStatus();
}

}  // namespace mainstay::engine::postgres
