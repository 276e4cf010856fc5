#include "lib/store/directory_store.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <optional>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/random.h"
#include "lib/base/result.h"

namespace mainstay::store {
namespace {

struct CloseDir {
  void operator()(DIR* d) const { closedir(d); }
};

constexpr size_t kMaxNameBytes = 512;
constexpr size_t kNamesACheck = 1000;

// The entries of one directory, sorted like full object names (a folder's name ends with "/"). Hundreds of
// thousands take a few megabytes.
class Names {
 public:
  void Add(absl::string_view name) {
    begins_.push_back(text_.size());
    absl::StrAppend(&text_, name, absl::string_view("", 1));
  }
  void Sort() {
    std::sort(begins_.begin(), begins_.end(),
              [this](size_t a, size_t b) { return strcmp(text_.c_str() + a, text_.c_str() + b) < 0; });
  }
  size_t size() const { return begins_.size(); }
  const char* operator[](size_t i) const { return text_.c_str() + begins_[i]; }

 private:
  std::string text_;
  std::vector<size_t> begins_;
};

// nullopt: neither a file nor a directory.
std::optional<bool> IsFolder(int dir_fd, const dirent& entry) {
  if (entry.d_type == DT_DIR) return true;
  if (entry.d_type == DT_REG) return false;
  struct stat st {};
  if (entry.d_type != DT_UNKNOWN || fstatat(dir_fd, entry.d_name, &st, AT_SYMLINK_NOFOLLOW) != 0 ||
      !(S_ISDIR(st.st_mode) || S_ISREG(st.st_mode)))
    return std::nullopt;
  return S_ISDIR(st.st_mode);
}

class DirectoryStore : public ObjectStore {
 public:
  explicit DirectoryStore(std::string dir) : dir_(std::move(dir)) {}

  absl::Status PutNew(const std::string& name, const Content& content, MonoTime deadline) override;
  absl::Status Get(const std::string& name, const Range& range, const Sink& sink, MonoTime deadline) override;
  absl::StatusOr<std::vector<ObjectInfo>> List(const ListQuery& query, MonoTime deadline) override;
  absl::Status ListEach(ListQuery query, const Each& each, MonoTime deadline) override;
  absl::Status Delete(const std::string& name, MonoTime deadline) override;
  absl::StatusOr<bool> RefusesOverwrites(MonoTime deadline) override;
  bool MayBeUnmounted() const override { return true; }
  void Interrupt() override { interrupted_ = true; }
  std::string Describe() const override { return absl::StrCat("file://", dir_); }

 private:
  using Visit = std::function<bool(const ObjectInfo&)>;  // false: stop

  absl::Status Check(const std::string& name, MonoTime deadline) const;
  std::string PathOf(const std::string& name) const { return absl::StrCat(dir_, "/", name); }
  absl::Status MakeParents(const std::string& name) const;
  absl::StatusOr<UniqueFd> OpenTemp(std::string* path);
  absl::Status Fill(int fd, const std::string& path, const Content& content, MonoTime deadline) const;
  absl::Status Place(const std::string& temp, const std::string& name) const;
  absl::Status SameAs(const std::string& name, const Content& content, MonoTime deadline) const;
  absl::StatusOr<bool> Walk(const std::string& part, const ListQuery& query, MonoTime deadline,
                            const Visit& visit) const;

  const std::string dir_;
  std::atomic<bool> interrupted_{false};
  bool cleaned_ = false;
};

absl::Status DirectoryStore::Check(const std::string& name, MonoTime deadline) const {
  if (!name.empty() && !IsObjectName(name))
    return absl::InvalidArgumentError(absl::StrCat("\"", name, "\" is not a valid object name"));
  if (interrupted_) return absl::CancelledError("interrupted");
  if (BootClock().Now() >= deadline)
    return absl::DeadlineExceededError(absl::StrCat(Describe(), ": the deadline has passed"));
  struct stat st {};
  if (stat(dir_.c_str(), &st) == 0 && S_ISDIR(st.st_mode)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the directory ", dir_, " of the storage is not there; mount it, or make it"));
}

absl::Status DirectoryStore::MakeParents(const std::string& name) const {
  for (size_t slash = name.find('/'); slash != std::string::npos; slash = name.find('/', slash + 1)) {
    const std::string path = PathOf(name.substr(0, slash));
    if (mkdir(path.c_str(), 0700) == 0) {
      MAINSTAY_RETURN_IF_ERROR(SyncDir(DirName(path)));
    } else if (errno != EEXIST) {
      return ErrnoStatus(errno, "making directory", path);
    }
  }
  return absl::OkStatus();
}

// A living writer holds a lock on its temporary file, so one that can be locked is a dead one's.
absl::StatusOr<UniqueFd> DirectoryStore::OpenTemp(std::string* path) {
  const std::string folder = PathOf(".tmp");
  if (mkdir(folder.c_str(), 0700) != 0 && errno != EEXIST)
    return ErrnoStatus(errno, "making directory", folder);
  if (!cleaned_) {
    const std::unique_ptr<DIR, CloseDir> d(opendir(folder.c_str()));
    while (const dirent* entry = d == nullptr ? nullptr : readdir(d.get())) {
      if (entry->d_name[0] == '.') continue;
      const UniqueFd old(
          openat(dirfd(d.get()), entry->d_name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK));
      if (old.valid() && flock(old.get(), LOCK_EX | LOCK_NB) == 0) unlinkat(dirfd(d.get()), entry->d_name, 0);
    }
    cleaned_ = true;
  }
  for (int attempt = 0; attempt < 100; ++attempt) {
    *path = absl::StrCat(folder, "/", RandomHex(16));
    UniqueFd fd(open(path->c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600));
    if (!fd.valid()) return ErrnoStatus(errno, "creating", *path);
    // Another writer's cleanup may have unlinked the file before it was locked.
    struct stat st {};
    if (flock(fd.get(), LOCK_EX | LOCK_NB) == 0 && fstat(fd.get(), &st) == 0 && st.st_nlink > 0) return fd;
  }
  return absl::AbortedError(
      absl::StrCat("creating a file in ", folder, ": another process keeps deleting it; stop that process"));
}

absl::Status DirectoryStore::Fill(int fd, const std::string& path, const Content& content,
                                  MonoTime deadline) const {
  std::string piece;
  for (uint64_t at = 0; at < content.size(); at += piece.size()) {
    MAINSTAY_RETURN_IF_ERROR(Check("", deadline));
    MAINSTAY_RETURN_IF_ERROR(content.Read(at, kCopyStep, &piece));
    MAINSTAY_RETURN_IF_ERROR(WriteFd(fd, piece, path));
  }
  if (fsync(fd) != 0) return ErrnoStatus(errno, "syncing", path);
  return absl::OkStatus();
}

// AlreadyExists: the name is taken.
absl::Status DirectoryStore::Place(const std::string& temp, const std::string& name) const {
  const std::string path = PathOf(name);
  int error = renameat2(AT_FDCWD, temp.c_str(), AT_FDCWD, path.c_str(), RENAME_NOREPLACE) == 0 ? 0 : errno;
  if (error == EINVAL || error == ENOSYS) {  // no RENAME_NOREPLACE, as on NFS
    error = link(temp.c_str(), path.c_str()) == 0 ? 0 : errno;
    if (error == 0) unlink(temp.c_str());
  }
  if (error == EEXIST) return absl::AlreadyExistsError(name);
  if (error != 0) return ErrnoStatus(error, "naming", path);
  return SyncDir(DirName(path));
}

absl::Status DirectoryStore::SameAs(const std::string& name, const Content& content,
                                    MonoTime deadline) const {
  const std::string path = PathOf(name);
  const absl::Status other = absl::AlreadyExistsError(
      absl::StrCat(name, " in ", Describe(), " is there with other content; it is left as it is"));
  const UniqueFd fd(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK));
  if (!fd.valid()) return ErrnoStatus(errno, "opening", path);
  struct stat st {};
  if (fstat(fd.get(), &st) != 0) return ErrnoStatus(errno, "checking", path);
  if (!S_ISREG(st.st_mode) || static_cast<uint64_t>(st.st_size) != content.size()) return other;
  const Content there = Content::OfFile(fd.get(), content.size());
  std::string mine, theirs;
  for (uint64_t at = 0; at < content.size(); at += mine.size()) {
    MAINSTAY_RETURN_IF_ERROR(Check("", deadline));
    MAINSTAY_RETURN_IF_ERROR(content.Read(at, kCopyStep, &mine));
    MAINSTAY_RETURN_IF_ERROR(there.Read(at, kCopyStep, &theirs));
    if (mine != theirs) return other;
  }
  return SyncDir(DirName(path));  // its writer may have been killed before syncing
}

absl::Status DirectoryStore::PutNew(const std::string& name, const Content& content, MonoTime deadline) {
  if (name.empty()) return absl::InvalidArgumentError("an object needs a name");
  MAINSTAY_RETURN_IF_ERROR(Check(name, deadline));
  struct stat st {};
  if (lstat(PathOf(name).c_str(), &st) == 0) return SameAs(name, content, deadline);
  std::string temp;
  MAINSTAY_ASSIGN_OR_RETURN(const UniqueFd fd, OpenTemp(&temp));
  absl::Status status = Fill(fd.get(), temp, content, deadline);
  // Retry if a concurrent Delete removed the empty parent directory.
  for (int attempt = 0; status.ok() && attempt < 10; ++attempt) {
    status = MakeParents(name);
    if (!status.ok()) break;
    status = Place(temp, name);
    if (!absl::IsNotFound(status)) break;
    if (attempt < 9) status = absl::OkStatus();
  }
  if (status.ok()) return status;
  unlink(temp.c_str());
  return absl::IsAlreadyExists(status) ? SameAs(name, content, deadline) : status;
}

absl::Status DirectoryStore::Get(const std::string& name, const Range& range, const Sink& sink,
                                 MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(Check(name, deadline));
  const std::string path = PathOf(name);
  const UniqueFd fd(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK));
  struct stat st {};
  if (!fd.valid() && errno != ENOENT && errno != ENOTDIR) return ErrnoStatus(errno, "opening", path);
  if (!fd.valid() || fstat(fd.get(), &st) != 0 || !S_ISREG(st.st_mode))
    return absl::NotFoundError(absl::StrCat(name, " is not in ", Describe()));
  const auto size = static_cast<uint64_t>(st.st_size);
  const uint64_t begin = std::min(range.offset, size);
  const uint64_t end = begin + std::min(range.length, size - begin);
  const Content content = Content::OfFile(fd.get(), end);
  std::string piece;
  for (uint64_t at = begin; at < end; at += piece.size()) {
    MAINSTAY_RETURN_IF_ERROR(Check("", deadline));
    MAINSTAY_RETURN_IF_ERROR(content.Read(at, kCopyStep, &piece));
    MAINSTAY_RETURN_IF_ERROR(sink(piece));
  }
  return absl::OkStatus();
}

// `part`: "" or "wal/". False: `visit` has enough.
absl::StatusOr<bool> DirectoryStore::Walk(const std::string& part, const ListQuery& query, MonoTime deadline,
                                          const Visit& visit) const {
  MAINSTAY_RETURN_IF_ERROR(Check("", deadline));
  const std::unique_ptr<DIR, CloseDir> d(opendir(PathOf(part).c_str()));
  if (d == nullptr && errno != ENOENT) return ErrnoStatus(errno, "listing", PathOf(part));
  if (d == nullptr) return true;
  Names names;
  while (const dirent* entry = readdir(d.get())) {
    if (part.size() + strlen(entry->d_name) > kMaxNameBytes || !IsObjectName(entry->d_name)) continue;
    const std::optional<bool> folder = IsFolder(dirfd(d.get()), *entry);
    if (!folder) continue;
    const std::string name = absl::StrCat(part, entry->d_name, *folder ? "/" : "");
    const bool concerned =
        absl::StartsWith(name, query.prefix) || (*folder && absl::StartsWith(query.prefix, name));
    if (concerned && (name > query.after || (*folder && absl::StartsWith(query.after, name))))
      names.Add(absl::string_view(name).substr(part.size()));
  }
  names.Sort();
  for (size_t i = 0; i < names.size(); ++i) {
    if (i % kNamesACheck == 0) MAINSTAY_RETURN_IF_ERROR(Check("", deadline));
    const std::string name = absl::StrCat(part, names[i]);
    bool more = true;
    struct stat st {};
    if (name.back() == '/') {
      MAINSTAY_ASSIGN_OR_RETURN(more, Walk(name, query, deadline, visit));
    } else if (fstatat(dirfd(d.get()), name.c_str() + part.size(), &st, AT_SYMLINK_NOFOLLOW) == 0) {
      const int64_t written_ms = int64_t{st.st_mtim.tv_sec} * 1000 + st.st_mtim.tv_nsec / 1'000'000;
      more = visit({name, static_cast<uint64_t>(st.st_size), written_ms});
    }
    if (!more) return false;
  }
  return true;
}

absl::StatusOr<std::vector<ObjectInfo>> DirectoryStore::List(const ListQuery& query, MonoTime deadline) {
  std::vector<ObjectInfo> out;
  if (query.limit == 0) return out;
  const Visit visit = [&](const ObjectInfo& object) {
    out.push_back(object);
    return out.size() < query.limit;
  };
  MAINSTAY_RETURN_IF_ERROR(Walk("", query, deadline, visit).status());
  return out;
}

absl::Status DirectoryStore::ListEach(ListQuery query, const Each& each, MonoTime deadline) {
  const Visit visit = [&each](const ObjectInfo& object) {
    each(object);
    return true;
  };
  return Walk("", query, deadline, visit).status();
}

absl::Status DirectoryStore::Delete(const std::string& name, MonoTime deadline) {
  if (name.empty()) return absl::InvalidArgumentError("an object needs a name");
  MAINSTAY_RETURN_IF_ERROR(Check(name, deadline));
  const std::string path = PathOf(name);
  if (unlink(path.c_str()) != 0 && errno != ENOENT && errno != ENOTDIR)
    return ErrnoStatus(errno, "deleting", path);
  // Directories that became empty go, too, as in a storage that has none.
  for (std::string part = name; part.find('/') != std::string::npos;) {
    part = part.substr(0, part.rfind('/'));
    if (rmdir(PathOf(part).c_str()) != 0) break;
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> DirectoryStore::RefusesOverwrites(MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(Check("", deadline));
  return true;
}

}  // namespace

std::unique_ptr<ObjectStore> MakeDirectoryStore(const std::string& dir) {
  return std::make_unique<DirectoryStore>(dir);
}

}  // namespace mainstay::store
