// Reads files through the server's pg_stat_file, pg_ls_dir and pg_read_binary_file, for linked_files.h.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_SERVER_SQL_FILES_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_SERVER_SQL_FILES_H_

#include "lib/backup/postgres/linked_files.h"
#include "lib/backup/postgres/server/postgres_primary.h"

namespace mainstay::backup {

absl::StatusOr<LinkedFiles> CollectLinkedFiles(const ServerLogin& login);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_SERVER_SQL_FILES_H_
