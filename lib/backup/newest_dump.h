// Finds a cluster's newest logical dump and checks that its parts are there, for the agents' schedule. With the
// result of the call before, it takes the same few requests however many dumps are kept.
//
// Errors: those of the storage, which must bound each request (patient_store.h).
#ifndef MAINSTAY_LIB_BACKUP_NEWEST_DUMP_H_
#define MAINSTAY_LIB_BACKUP_NEWEST_DUMP_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

struct NewestDump {
  std::string id;  // "": there is none from `known` on
  int64_t started_ms = 0;
  std::string lost;  // what it lacks, or that `known` is gone; "": nothing is lost
};
// `known`: the id of the newest dump that was seen whole; "": none.
absl::StatusOr<NewestDump> FindNewestDump(store::ObjectStore* store, const std::string& cluster,
                                          const std::string& system_id, const std::string& known);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_NEWEST_DUMP_H_
