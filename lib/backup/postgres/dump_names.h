// The names of PostgreSQL's databases in a logical dump: on the storage, for pg_dump, and for pg_restore.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_DUMP_NAMES_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_DUMP_NAMES_H_

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "lib/backup/dumps.h"

namespace mainstay::backup {

// The name of a database's dump file: the database's name if that is plain, else its OID.
std::string DumpStreamName(const std::string& database, uint32_t oid);
// The name for dbname='...' in a connection string. Only what the shim would refuse is escaped, since shims of
// earlier versions refuse all escapes.
std::string EscapeDatabaseName(absl::string_view name);
// The command that loads a fetched file into a new server.
std::string LoadCommand(const DumpInfo::File& file);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_DUMP_NAMES_H_
