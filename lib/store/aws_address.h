// The default AWS endpoints (S3, STS), for a storage URL that names none.
#ifndef MAINSTAY_LIB_STORE_AWS_ADDRESS_H_
#define MAINSTAY_LIB_STORE_AWS_ADDRESS_H_

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace mainstay::store {

// The domain of a region's partition, as in partitions.json of the AWS SDKs. GovCloud has the usual one.
inline const char* AwsDomain(absl::string_view region) {
  constexpr const char* kPartitions[][2] = {{"cn-", "amazonaws.com.cn"},    {"eusc-", "amazonaws.eu"},
                                            {"us-iso-", "c2s.ic.gov"},      {"us-isob-", "sc2s.sgov.gov"},
                                            {"eu-isoe-", "cloud.adc-e.uk"}, {"us-isof-", "csp.hci.ic.gov"}};
  for (const auto& partition : kPartitions)
    if (absl::StartsWith(region, partition[0])) return partition[1];
  return "amazonaws.com";
}

// `service`: "s3" or "sts".
inline std::string AwsEndpoint(absl::string_view service, absl::string_view region) {
  return absl::StrCat("https://", service, ".", region, ".", AwsDomain(region));
}

// Whether the bucket cannot be part of the host's name. Amazon's certificates cover one label, so no dots;
// capitals and underscores occur in old buckets.
inline bool NeedsPathStyle(absl::string_view bucket) {
  return bucket.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") != absl::string_view::npos;
}

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_AWS_ADDRESS_H_
