#include "lib/backup/postgres/stray_files.h"

#include <sys/stat.h>

#include <filesystem>
#include <optional>
#include <system_error>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/backup/postgres/data_files.h"
#include "lib/base/file.h"
#include "lib/base/result.h"

namespace mainstay::backup {
namespace {

// `name`: what the file at `path` would be called in the default tablespace.
bool IsStray(const std::filesystem::path& path, const std::string& name, uint64_t segment_bytes) {
  for (const char* own : {"pg_control", "pg_filenode.map", "PG_VERSION"})
    if (path.filename() == own) return false;
  const std::optional<RelationFile> relation = ParseRelationFile(name);
  return !relation || IsBehindLastSegment(path.string(), relation->segment, segment_bytes);
}

absl::Status RemoveStraysBelow(const std::string& folder, const std::string& called, uint64_t segment_bytes) {
  std::vector<std::string> strays;
  std::error_code error, unknown;
  for (std::filesystem::recursive_directory_iterator it(folder, error), end; !error && it != end;
       it.increment(error)) {
    const std::string path = it->path().string();
    if (!it->is_directory(unknown) && IsStray(it->path(), called + path.substr(folder.size()), segment_bytes))
      strays.push_back(path);
  }
  if (error) return ErrnoStatus(error.value(), "listing", folder);
  for (const std::string& path : strays)
    if (!std::filesystem::remove(path, error) && error) return ErrnoStatus(error.value(), "deleting", path);
  return absl::OkStatus();
}

}  // namespace

bool IsBehindLastSegment(const std::string& path, uint32_t segment, uint64_t segment_bytes) {
  if (segment == 0) return false;
  const std::string first = path.substr(0, path.rfind('.'));
  struct stat file {};
  if (stat(first.c_str(), &file) != 0) return false;
  if (segment > 1 && stat(absl::StrCat(first, ".", segment - 1).c_str(), &file) != 0) return true;
  return static_cast<uint64_t>(file.st_size) < segment_bytes;
}

absl::Status RemoveStrayFiles(const std::string& data_dir, int major, uint64_t segment_bytes) {
  for (const char* folder : {"base", "global"})
    MAINSTAY_RETURN_IF_ERROR(RemoveStraysBelow(absl::StrCat(data_dir, "/", folder), folder, segment_bytes));
  const std::string tablespaces = data_dir + "/pg_tblspc";
  std::error_code error;
  for (std::filesystem::directory_iterator space(tablespaces, error), end; !error && space != end;
       space.increment(error)) {
    for (std::filesystem::directory_iterator it(space->path(), error); !error && it != end;
         it.increment(error))
      if (absl::StartsWith(it->path().filename().string(), absl::StrCat("PG_", major, "_")))
        MAINSTAY_RETURN_IF_ERROR(RemoveStraysBelow(it->path().string(), "base", segment_bytes));
    if (error) break;
  }
  return error ? ErrnoStatus(error.value(), "listing", tablespaces) : absl::OkStatus();
}

}  // namespace mainstay::backup
