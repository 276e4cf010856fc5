// The JSON of an Upgrade, which the record and the persistent state share. Internal, not installed.
#ifndef MAINSTAY_LIB_ELECTION_UPGRADE_JSON_H_
#define MAINSTAY_LIB_ELECTION_UPGRADE_JSON_H_

#include "lib/base/json.h"
#include "lib/election/record.h"

namespace mainstay::election {

// Adds `upgrade` to a document that has its format in "v". An older agent would drop the field, and the way back
// with it, so while a member is held the documents get a format which that agent refuses.
void PutUpgrade(const Upgrade& upgrade, OrderedJson* document);
absl::StatusOr<Upgrade> ReadUpgrade(const JsonView& document);

}  // namespace mainstay::election

#endif  // MAINSTAY_LIB_ELECTION_UPGRADE_JSON_H_
