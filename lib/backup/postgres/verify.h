// `mainstay backup verify`: reads every object that a restore would need and verifies its checksums.
//
// Errors: DataLoss lists the damaged or missing objects; those of the storage.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_VERIFY_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_VERIFY_H_

#include <functional>

#include "absl/status/status.h"
#include "lib/backup/postgres/restore.h"
#include "lib/backup/postgres/restore_plan.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

absl::Status VerifyBackup(const RestorePlan& plan, store::ObjectStore* store,
                          const std::function<void(const RestoreProgress&)>& tell);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_VERIFY_H_
