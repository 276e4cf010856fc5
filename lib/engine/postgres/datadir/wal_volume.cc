#include "lib/engine/postgres/datadir/wal_volume.h"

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
    const auto uses = [&next](const std::string& dir) {
      std::error_code absent;
      return std::filesystem::equivalent(dir + "/pg_wal", next, absent);
    };
    if (next == present || uses(data_dir) || std::any_of(kept.begin(), kept.end(), uses)) continue;
    MAINSTAY_RETURN_IF_ERROR(RemoveWal(next, deadline));
    return next;
  }
}

absl::Status LinkWal(const std::string& data_dir, const std::string& folder) {
  const std::string link = data_dir + "/pg_wal";
  MAINSTAY_RETURN_IF_ERROR(MakeDirs(folder, 0700));  // the server makes those below
  MAINSTAY_RETURN_IF_ERROR(SyncDir(DirName(folder)));
  std::error_code error;
  std::filesystem::remove_all(link, error);
  if (!error) std::filesystem::create_directory_symlink(folder, link, error);
  return error ? ErrnoStatus(error.value(), "linking", link) : SyncDir(data_dir);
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
