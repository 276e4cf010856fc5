// The JSON of a record's voters and of the start of its term. Internal, not installed.
#ifndef MAINSTAY_LIB_ELECTION_SYNC_JSON_H_
#define MAINSTAY_LIB_ELECTION_SYNC_JSON_H_

#include "absl/status/status.h"
#include "lib/base/json.h"
#include "lib/election/record.h"

namespace mainstay::election {

inline constexpr size_t kMaxNameBytes = 40;

// Older agents ignore "start". Voters that are safe only together with it stand inside it, so those agents see none
// and leave the takeover to the holder.
void PutSyncSet(const Record& record, OrderedJson* document);
absl::Status ReadSyncSet(const JsonView& document, Record* out);

}  // namespace mainstay::election

#endif  // MAINSTAY_LIB_ELECTION_SYNC_JSON_H_
