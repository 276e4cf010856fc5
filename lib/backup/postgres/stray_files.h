// Tells copies that people leave beside tables, such as 16388.bak or 16388.20261224, from the server's files:
// their pages' checksums mean nothing.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_STRAY_FILES_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_STRAY_FILES_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"

namespace mainstay::backup {

// Whether the file at `path`, named like segment `segment` of a table, lies behind the table's end. The server
// stops at the first segment that is not full.
bool IsBehindLastSegment(const std::string& path, uint32_t segment, uint64_t segment_bytes);

// Deletes from the folders of tables what pg_checksums would take for damage. Only for a drill's own copy.
absl::Status RemoveStrayFiles(const std::string& data_dir, int major, uint64_t segment_bytes);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_STRAY_FILES_H_
