// Restore of an incremental backup: moves the previous backup's files aside while the increment is unpacked.
// They go to a subfolder, which is on the same file system even if the directory is a mount point.
//
//   MAINSTAY_ASSIGN_OR_RETURN(const std::string former, SetAside(dir));
//   ... TarReader tar(dir, {.dir = former, ...}) ...
//   MAINSTAY_RETURN_IF_ERROR(DeleteTree(former));  // what the increment does not have
//
// Errors: those of files.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_FORMER_FILES_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_FORMER_FILES_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace mainstay::backup {

absl::StatusOr<std::string> SetAside(const std::string& dir);
bool HasSetAside(const std::string& dir);
absl::Status DeleteTree(const std::string& path);

// Removes the INCREMENTAL lines from backup_label once the data directory is complete: the server refuses to
// start with them.
absl::Status StripIncrementalLabel(const std::string& dir);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_FORMER_FILES_H_
