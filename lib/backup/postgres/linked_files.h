// Symbolic links in a data directory, which neither BASE_BACKUP nor DataCopier copies: stores linked files and
// the configuration in linked folders as plain ones, and names the rest.
//
//   MAINSTAY_ASSIGN_OR_RETURN(LinkedFiles linked, CollectLinkedFiles(server));
//   ... linked.tar, then the data directory's tar ...
//   MAINSTAY_RETURN_IF_ERROR(CheckStillLinked(linked));
//
// Only the server follows the links. In its container they may lead elsewhere, and in the agent's to the
// storage's credentials.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_LINKED_FILES_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_LINKED_FILES_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace mainstay::backup {

// Files as the server sees them, by names relative to its data directory. NotFound: it cannot get at this one.
class ServerFiles {
 public:
  struct Layout {
    std::string dir;
    int major = 0;
    std::vector<std::string> configuration;  // absolute paths of the files that it has settings from
  };
  struct Target {
    bool folder = false;
    uint64_t bytes = 0;
  };
  virtual ~ServerFiles() = default;
  virtual absl::StatusOr<Layout> ReadLayout() = 0;
  virtual absl::StatusOr<Target> Stat(const std::string& name) = 0;
  virtual absl::StatusOr<std::vector<std::string>> List(const std::string& folder) = 0;
  virtual absl::StatusOr<std::string> Read(const std::string& name, uint64_t bytes) = 0;
};

struct LinkedFiles {
  std::string tar;                    // entries, without a tar's end; at most a few MB
  std::vector<std::string> links;     // paths of those that were followed
  std::vector<std::string> left_out;  // see left_out.h
};
// FailedPrecondition: tables lie behind a link (LinkedDataError).
absl::StatusOr<LinkedFiles> CollectLinkedFiles(ServerFiles* server);

// Aborted: a link has been replaced, so the backup may have that name twice.
absl::Status CheckStillLinked(const LinkedFiles& linked);

absl::Status LinkedDataError(const std::string& path);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_LINKED_FILES_H_
