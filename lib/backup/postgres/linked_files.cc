#include "lib/backup/postgres/linked_files.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <set>
#include <system_error>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "lib/backup/postgres/data_files.h"
#include "lib/backup/postgres/tar_header.h"
#include "lib/backup/postgres/tar_reader.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"

namespace mainstay::backup {
namespace {

constexpr uint64_t kMaxLinkedFile = 1 << 20;
constexpr uint64_t kMaxLinkedFiles = 4 << 20;

class LinkCollector {
 public:
  LinkCollector(ServerFiles* server, ServerFiles::Layout layout)
      : server_(server), layout_(std::move(layout)) {}

  absl::StatusOr<LinkedFiles> Run() && {
    for (const std::string& path : layout_.configuration)
      if (!absl::StartsWith(path, PathOf("")))
        LeaveOut(path, "the server has settings from this file, which is outside of the data directory");
    std::vector<std::string> folders = {""};
    while (!folders.empty()) {
      const std::string folder = std::move(folders.back());
      folders.pop_back();
      MAINSTAY_RETURN_IF_ERROR(Search(folder, &folders));
    }
    std::sort(out_.left_out.begin(), out_.left_out.end());
    return std::move(out_);
  }

 private:
  std::string PathOf(const std::string& name) const { return absl::StrCat(layout_.dir, "/", name); }
  void LeaveOut(const std::string& what, absl::string_view why) {
    out_.left_out.push_back(absl::StrCat(what, ": ", why));
  }

  // `folder` is "" or ends with a slash.
  absl::Status Search(const std::string& folder, std::vector<std::string>* folders) {
    const bool tablespaces = folder == "pg_tblspc/";
    // The folder of a tablespace may also have the files of other versions.
    const bool versions =
        absl::StartsWith(folder, "pg_tblspc/") && std::count(folder.begin(), folder.end(), '/') == 2;
    const std::string version = absl::StrCat(folder, "PG_", layout_.major, "_");
    std::error_code error, gone;
    for (std::filesystem::directory_iterator it(PathOf(folder), error), end; !error && it != end;
         it.increment(error)) {
      const std::string name = folder + it->path().filename().string();
      if (name != "pg_tblspc" && WhatIsBackedUp(name) != InBackup::kAll) continue;
      if (versions && !absl::StartsWith(name, version)) continue;
      if (tablespaces || name == "pg_tblspc" || !it->is_symlink(gone)) {
        if (it->is_directory(gone)) folders->push_back(name + "/");
      } else if (HoldsData(name) || absl::StartsWith(name, "pg_tblspc/")) {
        return LinkedDataError(PathOf(name));
      } else {
        MAINSTAY_RETURN_IF_ERROR(NameIfUnread(name, Follow(name)));
      }
    }
    const bool dropped = error == std::errc::no_such_file_or_directory && !folder.empty();
    if (error && !dropped)
      LeaveOut("any links in " + PathOf(folder), "it cannot be listed: " + error.message());
    return absl::OkStatus();
  }

  absl::Status NameIfUnread(const std::string& name, const absl::Status& status) {
    if (!absl::IsNotFound(status)) return status;
    LeaveOut(name, absl::StrCat("it is behind a symbolic link, and ", status.message()));
    return absl::OkStatus();
  }

  absl::Status Follow(const std::string& name) {
    MAINSTAY_ASSIGN_OR_RETURN(const ServerFiles::Target target, server_->Stat(name));
    MAINSTAY_RETURN_IF_ERROR(Add(name, target));
    out_.links.push_back(PathOf(name));
    if (!target.folder) return absl::OkStatus();
    MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> entries, server_->List(name));
    std::set<std::string> wanted;
    for (absl::string_view path : layout_.configuration)
      if (absl::StartsWith(path, PathOf(name + "/"))) wanted.emplace(absl::StripPrefix(path, PathOf("")));
    bool more = false;
    for (const std::string& entry : entries) {
      const std::string file = absl::StrCat(name, "/", entry);
      if (absl::EndsWith(entry, ".conf")) wanted.insert(file);
      more = more || wanted.count(file) == 0;
    }
    if (more)
      LeaveOut(name + "/", "it is a symbolic link to a folder, of which only configuration files are stored");
    for (const std::string& file : wanted) {
      const absl::StatusOr<ServerFiles::Target> inner = server_->Stat(file);
      MAINSTAY_RETURN_IF_ERROR(NameIfUnread(file, inner.ok() ? Add(file, *inner) : inner.status()));
    }
    return absl::OkStatus();
  }

  absl::Status Add(const std::string& name, const ServerFiles::Target& target) {
    std::string content;
    if (!target.folder && (target.bytes > kMaxLinkedFile || out_.tar.size() + target.bytes > kMaxLinkedFiles))
      return absl::NotFoundError("too large: such files are stored up to 1 MB each and 4 MB in all");
    if (!target.folder && target.bytes > 0) {  // a pipe has no size, and the server would wait for its writer
      MAINSTAY_ASSIGN_OR_RETURN(content, server_->Read(name, kMaxLinkedFile));
    }
    struct stat file {};
    file.st_mode = target.folder ? S_IFDIR | 0700 : S_IFREG | 0600;
    file.st_uid = geteuid();
    file.st_gid = getegid();
    file.st_size = static_cast<off_t>(content.size());
    file.st_mtime = UnixMillis() / 1000;
    const absl::StatusOr<std::string> header = MakeTarHeader(name, file);
    if (!header.ok()) return absl::NotFoundError(header.status().message());
    absl::StrAppend(&out_.tar, *header, content,
                    std::string((kTarBlock - content.size() % kTarBlock) % kTarBlock, '\0'));
    return absl::OkStatus();
  }

  ServerFiles* const server_;
  const ServerFiles::Layout layout_;
  LinkedFiles out_;
};

}  // namespace

absl::StatusOr<LinkedFiles> CollectLinkedFiles(ServerFiles* server) {
  MAINSTAY_ASSIGN_OR_RETURN(ServerFiles::Layout layout, server->ReadLayout());
  return LinkCollector(server, std::move(layout)).Run();
}

absl::Status CheckStillLinked(const LinkedFiles& linked) {
  for (const std::string& path : linked.links) {
    struct stat file {};
    if (lstat(path.c_str(), &file) != 0 || !S_ISLNK(file.st_mode))
      return absl::AbortedError(absl::StrCat("the symbolic link ", path, " was replaced meanwhile"));
  }
  return absl::OkStatus();
}

absl::Status LinkedDataError(const std::string& path) {
  return absl::FailedPreconditionError(
      absl::StrCat(path,
                   " is a symbolic link, so backups and clones would lack its data; move them back into the "
                   "data directory, or into a tablespace"));
}

}  // namespace mainstay::backup
