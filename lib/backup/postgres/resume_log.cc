#include "lib/backup/postgres/resume_log.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <fstream>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "lib/base/result.h"

namespace mainstay::backup {
namespace {

constexpr size_t kMaxResumePoint = 8192;

// What the log holds for `path` as it is now. A directory changes with each file that is added to it.
absl::StatusOr<std::string> ResumeRecord(const std::string& path) {
  struct stat st {};
  if (lstat(path.c_str(), &st) != 0) return ErrnoStatus(errno, "examining", path);
  std::string out = path + '\0';
  if (!S_ISDIR(st.st_mode))
    absl::StrAppend(&out, st.st_size, " ", st.st_mtim.tv_sec, ".", st.st_mtim.tv_nsec);
  return out + '\n';
}

}  // namespace

bool ResumeLog::FilesAreUnchanged(uint64_t length) const {
  std::ifstream in(folder_ + "/files", std::ios::binary);
  std::array<char, PATH_MAX> path{}, stamp{};
  uint64_t at = 0;
  while (at < length && in.getline(path.data(), path.size(), '\0') &&
         in.getline(stamp.data(), stamp.size())) {
    const std::string noted = std::string(path.data()) + '\0' + stamp.data() + '\n';
    if (ResumeRecord(path.data()).value_or("") != noted) return false;
    at += noted.size();
  }
  return at == length;
}

std::optional<ResumePoint> ResumeLog::Load() {
  const std::string text = ReadFile(folder_ + "/point", kMaxResumePoint).value_or("");
  absl::string_view numbers = text;
  if (!absl::ConsumePrefix(&numbers, backup_ + "\n")) return std::nullopt;
  std::istringstream in{std::string(numbers)};
  ResumePoint point;
  uint64_t length = 0;
  in >> point.stream >> point.parts >> point.part_bytes >> point.entry_bytes >> point.stored_bytes >> length;
  if (!in || length == 0 || point.entry_bytes < point.part_bytes || !FilesAreUnchanged(length))
    return std::nullopt;
  length_ = length;
  return point;
}

absl::Status ResumeLog::Open() {
  if (length_ == 0) MAINSTAY_RETURN_IF_ERROR(Remove());
  MAINSTAY_RETURN_IF_ERROR(MakeDirs(folder_, 0700));
  const std::string path = folder_ + "/files";
  files_.reset(open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!files_.valid() || ftruncate(files_.get(), static_cast<off_t>(length_)) != 0)
    return ErrnoStatus(errno, "opening", path);
  saved_at_ = BootClock().Now();
  return absl::OkStatus();
}

absl::Status ResumeLog::Add(const std::string& path) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string record, ResumeRecord(path));
  length_ += record.size();
  return WriteFd(files_.get(), record, folder_ + "/files");
}

absl::Status ResumeLog::Save(const ResumePoint& point) {
  if (fsync(files_.get()) != 0) return ErrnoStatus(errno, "syncing", folder_ + "/files");
  saved_at_ = BootClock().Now();
  return AtomicWriteFile(folder_ + "/point",
                         absl::StrCat(backup_, "\n", point.stream, " ", point.parts, " ", point.part_bytes,
                                      " ", point.entry_bytes, " ", point.stored_bytes, " ", length_, "\n"));
}

// Only its own files: a folder of that name may be somebody else's.
absl::Status ResumeLog::Remove() {
  files_.reset();
  length_ = 0;
  for (const std::string& path : {folder_ + "/point", folder_ + "/files"}) {
    if (unlink(path.c_str()) == 0) {
      MAINSTAY_RETURN_IF_ERROR(SyncDir(folder_));
    } else if (errno != ENOENT) {
      return ErrnoStatus(errno, "deleting", path);
    }
  }
  if (rmdir(folder_.c_str()) == 0 || errno == ENOENT || errno == ENOTEMPTY) return absl::OkStatus();
  return ErrnoStatus(errno, "deleting", folder_);
}

}  // namespace mainstay::backup
