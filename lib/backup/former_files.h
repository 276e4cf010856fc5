// While an increment is unpacked, the files of the backup before it lie in a folder inside of its directory: on the same
// file system, also where the directory is a volume's.
//
//   MAINSTAY_ASSIGN_OR_RETURN(const std::string former, SetAside(dir));
//   ... TarReader tar(dir, {.dir = former, ...}) ...
//   MAINSTAY_RETURN_IF_ERROR(DeleteTree(former));  // what the increment does not have
//
// Errors: of files.
#ifndef MAINSTAY_LIB_BACKUP_FORMER_FILES_H_
#define MAINSTAY_LIB_BACKUP_FORMER_FILES_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace mainstay::backup {

absl::StatusOr<std::string> SetAside(const std::string& dir);
bool HasSetAside(const std::string& dir);
absl::Status DeleteTree(const std::string& path);

// backup_label of a data directory that is complete: with the lines of an increment the server refuses to start on it.
absl::Status CompleteLabel(const std::string& dir);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_FORMER_FILES_H_
