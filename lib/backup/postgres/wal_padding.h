// Zeroes the unused end of a WAL segment that was switched early (pg_switch_wal, archive_timeout, the end of
// a backup). It holds page headers on the primary and arbitrary bytes on a standby. Recovery never reads it,
// but members would otherwise archive different content for the same segment.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_WAL_PADDING_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_WAL_PADDING_H_

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "lib/base/file.h"

namespace mainstay::backup {

// Returns `segment_fd`, which holds the WAL from `start` on, or, for a segment that was switched early, a
// zero-padded copy in `spool()`. Aborted: the server recycled the file meanwhile.
absl::StatusOr<UniqueFd> WithoutPadding(UniqueFd segment_fd, uint64_t start, uint64_t segment,
                                        absl::FunctionRef<UniqueFd()> spool);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_WAL_PADDING_H_
