// Validates and converts the section volumes.
#include <chrono>
#include <optional>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "agent/config/check.h"
#include "agent/config/schema.h"
#include "agent/config/section.h"
#include "mainstay/v1/config.pb.h"

namespace mainstay::agent {
namespace {

constexpr uint32_t kMaxStepPercent = 1000;
constexpr size_t kMaxClaimTemplate = 63;

// Sets the step from "25%" or "10Gi"; false if it is neither.
bool ReadStep(const std::string& text, GrowthConfig* growth) {
  if (absl::string_view number = text; absl::ConsumeSuffix(&number, "%")) {
    return absl::SimpleAtoi(number, &growth->step_percent) && growth->step_percent >= 1 &&
           growth->step_percent <= kMaxStepPercent;
  }
  growth->step_bytes = schema::ParseSize(text).value_or(0);
  return growth->step_bytes >= kMb;
}

VolumeConfig ToVolume(const v1::Volume& v, const char* name) {
  return {v.claim_template().empty() ? name : v.claim_template(), v.size(), v.limit()};
}

void CheckVolume(const v1::AgentConfig& m, const std::string& path, const v1::Volume& v,
                 const AddProblem& add) {
  const std::string& name = v.claim_template();
  if (name.size() > kMaxClaimTemplate ||
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") != std::string::npos)
    add(path + ".claim_template", name, "is not a valid name", "use at most 63 of a-z, 0-9 and -");
  if (v.limit() != 0 && v.limit() < v.size()) {
    add(path + ".limit", schema::FormatSize(v.limit()), absl::StrCat("is less than ", path, ".size"),
        "raise it, or remove it");
  }
  for (const auto& [key, bytes] : {std::pair{".size", v.size()}, std::pair{".limit", v.limit()}}) {
    if (bytes == 0) continue;
    const std::string value = schema::FormatSize(bytes);
    if (bytes < kMb) add(path + key, value, "is less than 1 MB", "write a unit, as in 20Gi");
    if (m.election().lock() == v1::Election::LOCK_FILE)
      add(path + key, value, "works only on Kubernetes", "remove it, or set election.lock to configmap");
    if (path == "volumes.wal" && m.postgresql().wal_dir().empty())
      add(path + key, value, "needs a volume for WAL", "set postgresql.wal_dir, or remove it");
  }
}

}  // namespace

void CheckVolumes(const v1::AgentConfig& m, const AddProblem& add) {
  const v1::Volumes& v = m.volumes();
  CheckVolume(m, "volumes.data", v.data(), add);
  CheckVolume(m, "volumes.wal", v.wal(), add);
  if (v.threshold() < 1 || v.threshold() > 99) {
    add("volumes.threshold", absl::StrCat(v.threshold()), "is out of range",
        "write a percentage from 1 to 99");
  }
  if (GrowthConfig unused; !ReadStep(v.step(), &unused))
    add("volumes.step", v.step(), "is not a step", "write 1% to 1000%, or a size such as 10Gi");
  CheckBounded("volumes.pause", v.pause(), Duration::zero(), std::chrono::hours(24 * 7), add);
}

VolumesConfig ConvertVolumes(const v1::AgentConfig& m) {
  const v1::Volumes& v = m.volumes();
  VolumesConfig out = {ToVolume(v.data(), "data"), ToVolume(v.wal(), "wal"), {}};
  out.growth.threshold_percent = v.threshold();
  out.growth.pause = ToDuration(v.pause());
  ReadStep(v.step(), &out.growth);
  return out;
}

}  // namespace mainstay::agent
