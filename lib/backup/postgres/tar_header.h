// Writes the tar (ustar) header of a file or directory in a base backup.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_TAR_HEADER_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_TAR_HEADER_H_

#include <sys/stat.h>

#include <string>

#include "absl/status/statusor.h"

namespace mainstay::backup {

// FailedPrecondition: the name is too long, as it is for PostgreSQL's own backups.
absl::StatusOr<std::string> MakeTarHeader(const std::string& name, const struct stat& file);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_TAR_HEADER_H_
