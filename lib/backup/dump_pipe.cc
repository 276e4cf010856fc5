#include "lib/backup/dump_pipe.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <memory>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/random.h"

namespace mainstay::backup {
namespace {

constexpr int kPipeBytes = 1 << 20;  // fewer context switches between the two processes

// Removes pipes left by killed processes. A live reader holds a lock on its pipe.
void RemoveLeftOver(const std::string& prefix) {
  const std::string dir = DirName(prefix);
  const std::unique_ptr<DIR, int (*)(DIR*)> d(opendir(dir.c_str()), &closedir);
  if (d == nullptr) return;
  while (const dirent* entry = readdir(d.get())) {
    const std::string path = absl::StrCat(dir, "/", entry->d_name);
    struct stat st {};
    if (!absl::StartsWith(path, prefix) || lstat(path.c_str(), &st) != 0 || !S_ISFIFO(st.st_mode)) continue;
    const UniqueFd fd(open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC | O_NOFOLLOW));
    if (fd.valid() && flock(fd.get(), LOCK_EX | LOCK_NB) == 0) unlink(path.c_str());
  }
}

}  // namespace

absl::StatusOr<DumpPipe> DumpPipe::Make(const std::string& data_dir) {
  const std::string prefix = data_dir + ".dump-";
  RemoveLeftOver(prefix);
  std::string path = prefix + RandomHex(4);
  if (mkfifo(path.c_str(), 0600) != 0) return ErrnoStatus(errno, "making the pipe", path);
  UniqueFd fd(open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC | O_NOFOLLOW));
  if (!fd.valid() || flock(fd.get(), LOCK_EX | LOCK_NB) != 0)
    return ErrnoStatus(errno, "opening the pipe", path);
  fcntl(fd.get(), F_SETPIPE_SZ, kPipeBytes);  // best effort
  return DumpPipe(std::move(path), std::move(fd));
}

DumpPipe::~DumpPipe() {
  if (fd_.valid()) unlink(path_.c_str());
}

absl::StatusOr<size_t> DumpPipe::Read(char* buffer, size_t size, Duration patience) {
  pollfd p{fd_.get(), POLLIN, 0};
  const MonoTime until = BootClock().Now() + patience;
  for (;;) {
    const ssize_t n = read(fd_.get(), buffer, size);
    if (n >= 0) return static_cast<size_t>(n);
    if (errno == EINTR) continue;
    if (errno != EAGAIN) return ErrnoStatus(errno, "reading", path_);
    if (BootClock().Now() >= until) return absl::DeadlineExceededError("nothing to read");
    poll(&p, 1, PollMillis(until));
  }
}

}  // namespace mainstay::backup
