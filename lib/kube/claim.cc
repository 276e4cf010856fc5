#include "lib/kube/claim.h"

#include <cmath>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/base/wall_clock.h"
#include "lib/kube/object.h"

namespace mainstay::kube {
namespace {

constexpr char kRequestedAt[] = "mainstay.io/resize-requested";
constexpr size_t kMaxQuantity = 64, kMaxConditions = 32, kMaxConditionText = 32 * 1024, kMaxResizeError = 300;

struct QuantityUnit {
  const char* name;
  uint64_t bytes;
};
constexpr QuantityUnit kQuantityUnits[] = {{"Ei", uint64_t{1} << 60}, {"E", 1'000'000'000'000'000'000},
                                           {"Pi", uint64_t{1} << 50}, {"P", 1'000'000'000'000'000},
                                           {"Ti", uint64_t{1} << 40}, {"T", 1'000'000'000'000},
                                           {"Gi", uint64_t{1} << 30}, {"G", 1'000'000'000},
                                           {"Mi", uint64_t{1} << 20}, {"M", 1'000'000},
                                           {"Ki", uint64_t{1} << 10}, {"k", 1'000}};

absl::StatusOr<uint64_t> StorageIn(const JsonView& parent, absl::string_view key) {
  MAINSTAY_ASSIGN_OR_RETURN(const JsonView amounts, parent.Object(key));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string text, amounts.String("storage", kMaxQuantity));
  const std::optional<uint64_t> bytes = ParseQuantity(text);
  if (!bytes) return amounts.Wrong("storage", "a quantity");
  return *bytes;
}

absl::Status ReadResizeConditions(const JsonView& status, Claim* claim) {
  if (!status.Has("conditions")) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<JsonView> all, status.Array("conditions", kMaxConditions));
  for (const JsonView& condition : all) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::string type, condition.String("type", kMaxConditionText));
    MAINSTAY_ASSIGN_OR_RETURN(const std::string holds, condition.String("status", kMaxConditionText));
    if (holds != "True") continue;
    if (type == "FileSystemResizePending") claim->waits_for_node = true;
    if (type != "ControllerResizeError" && type != "NodeResizeError") continue;
    MAINSTAY_ASSIGN_OR_RETURN(const std::string text, condition.StringOr("message", kMaxConditionText, type));
    claim->resize_error = Cut(text, kMaxResizeError);
  }
  return absl::OkStatus();
}

}  // namespace

std::optional<uint64_t> ParseQuantity(absl::string_view text) {
  const bool milli = absl::ConsumeSuffix(&text, "m");
  double unit = 1;
  for (const QuantityUnit& u : kQuantityUnits) {
    if (milli || !absl::ConsumeSuffix(&text, u.name)) continue;
    unit = static_cast<double>(u.bytes);
    break;
  }
  double number = 0;
  if (text.find_first_not_of("0123456789.eE+") != absl::string_view::npos || !absl::SimpleAtod(text, &number))
    return std::nullopt;
  const double bytes = std::ceil(milli ? number / 1000 : number * unit);
  if (bytes > 0x1p62) return std::nullopt;
  return static_cast<uint64_t>(bytes);
}

std::string FormatQuantity(uint64_t bytes) {
  for (const QuantityUnit& u : kQuantityUnits) {
    if (bytes != 0 && bytes % u.bytes == 0) return absl::StrCat(bytes / u.bytes, u.name);
  }
  return absl::StrCat(bytes);
}

absl::StatusOr<Claim> ParseClaim(const Json& object) {
  const JsonView root(&object, "claim");
  MAINSTAY_ASSIGN_OR_RETURN(const JsonView metadata, root.Object("metadata"));
  MAINSTAY_ASSIGN_OR_RETURN(const JsonView spec, root.Object("spec"));
  MAINSTAY_ASSIGN_OR_RETURN(const JsonView resources, spec.Object("resources"));
  MAINSTAY_ASSIGN_OR_RETURN(const JsonView status, root.Object("status"));
  Claim claim;
  claim.name = MetaText(object, "name");
  claim.version = MetaText(object, "resourceVersion");
  if (claim.version.empty()) return metadata.Wrong("resourceVersion", "a version");
  claim.requested_unix_ms = ParseUtc(TextAt(object, "metadata", "annotations", kRequestedAt)).value_or(0);
  MAINSTAY_ASSIGN_OR_RETURN(claim.request, StorageIn(resources, "requests"));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string phase, status.StringOr("phase", kMaxQuantity, ""));
  if (phase != "Bound") return claim;
  claim.in_use = !metadata.Has("deletionTimestamp");
  MAINSTAY_ASSIGN_OR_RETURN(claim.capacity, StorageIn(status, "capacity"));
  MAINSTAY_RETURN_IF_ERROR(ReadResizeConditions(status, &claim));
  return claim;
}

Json ResizePatch(const Claim& claim, uint64_t bytes, int64_t unix_ms) {
  Json patch;
  patch["metadata"]["resourceVersion"] = claim.version;
  patch["metadata"]["annotations"][kRequestedAt] = FormatUtcSeconds(unix_ms);
  patch["spec"]["resources"]["requests"]["storage"] = FormatQuantity(bytes);
  return patch;
}

}  // namespace mainstay::kube
