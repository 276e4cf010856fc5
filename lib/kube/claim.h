// PersistentVolumeClaims, as far as their size goes, and the quantities in which Kubernetes writes sizes.
#ifndef MAINSTAY_LIB_KUBE_CLAIM_H_
#define MAINSTAY_LIB_KUBE_CLAIM_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/json.h"

namespace mainstay::kube {

// "10Gi", "1500M", "1e10" or "1288490188800m" in bytes, rounded up. None: malformed, negative, or above 4 EiB.
std::optional<uint64_t> ParseQuantity(absl::string_view text);
// Exact, with the largest unit that allows it.
std::string FormatQuantity(uint64_t bytes);

struct Claim {
  std::string name;
  std::string version;  // metadata.resourceVersion
  bool in_use = false;  // bound to a volume, and not being deleted
  uint64_t request = 0;
  uint64_t capacity = 0;          // below `request` while the volume grows
  bool waits_for_node = false;    // the volume has grown, but not yet its file system
  std::string resize_error;       // in the driver's words; "": none
  int64_t requested_unix_ms = 0;  // of the last ResizePatch; 0: none
};
absl::StatusOr<Claim> ParseClaim(const Json& object);

// A merge patch that conflicts if the claim has changed since it was read, so it never lowers a request.
Json ResizePatch(const Claim& claim, uint64_t bytes, int64_t unix_ms);

}  // namespace mainstay::kube

#endif  // MAINSTAY_LIB_KUBE_CLAIM_H_
