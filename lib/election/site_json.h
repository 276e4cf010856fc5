// The JSON of a Site, which the record and the persistent state share. Internal, not installed.
#ifndef MAINSTAY_LIB_ELECTION_SITE_JSON_H_
#define MAINSTAY_LIB_ELECTION_SITE_JSON_H_

#include "lib/base/json.h"
#include "lib/election/record.h"

namespace mainstay::election {

inline constexpr int kNewestFormat = 2;

// Adds `site` to a document that has its format in "v". An older agent would drop the field and open a cluster
// that follows, so such a cluster's documents get a format which that agent refuses.
void PutSite(const Site& site, OrderedJson* document);
absl::StatusOr<Site> ReadSite(const JsonView& document);

}  // namespace mainstay::election

#endif  // MAINSTAY_LIB_ELECTION_SITE_JSON_H_
