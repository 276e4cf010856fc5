// The default AWS endpoints (S3, STS), for a storage URL that names none.
#ifndef MAINSTAY_LIB_STORE_AWS_ADDRESS_H_
#define MAINSTAY_LIB_STORE_AWS_ADDRESS_H_

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace mainstay::store {

// `service`: "s3" or "sts".
inline std::string AwsEndpoint(absl::string_view service, absl::string_view region) {
  return absl::StrCat("https://", service, ".", region, ".amazonaws.com",
                      absl::StartsWith(region, "cn-") ? ".cn" : "");
}

// Whether the bucket cannot be part of the host's name. Amazon's certificates cover one label, so no dots;
// capitals and underscores occur in old buckets.
inline bool NeedsPathStyle(absl::string_view bucket) {
  return bucket.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") != absl::string_view::npos;
}

}  // namespace mainstay::store

#endif  // MAINSTAY_LIB_STORE_AWS_ADDRESS_H_
