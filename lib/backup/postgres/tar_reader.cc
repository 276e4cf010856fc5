#include "lib/backup/postgres/tar_reader.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "lib/base/result.h"

namespace mainstay::backup {
namespace {

constexpr uint64_t kWriteBack = 8 << 20;
constexpr uint64_t kSmallFile = 256 << 10;  // such files go to the disk faster all at once

// Up to the first zero byte.
std::string Field(absl::string_view block, size_t at, size_t size) {
  const absl::string_view field = block.substr(at, size);
  return std::string(field.substr(0, field.find('\0')));
}

// Octal digits, or, for more than 8 GB, a number of 8 bytes behind a byte of 0x80.
absl::StatusOr<uint64_t> Number(absl::string_view field) {
  uint64_t out = 0;
  if ((static_cast<unsigned char>(field[0]) & 0x80) != 0) {
    for (const char c : field.substr(field.size() - 8)) out = out << 8 | static_cast<unsigned char>(c);
    return out;
  }
  for (const char c : field) {
    if (c == ' ' || c == '\0') {
      if (out > 0) break;
      continue;
    }
    if (c < '0' || c > '7') return absl::DataLossError("a tar header has a damaged number");
    out = out * 8 + static_cast<uint64_t>(c - '0');
  }
  return out;
}

bool ChecksumFits(absl::string_view block) {
  const absl::StatusOr<uint64_t> written = Number(block.substr(148, 8));
  uint64_t sum = 0;
  for (size_t i = 0; i < block.size(); ++i)
    sum += i >= 148 && i < 156 ? ' ' : static_cast<unsigned char>(block[i]);
  return written.ok() && *written == sum;
}

// Refuses a path through a symbolic link, which could redirect the write out of `dir`.
absl::Status CheckNoSymlinkInPath(const std::string& dir, const std::string& name) {
  for (size_t slash = name.find('/'); slash != std::string::npos; slash = name.find('/', slash + 1)) {
    struct stat st {};
    const std::string parent = absl::StrCat(dir, "/", name.substr(0, slash));
    if (lstat(parent.c_str(), &st) == 0 && S_ISLNK(st.st_mode))
      return absl::DataLossError(absl::StrCat(name, " in a tar lies behind a symbolic link"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<TarEntry> ParseTarHeader(absl::string_view block) {
  TarEntry out;
  if (block.size() != kTarBlock) return absl::DataLossError("a tar header is truncated");
  if (std::all_of(block.begin(), block.end(), [](char c) { return c == '\0'; })) return out;
  if (!ChecksumFits(block)) return absl::DataLossError("a tar header is damaged, or this is not a tar");
  const std::string prefix = Field(block, 345, 155);
  const std::string name = absl::StrCat(prefix, prefix.empty() ? "" : "/", Field(block, 0, 100));
  for (const absl::string_view part : absl::StrSplit(name, '/', absl::SkipEmpty())) {
    if (part == ".") continue;
    if (part == "..") return absl::DataLossError("a path in a tar points outside its directory");
    absl::StrAppend(&out.name, out.name.empty() ? "" : "/", part);
  }
  if (name[0] == '/') return absl::DataLossError("a path in a tar points outside its directory");
  out.target = Field(block, 157, 100);
  const char type = block[156];
  if (type == '5') {
    out.kind = TarEntry::Kind::kDirectory;
  } else if (type == '2') {
    out.kind = TarEntry::Kind::kLink;
  } else if (type == '0' || type == '\0') {
    out.kind = TarEntry::Kind::kFile;
    MAINSTAY_ASSIGN_OR_RETURN(out.size, Number(block.substr(124, 12)));
    if (out.size > (uint64_t{1} << 50)) return absl::DataLossError("a file in a tar is too large");
  } else {
    return absl::DataLossError("a tar has an entry of an unknown kind");
  }
  if (out.name.empty() && out.kind != TarEntry::Kind::kDirectory)
    return absl::DataLossError("a file in a tar has no name");
  return out;
}

absl::Status TarReader::Open(const TarEntry& entry) {
  path_ = entry.name.empty() ? dir_ : absl::StrCat(dir_, "/", entry.name);
  MAINSTAY_RETURN_IF_ERROR(CheckNoSymlinkInPath(dir_, entry.name));
  if (entry.kind == TarEntry::Kind::kDirectory) {
    MAINSTAY_RETURN_IF_ERROR(MakeDirs(path_, 0700));
    return CloseEntry();
  }
  MAINSTAY_RETURN_IF_ERROR(MakeDirs(DirName(path_), 0700));
  if (replace_ && unlink(path_.c_str()) != 0 && errno != ENOENT) return ErrnoStatus(errno, "deleting", path_);
  if (entry.kind == TarEntry::Kind::kLink) {
    if (symlink(entry.target.c_str(), path_.c_str()) != 0) return ErrnoStatus(errno, "making link", path_);
    return CloseEntry();
  }
  left_ = entry.size;
  dirty_ = 0;
  padding_ = (kTarBlock - entry.size % kTarBlock) % kTarBlock;
  next_ += left_ + padding_;
  const std::optional<std::string> changed =
      former_.dir.empty() ? std::nullopt : NameOfIncrement(entry.name, former_.tablespace);
  MAINSTAY_RETURN_IF_ERROR(changed ? OpenIncrement(*changed, entry.size) : OpenFile(entry));
  return left_ == 0 ? CloseEntry() : absl::OkStatus();
}

absl::Status TarReader::OpenFile(const TarEntry& entry) {
  file_.reset(open(path_.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!file_.valid()) return ErrnoStatus(errno, "creating", path_);
  // The increment has the whole file, so free the previous copy's disk space now.
  if (former_.dir.empty() || !CheckNoSymlinkInPath(former_.dir, entry.name).ok()) return absl::OkStatus();
  const std::string before = absl::StrCat(former_.dir, "/", entry.name);
  if (unlink(before.c_str()) != 0 && errno != ENOENT && errno != ENOTDIR && errno != EISDIR)
    return ErrnoStatus(errno, "deleting", before);
  return absl::OkStatus();
}

absl::Status TarReader::OpenIncrement(const std::string& name, uint64_t size) {
  path_ = absl::StrCat(dir_, "/", name);
  MAINSTAY_RETURN_IF_ERROR(CheckNoSymlinkInPath(former_.dir, name));
  const std::string before = absl::StrCat(former_.dir, "/", name);
  struct stat st {};
  if (lstat(path_.c_str(), &st) == 0)
    return absl::DataLossError(absl::StrCat(name, " appears twice in an incremental backup"));
  if (rename(before.c_str(), path_.c_str()) != 0) {
    if (errno != ENOENT) return ErrnoStatus(errno, "moving", before);
    return absl::DataLossError(absl::StrCat("an incremental backup has changes to ", name,
                                            ", but the previous backup lacks that file"));
  }
  file_.reset(open(path_.c_str(), O_WRONLY | O_CLOEXEC | O_NOFOLLOW));
  if (!file_.valid()) return ErrnoStatus(errno, "opening", path_);
  if (fstat(file_.get(), &st) != 0 || !S_ISREG(st.st_mode))
    return absl::DataLossError(absl::StrCat(name, " is not a regular file in the previous backup"));
  changes_.emplace(file_.get(), path_, former_.block_bytes, size, former_.file_blocks);
  return absl::OkStatus();
}

absl::Status TarReader::CloseEntry() {
  const absl::Status complete = changes_ ? changes_->Finish() : absl::OkStatus();
  changes_.reset();
  file_.reset();
  return complete.ok() && on_entry_ ? on_entry_(path_, next_) : complete;
}

absl::Status TarReader::Write(absl::string_view piece) {
  while (!piece.empty()) {
    if (left_ > 0) {
      const absl::string_view mine =
          piece.substr(0, static_cast<size_t>(std::min<uint64_t>(left_, piece.size())));
      MAINSTAY_RETURN_IF_ERROR(changes_ ? changes_->Write(mine) : WriteFd(file_.get(), mine, path_));
      left_ -= mine.size();
      dirty_ += mine.size();
      // This starts the writeback, and frees what is on the disk already. A restore thus reuses a few pages,
      // which is faster than fresh ones, and neither evicts the cache of a server beside it nor stalls that
      // with one large flush.
      if (dirty_ >= (left_ == 0 ? kSmallFile : kWriteBack)) {
        posix_fadvise(file_.get(), 0, 0, POSIX_FADV_DONTNEED);
        dirty_ = 0;
      }
      piece.remove_prefix(mine.size());
      if (left_ == 0) MAINSTAY_RETURN_IF_ERROR(CloseEntry());
    } else if (padding_ > 0) {
      const size_t skip = static_cast<size_t>(std::min<uint64_t>(padding_, piece.size()));
      padding_ -= skip;
      piece.remove_prefix(skip);
    } else {
      const absl::string_view mine = piece.substr(0, kTarBlock - block_.size());
      block_.append(mine.data(), mine.size());
      piece.remove_prefix(mine.size());
      if (block_.size() < kTarBlock) continue;
      MAINSTAY_ASSIGN_OR_RETURN(const TarEntry entry, ParseTarHeader(block_));
      block_.clear();
      next_ += kTarBlock;
      ended_ = entry.kind == TarEntry::Kind::kEnd;
      if (!ended_) MAINSTAY_RETURN_IF_ERROR(Open(entry));
    }
  }
  return absl::OkStatus();
}

absl::Status TarReader::Finish() {
  if (left_ == 0 && padding_ == 0 && block_.empty() && ended_) return absl::OkStatus();
  return absl::DataLossError("a tar is truncated");
}

}  // namespace mainstay::backup
