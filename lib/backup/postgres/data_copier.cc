#include "lib/backup/postgres/data_copier.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <memory>

#include "absl/strings/str_cat.h"
#include "lib/backup/cache_restorer.h"
#include "lib/backup/postgres/data_files.h"
#include "lib/backup/postgres/linked_files.h"
#include "lib/backup/postgres/stray_files.h"
#include "lib/backup/postgres/tar_header.h"
#include "lib/backup/postgres/tar_reader.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/sql/traits.h"
#include "lib/engine/postgres/wal/crc32c.h"

namespace mainstay::backup {
namespace {

constexpr char kControlFile[] = "global/pg_control";
constexpr size_t kReadStep = 16 * kPageBytes;  // stays in the CPU's cache for both checksums
// A read can see a torn page, so it is repeated. The pauses double, to two seconds in total.
constexpr Duration kFirstReread = std::chrono::milliseconds(1);
constexpr Duration kLastReread = std::chrono::milliseconds(1024);

// Pads with zeros if the file was truncated meanwhile: WAL replay truncates the copy too.
absl::Status ReadPadded(int fd, uint64_t at, char* to, size_t size, const std::string& path) {
  size_t have = 0;
  while (have < size) {
    const ssize_t n = pread(fd, to + have, size - have, static_cast<off_t>(at + have));
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return ErrnoStatus(errno, "reading", path);
    if (n == 0) break;
    have += static_cast<size_t>(n);
  }
  std::fill(to + have, to + size, '\0');
  return absl::OkStatus();
}

// A file deleted during the backup is not needed: WAL replay would delete it anyway.
absl::Status OkIfDeleted(int error, const std::string& path) {
  return error == ENOENT ? absl::OkStatus() : ErrnoStatus(error, "reading", path);
}

}  // namespace

std::string DataCopier::PathOf(const std::string& name) const {
  return absl::StrCat(options_.dir, "/", name);
}

absl::Status DataCopier::BeginEntry(const std::string& name, const struct stat& file) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string header, MakeTarHeader(name, file));
  return tar_(header);
}

absl::Status DataCopier::EndFile(const std::string& name, const struct stat& file, uint32_t crc32c) {
  const size_t over = static_cast<uint64_t>(file.st_size) % kTarBlock;
  if (over != 0) MAINSTAY_RETURN_IF_ERROR(tar_(std::string(kTarBlock - over, '\0')));
  return manifest_->Add(name, file, crc32c);
}

absl::Status DataCopier::CheckPage(int fd, const std::string& path, uint32_t segment, uint64_t at,
                                   char* page) {
  const auto block = static_cast<uint32_t>(segment * options_.segment_pages + at / kPageBytes);
  for (Duration pause = kFirstReread; !IsPageRestorable(page, block, options_.start); pause *= 2) {
    if (pause > kLastReread) {
      return absl::DataLossError(absl::StrCat(
          "page ", at / kPageBytes, " of ", path,
          " is damaged: its checksum is wrong. Back up another member, and `mainstay reinit` this one"));
    }
    MAINSTAY_RETURN_IF_ERROR(options_.sleep(pause));
    MAINSTAY_RETURN_IF_ERROR(ReadPadded(fd, at, page, kPageBytes, path));
  }
  return absl::OkStatus();
}

absl::Status DataCopier::CopyFile(const std::string& name) {
  const std::optional<RelationFile> relation = ParseRelationFile(name);
  // Recovery empties an unlogged table, from its init fork.
  if (relation && !relation->init_fork && access(PathOf(relation->main_fork + "_init").c_str(), F_OK) == 0)
    return absl::OkStatus();
  const std::string path = PathOf(name);
  const UniqueFd fd(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK));
  struct stat file {};
  if (!fd.valid() || fstat(fd.get(), &file) != 0) return OkIfDeleted(errno, path);
  posix_fadvise(fd.get(), 0, 0, POSIX_FADV_SEQUENTIAL);
  MAINSTAY_RETURN_IF_ERROR(BeginEntry(name, file));
  const auto size = static_cast<uint64_t>(file.st_size);  // what is added later is in the WAL
  const bool checked = relation && options_.checksums &&
                       !IsBehindLastSegment(path, relation->segment, options_.segment_pages * kPageBytes);
  CacheRestorer cache(fd.get(), size);
  uint32_t crc32c = 0;
  for (uint64_t at = 0; at < size; at += kReadStep) {
    const auto step = static_cast<size_t>(std::min<uint64_t>(kReadStep, size - at));
    MAINSTAY_RETURN_IF_ERROR(ReadPadded(fd.get(), at, buffer_.data(), step, path));
    for (size_t page = 0; checked && page + kPageBytes <= step; page += kPageBytes)
      MAINSTAY_RETURN_IF_ERROR(CheckPage(fd.get(), path, relation->segment, at + page, &buffer_[page]));
    cache.ReadUpTo(at + step);
    const absl::string_view piece(buffer_.data(), step);
    crc32c = engine::postgres::Crc32c(crc32c, piece);
    MAINSTAY_RETURN_IF_ERROR(tar_(piece));
  }
  return EndFile(name, file, crc32c);
}

absl::Status DataCopier::CopyEntry(const std::string& name, std::vector<std::string>* directories) {
  const InBackup what = WhatIsBackedUp(name);
  if (what == InBackup::kNothing || name == kControlFile) return absl::OkStatus();
  if (what == InBackup::kEmptyDirectory) return BeginEntry(name, top_);  // also in place of a link
  const std::string path = PathOf(name);
  struct stat file {};
  if (lstat(path.c_str(), &file) != 0) return OkIfDeleted(errno, path);
  if (S_ISREG(file.st_mode)) return CopyFile(name);
  if (S_ISDIR(file.st_mode)) {
    directories->push_back(name);
    return BeginEntry(name, file);
  }
  // Other links are stored or named by linked_files.h.
  return S_ISLNK(file.st_mode) && HoldsData(name) ? LinkedDataError(path) : absl::OkStatus();
}

absl::Status DataCopier::CopyDirectory(const std::string& name, std::vector<std::string>* directories) {
  const std::string path = PathOf(name);
  const std::unique_ptr<DIR, int (*)(DIR*)> dir(opendir(path.c_str()), &closedir);
  if (dir == nullptr) return OkIfDeleted(errno, path);
  for (;;) {
    errno = 0;
    const dirent* const entry = readdir(dir.get());
    if (entry == nullptr) return errno == 0 ? absl::OkStatus() : OkIfDeleted(errno, path);
    const absl::string_view found = entry->d_name;
    if (found == "." || found == "..") continue;
    MAINSTAY_RETURN_IF_ERROR(CopyEntry(absl::StrCat(name, name.empty() ? "" : "/", found), directories));
  }
}

absl::Status DataCopier::ReadControlFile() {
  const std::string path = PathOf(kControlFile);
  for (Duration pause = kFirstReread; pause <= kLastReread; pause *= 2) {
    MAINSTAY_ASSIGN_OR_RETURN(control_, ReadFile(path, kReadStep));
    if (IsControlFileWhole(control_)) return absl::OkStatus();
    MAINSTAY_RETURN_IF_ERROR(options_.sleep(pause));
  }
  return absl::DataLossError(path + " is damaged: its checksum is wrong. Back up another member");
}

absl::Status DataCopier::Copy() {
  if (stat(options_.dir.c_str(), &top_) != 0) return ErrnoStatus(errno, "reading", options_.dir);
  buffer_.resize(kReadStep);
  std::vector<std::string> directories = {""};
  while (!directories.empty()) {
    const std::string name = std::move(directories.back());
    directories.pop_back();
    MAINSTAY_RETURN_IF_ERROR(CopyDirectory(name, &directories));
  }
  MAINSTAY_RETURN_IF_ERROR(BeginEntry("pg_wal/archive_status", top_));
  if (engine::postgres::HasIncrementalBackups(options_.major))
    MAINSTAY_RETURN_IF_ERROR(BeginEntry("pg_wal/summaries", top_));
  // Read pg_control last: on a standby it says how much WAL makes the copied files consistent.
  return ReadControlFile();
}

absl::Status DataCopier::AddText(const std::string& name, absl::string_view text) {
  struct stat file = top_;
  file.st_mode = S_IFREG | (top_.st_mode & 0640);
  file.st_size = static_cast<off_t>(text.size());
  MAINSTAY_RETURN_IF_ERROR(BeginEntry(name, file));
  MAINSTAY_RETURN_IF_ERROR(tar_(text));
  return EndFile(name, file, engine::postgres::Crc32c(0, text));
}

absl::Status DataCopier::Finish(absl::string_view label) {
  MAINSTAY_RETURN_IF_ERROR(AddText("backup_label", label));
  MAINSTAY_RETURN_IF_ERROR(AddText(kControlFile, control_));  // last: no server starts on half of the tar
  return tar_(std::string(2 * kTarBlock, '\0'));
}

}  // namespace mainstay::backup
