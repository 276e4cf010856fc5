#include "lib/engine/postgres/datadir/wal_volume.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/datadir/datadir.h"
#include "lib/engine/postgres/datadir/volumes.h"
#include "lib/engine/postgres/wal/crc32c.h"

namespace mainstay::engine::postgres {
namespace {

// Folders are numbered, because one is in use while another is filled.
constexpr absl::string_view kNumbered = ".mainstay-";

// Returns "/x/wal" for both "/x/wal" and "/x/wal.mainstay-2".
absl::string_view WithoutNumber(absl::string_view folder) {
  absl::string_view rest = folder.substr(0, folder.find_last_not_of("0123456789") + 1);
  return rest.size() < folder.size() && absl::ConsumeSuffix(&rest, kNumbered) ? rest : folder;
}

dev_t DeviceOf(const std::string& path) {
  struct stat st {};
  return stat(path.c_str(), &st) == 0 ? st.st_dev : 0;
}

bool IsOfWal(absl::string_view name) {
  for (const absl::string_view other : {"archive_status", "summaries", "unarchived"})
    if (name == other) return true;
  if (absl::StartsWith(name, "xlogtemp.") || absl::StartsWith(name, "RECOVERY")) return true;
  const size_t digits = absl::EndsWith(name, ".history") ? 8 : 24;  // 000000010000000000000004
  return name.size() >= digits && std::all_of(name.begin(), name.begin() + digits,
                                              [](unsigned char c) { return absl::ascii_isxdigit(c); });
}

bool IsWalOf(const std::string& data_dir, const std::string& folder) {
  std::error_code absent;
  return std::filesystem::equivalent(data_dir + "/pg_wal", folder, absent);
}

// Named after member and data directory, so that servers that share wal_dir never remove each other's WAL.
std::string OwnWalPrefix(const Options& options) {
  return absl::StrCat(options.wal_dir, "/", options.member, "-",
                      absl::Hex(Crc32c(0, options.data_dir), absl::kZeroPad8), kNumbered);
}

}  // namespace

std::string LinkedWal(const std::string& data_dir) {
  const std::string link = data_dir + "/pg_wal";
  char target[PATH_MAX] = {};
  if (readlink(link.c_str(), target, sizeof target - 1) <= 0 || DeviceOf(link) == 0) return "";
  if (target[0] == '/') return std::string(absl::StripSuffix(target, "/"));
  return realpath(link.c_str(), target) == nullptr ? "" : target;
}

absl::StatusOr<std::string> WalFolderForCopy(const std::string& data_dir, MonoTime deadline,
                                             const std::vector<std::string>& kept) {
  const std::string present = LinkedWal(data_dir);
  if (present.empty()) return std::string();
  const std::string beside = DirName(present);
  if (DeviceOf(beside) != DeviceOf(present) || access(beside.c_str(), W_OK | X_OK) != 0) {
    return absl::FailedPreconditionError(absl::StrCat(present,
                                                      " is a volume itself, or nothing can be made beside "
                                                      "it: link pg_wal to a folder on that volume, in one ",
                                                      "of the database's user"));
  }
  for (int number = 1;; ++number) {
    std::string next = absl::StrCat(WithoutNumber(present), kNumbered, number);
    const auto uses = [&next](const std::string& dir) { return IsWalOf(dir, next); };
    if (next == present || uses(data_dir) || std::any_of(kept.begin(), kept.end(), uses)) continue;
    MAINSTAY_RETURN_IF_ERROR(RemoveWal(next, deadline));
    return next;
  }
}

std::string NewWalFolder(const Options& options) {
  for (int number = 1;; ++number) {
    std::string folder = absl::StrCat(OwnWalPrefix(options), number);
    if (DeviceOf(folder) == 0) return folder;
  }
}

absl::Status RemoveUnusedWal(const Options& options, std::vector<std::string> kept, MonoTime deadline) {
  kept.push_back(options.data_dir);
  for (const std::string& dir : kept) {  // WAL is not unused merely because its link cannot be read
    const std::string link = dir + "/pg_wal";
    if (access(link.c_str(), F_OK) != 0 && errno != ENOENT) return ErrnoStatus(errno, "looking at", link);
  }
  std::error_code error;
  std::filesystem::directory_iterator it(options.wal_dir, error);
  for (const std::filesystem::directory_iterator end; !error && it != end; it.increment(error)) {
    const std::string folder = it->path().string();
    const auto uses = [&folder](const std::string& dir) { return IsWalOf(dir, folder); };
    if (!absl::StartsWith(folder, OwnWalPrefix(options)) || std::any_of(kept.begin(), kept.end(), uses))
      continue;
    MAINSTAY_RETURN_IF_ERROR(RemoveWal(folder, deadline));
  }
  return error ? ErrnoStatus(error.value(), "reading postgresql.wal_dir", options.wal_dir) : absl::OkStatus();
}

bool HasWalElsewhere(const std::string& data_dir, const std::string& wal_dir) {
  std::error_code absent;
  return DeviceOf(data_dir + "/pg_wal") != 0 &&
         !std::filesystem::equivalent(data_dir + "/pg_wal/..", wal_dir, absent);
}

absl::Status LinkWal(const std::string& data_dir, const std::string& folder) {
  namespace fs = std::filesystem;
  const std::string link = data_dir + "/pg_wal", aside = link + ".moving";
  MAINSTAY_RETURN_IF_ERROR(MakeDirs(folder, 0700));  // the server makes those below
  MAINSTAY_RETURN_IF_ERROR(SyncDir(DirName(folder)));
  // The link comes first: after an interruption, only it says whose the files in `folder` are.
  std::error_code error;
  if (Exists(link)) fs::rename(link, aside, error);
  if (!error) fs::create_directory_symlink(folder, link, error);
  if (error) return ErrnoStatus(error.value(), "linking", link);
  MAINSTAY_RETURN_IF_ERROR(SyncDir(data_dir));
  if (!Exists(aside)) return absl::OkStatus();
  fs::copy(aside, folder, fs::copy_options::recursive | fs::copy_options::overwrite_existing, error);
  if (error) return ErrnoStatus(error.value(), "copying", aside);
  MAINSTAY_RETURN_IF_ERROR(SyncFileSystem(folder));
  fs::remove_all(aside, error);
  return error ? ErrnoStatus(error.value(), "removing", aside) : SyncDir(data_dir);
}

absl::Status RemoveWal(const std::string& folder, MonoTime deadline) {
  std::error_code error;
  std::filesystem::directory_iterator it(folder, error);
  for (const std::filesystem::directory_iterator end; !error && it != end; it.increment(error)) {
    if (!IsOfWal(it->path().filename().string())) continue;
    if (BootClock().Now() >= deadline) return absl::DeadlineExceededError(absl::StrCat("removing ", folder));
    std::filesystem::remove_all(it->path(), error);
  }
  if (error && error != std::errc::no_such_file_or_directory)
    return ErrnoStatus(error.value(), "removing", folder);
  rmdir(folder.c_str());  // a mount point, or one with other files, stays
  return absl::OkStatus();
}

}  // namespace mainstay::engine::postgres
