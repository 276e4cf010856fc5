// Bounds each request instead of the whole. Reading a catalog takes a request or two for each backup, so any
// one deadline for all of them is too short for some archive, however well the storage answers.
//
//   store = WithTimeForEachRequest(std::move(store));
//   ReadCatalog(store.get(), "pg", kNoDeadlineOfItsOwn);
#ifndef MAINSTAY_LIB_BACKUP_PATIENT_STORE_H_
#define MAINSTAY_LIB_BACKUP_PATIENT_STORE_H_

#include <memory>

#include "lib/base/time.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

inline constexpr Duration kRequestTimeout = std::chrono::seconds(30);
inline constexpr MonoTime kNoDeadlineOfItsOwn;  // for such a store: each request gets just the timeout

// A request ends at the caller's deadline or `timeout` after its own start, whichever is later. ListAll goes
// on for as long as names keep coming.
std::unique_ptr<store::ObjectStore> WithTimeForEachRequest(std::unique_ptr<store::ObjectStore> store,
                                                           Duration timeout = kRequestTimeout,
                                                           const Clock* clock = &BootClock());

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_PATIENT_STORE_H_
