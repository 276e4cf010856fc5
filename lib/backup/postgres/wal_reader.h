// Reads the WAL of a restore's plan in order, and downloads it ahead (object_reader.h).
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_WAL_READER_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_WAL_READER_H_

#include <functional>

#include "absl/status/status.h"
#include "lib/backup/object_reader.h"
#include "lib/backup/postgres/restore_plan.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

// Gives the sink the content of a piece of WAL.
using ReadPiece = std::function<absl::Status(const Sink&)>;

// Calls `each` for all WAL of a plan. It must read each piece once, until it needs no more. In a live archive,
// a longer tail piece may have replaced the last ones (NotFound); this then continues with the current pieces,
// from the start of their segment.
absl::Status ForEachWal(const RestorePlan& plan, store::ObjectStore* store,
                        const ObjectReader::Options& options,
                        const std::function<absl::Status(const WalObject&, const ReadPiece&)>& each);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_WAL_READER_H_
