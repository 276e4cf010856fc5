#include "agent/backup/verbs/backup_user.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include <string>

#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/base/user.h"
#include "lib/net/url.h"

namespace mainstay::ctl {
namespace {

// As sudo takes it.
std::string NameOfUser(uid_t uid) {
  const std::string name = UserName(uid);
  return name.empty() ? absl::StrCat("'#", uid, "'") : name;
}

// `path`, or else the nearest folder above it that this user can look at.
struct NearestFolder {
  explicit NearestFolder(const std::string& wanted) : path(AbsolutePath(wanted)) {
    while (stat(path.c_str(), &about) != 0 && path != DirName(path)) path = DirName(path);
  }
  std::string path;
  struct stat about {};
};

absl::Status RequireOwner(const NearestFolder& folder) {
  if (folder.about.st_uid == geteuid()) return absl::OkStatus();
  const std::string owner = NameOfUser(folder.about.st_uid);
  return absl::FailedPreconditionError(
      absl::StrCat("this runs as the user ", NameOfUser(geteuid()), ", but ", folder.path, " belongs to ",
                   owner, "; nothing was done. Run it as the database's user",
                   folder.about.st_uid == 0 ? "" : absl::StrCat(": sudo -u ", owner, " mainstay ...")));
}

}  // namespace

absl::Status CheckUserOfData(const Archive& archive) {
  if (!archive.config || !archive.config->engine->has_backups) return absl::OkStatus();
  const std::string& dir = agent::DataDirOf(*archive.config);
  if (access(dir.c_str(), F_OK) != 0 && errno != EACCES) return absl::OkStatus();
  return RequireOwner(NearestFolder(dir));
}

absl::Status CheckUserOfDrill(const Archive& archive) {
  const absl::StatusOr<net::Url> url = net::ParseUrl(archive.options.url);
  if (!url.ok() || url->scheme != "file") return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(CheckUserOfData(archive));
  // The owner alone does not decide: NFS and SMB may show the files of all users as one's.
  const std::string folder = absl::StrCat(url->path, "/", archive.cluster);
  const bool denied = access(folder.c_str(), R_OK | W_OK | X_OK) != 0 && errno == EACCES;
  return denied || geteuid() == 0 ? RequireOwner(NearestFolder(folder)) : absl::OkStatus();
}

absl::Status CheckUserOfRestore(const BackupFlags& flags, const Archive& archive) {
  if (flags.to.empty() || flags.dry_run || geteuid() != 0) return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(CheckUserOfData(archive));
  return RequireOwner(NearestFolder(flags.to));
}

}  // namespace mainstay::ctl
