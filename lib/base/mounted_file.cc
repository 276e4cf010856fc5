#include "lib/base/mounted_file.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>

#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/plain_text.h"

namespace mainstay {

namespace {

// O_NONBLOCK: a FIFO without a writer must not hang us.
UniqueFd Open(const std::string& path) {
  return UniqueFd(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
}

}  // namespace

absl::StatusOr<std::string> ReadMountedFile(const std::string& path, size_t max_bytes) {
  const UniqueFd fd = Open(path);
  if (!fd.valid()) return ErrnoStatus(errno, "opening", path);
  return ReadFd(fd.get(), path, max_bytes);
}

absl::StatusOr<std::string> ReadTextFile(const std::string& path, size_t max_bytes) {
  const absl::StatusOr<std::string> bytes = ReadMountedFile(path, max_bytes);
  if (!bytes.ok()) return bytes.status();
  absl::StatusOr<std::string> text = PlainText(*bytes);
  if (text.ok()) return text;
  return absl::InvalidArgumentError(absl::StrCat(path, ": ", text.status().message()));
}

namespace {

absl::StatusOr<std::string> ReadSecret(const std::string& path, size_t max_bytes, bool group_of_root) {
  const UniqueFd fd = Open(path);
  if (!fd.valid()) return ErrnoStatus(errno, "opening the password file", path);
  struct stat st {};
  if (fstat(fd.get(), &st) != 0) return ErrnoStatus(errno, "reading the attributes of", path);
  const mode_t others = group_of_root && st.st_uid == 0 ? 037 : 077;
  if ((st.st_mode & others) != 0)
    return absl::FailedPreconditionError(
        absl::StrCat("the password file ", path, " can be read by others; make its mode ",
                     group_of_root ? "0600, or 0440 where it is root's (a Secret's defaultMode)" : "0600"));
  return ReadFd(fd.get(), path, max_bytes);
}

}  // namespace

absl::StatusOr<std::string> ReadPasswordFile(const std::string& path, size_t max_bytes) {
  return ReadSecret(path, max_bytes, false);
}

absl::StatusOr<std::string> ReadSecretFile(const std::string& path, size_t max_bytes) {
  return ReadSecret(path, max_bytes, true);
}

}  // namespace mainstay
