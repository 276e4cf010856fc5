#include "lib/backup/postgres/former_files.h"

#include <errno.h>
#include <stdio.h>

#include <filesystem>
#include <system_error>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "lib/base/file.h"
#include "lib/base/result.h"

namespace mainstay::backup {
namespace {

constexpr char kFolder[] = ".mainstay-former";
constexpr size_t kMaxLabel = 64 * 1024;

absl::Status Problem(const std::error_code& error, absl::string_view doing, const std::string& path) {
  return error ? ErrnoStatus(error.value(), doing, path) : absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::string> SetAside(const std::string& dir) {
  std::error_code error;
  std::vector<std::string> names;  // a few dozen: the folders of the server
  for (std::filesystem::directory_iterator file(dir, error), end; !error && file != end;
       file.increment(error))
    names.push_back(file->path().filename().string());
  MAINSTAY_RETURN_IF_ERROR(Problem(error, "reading directory", dir));
  const std::string former = absl::StrCat(dir, "/", kFolder);
  MAINSTAY_RETURN_IF_ERROR(MakeDirs(former, 0700));
  for (const std::string& name : names) {
    const std::string from = absl::StrCat(dir, "/", name);
    if (rename(from.c_str(), absl::StrCat(former, "/", name).c_str()) != 0)
      return ErrnoStatus(errno, "moving", from);
  }
  return former;
}

bool HasSetAside(const std::string& dir) {
  std::error_code error;
  return std::filesystem::exists(absl::StrCat(dir, "/", kFolder), error);
}

absl::Status DeleteTree(const std::string& path) {
  std::error_code error;
  std::filesystem::remove_all(path, error);
  return Problem(error, "deleting", path);
}

absl::Status StripIncrementalLabel(const std::string& dir) {
  const std::string path = dir + "/backup_label";
  MAINSTAY_ASSIGN_OR_RETURN(const std::string label, ReadFile(path, kMaxLabel));
  std::string out;
  for (const absl::string_view line : absl::StrSplit(label, '\n', absl::SkipEmpty()))
    if (!absl::StartsWith(line, "INCREMENTAL FROM ")) absl::StrAppend(&out, line, "\n");
  return AtomicWriteFile(path, out, {.mode = 0600});
}

}  // namespace mainstay::backup
