#include "agent/runtime/volume_grower.h"

#include <algorithm>
#include <chrono>

#include "absl/strings/str_cat.h"

namespace mainstay::agent {
namespace {

using kube::Claim;
using kube::FormatQuantity;

constexpr Duration kFirstLookInterval = std::chrono::seconds(5);
constexpr Duration kLastLookInterval = std::chrono::minutes(2);
// A driver takes some seconds, and the kubelet grows the file system at its next sync of the pod.
constexpr Duration kUsualResizeTime = std::chrono::minutes(3);
constexpr uint64_t kMi = uint64_t{1} << 20, kGi = uint64_t{1} << 30;

// A volume may be larger than its claim asked for.
uint64_t SizeOf(const Claim& claim) { return std::max(claim.request, claim.capacity); }

uint64_t PercentUsed(const DiskSpace& space) {
  return space.total == 0 ? 0 : (space.total - std::min(space.free, space.total)) * 100 / space.total;
}

std::string WhyRefused(const absl::Status& status) {
  if (!absl::IsUnimplemented(status)) return absl::StrCat(status.message(), ". The agent keeps trying.");
  return "its storage class does not allow expansion. Have allowVolumeExpansion set in the class, or move "
         "the members to another class (docs/VOLUMES.md).";
}

}  // namespace

bool VolumeGrower::IsOverThreshold(const DiskSpace& space) const {
  return rule_.limit != 0 && PercentUsed(space) >= rule_.growth.threshold_percent;
}

void VolumeGrower::Step(VolumeApi* api, MonoTime now, int64_t unix_ms) {
  space_ = api->Measure(rule_.path);
  const bool crossed = IsOverThreshold(space_) && !over_threshold_ && !at_limit_;
  // Not at any change: the total of ZFS and Btrfs varies a little.
  const bool grown = space_.total > total_at_look_ + total_at_look_ / 100;
  over_threshold_ = IsOverThreshold(space_);
  if (crossed || grown) {
    interval_ = Duration::zero();
  } else if (now < next_look_) {
    return;
  }
  total_at_look_ = space_.total;
  problem_.clear();
  pause_left_.reset();
  const bool settled = Look(api, now, unix_ms);
  interval_ = settled ? Duration::zero() : std::clamp(interval_ * 2, kFirstLookInterval, kLastLookInterval);
  next_look_ = !settled ? now + interval_ : pause_left_ ? now + *pause_left_ : MonoTime::Never();
}

bool VolumeGrower::Look(VolumeApi* api, MonoTime now, int64_t unix_ms) {
  absl::StatusOr<Claim> own = api->GetClaim(rule_.claim);
  if (!own.ok()) {
    problem_ = absl::StrCat("The volume ", rule_.claim, " cannot grow: ", WhyRefused(own.status()));
    return false;
  }
  if (!own->in_use) return false;  // the member is about to get a new volume
  // Again: a volume that has grown since the first measurement must not take a second step.
  space_ = api->Measure(rule_.path);
  over_threshold_ = IsOverThreshold(space_);
  at_limit_ = own->capacity >= rule_.limit;

  std::vector<Claim> others;
  const bool others_read = ReadOthers(api, &others);
  uint64_t wanted = rule_.size;
  std::string why = "that is the configured size";
  for (const Claim& other : others) {
    if (std::min(other.request, rule_.limit) <= wanted) continue;
    wanted = std::min(other.request, rule_.limit);
    why = absl::StrCat(other.name, " has grown");
  }
  if (wanted <= SizeOf(*own) && own->request <= own->capacity && over_threshold_ && !at_limit_) {
    wanted = NextStep(*own, unix_ms);
    why = absl::StrCat("it is ", PercentUsed(space_), " % full");
  }
  if (wanted > SizeOf(*own)) {
    if (!Request(api, *own, wanted, why)) return false;
    own->request = wanted;
    own->resize_error.clear();
    pending_since_.reset();
  } else if (!at_limit_ && !CheckExpandable(api, *own)) {
    return false;
  }
  const bool level = LevelOthers(api, others, std::min(own->request, rule_.limit));
  NotePending(*own, now);
  return others_read && level && !pending_since_ && problem_.empty();
}

bool VolumeGrower::ReadOthers(VolumeApi* api, std::vector<Claim>* others) {
  if (rule_.limit == 0) return true;
  for (const std::string& name : rule_.other_claims) {
    const absl::StatusOr<Claim> claim = api->GetClaim(name);
    if (claim.ok() && claim->in_use) others->push_back(*claim);
    if (claim.ok() || absl::IsNotFound(claim.status())) continue;  // its agent will catch up
    problem_ = absl::StrCat("The volume ", name, " cannot grow alike: ", WhyRefused(claim.status()));
    return false;
  }
  return true;
}

uint64_t VolumeGrower::NextStep(const Claim& claim, int64_t unix_ms) {
  // No file system's own structures take a quarter. Without this check the claim would run up to the limit.
  if (space_.total < claim.capacity / 4 * 3) {
    problem_ = absl::StrCat("The volume ", claim.name, " has ", FormatQuantity(claim.capacity),
                            ", but its file system only ", space_.total / kMi,
                            " MB, so it does not grow further. Check the storage's driver.");
    return 0;
  }
  const GrowthConfig& g = rule_.growth;
  const int64_t since_ms = unix_ms - claim.requested_unix_ms;  // negative by another node's clock
  const int64_t pause_ms = std::chrono::duration_cast<std::chrono::milliseconds>(g.pause).count();
  if (since_ms > -pause_ms && since_ms < pause_ms) {
    pause_left_ = std::chrono::milliseconds(pause_ms - since_ms);
    return 0;
  }
  const uint64_t next = claim.capacity + std::max(g.step_bytes, claim.capacity / 100 * g.step_percent);
  const uint64_t unit = claim.capacity >= kGi ? kGi : kMi;  // clouds sell whole Gi
  return std::min(rule_.limit, (next + unit - 1) / unit * unit);
}

bool VolumeGrower::Request(VolumeApi* api, const Claim& claim, uint64_t bytes, const std::string& why) {
  const absl::Status status = api->Resize(claim, bytes, /*dry_run=*/false);
  const std::string sizes =
      absl::StrCat(" from ", FormatQuantity(claim.capacity), " to ", FormatQuantity(bytes));
  if (status.ok()) {
    expandable_ = true;
    interval_ = Duration::zero();
    api->Report(absl::StrCat("The volume ", claim.name, " is to grow", sizes, ", because ", why, "."));
  } else if (!absl::IsAborted(status)) {
    problem_ = absl::StrCat("The volume ", claim.name, " cannot grow", sizes, ": ", WhyRefused(status));
  }
  return status.ok();
}

// Tells of a class, a right or a quota that is in the way before the volume needs to grow.
bool VolumeGrower::CheckExpandable(VolumeApi* api, const Claim& claim) {
  if (expandable_) return true;
  const absl::Status status = api->Resize(claim, SizeOf(claim) + kMi, /*dry_run=*/true);
  expandable_ = status.ok();
  if (!status.ok() && !absl::IsAborted(status))
    problem_ = absl::StrCat("The volume ", claim.name, " cannot grow by itself: ", WhyRefused(status));
  return expandable_;
}

bool VolumeGrower::LevelOthers(VolumeApi* api, const std::vector<Claim>& others, uint64_t bytes) {
  bool all = true;
  for (const Claim& other : others) {
    if (SizeOf(other) < bytes) all = Request(api, other, bytes, rule_.claim + " grows") && all;
  }
  return all;
}

void VolumeGrower::NotePending(const Claim& claim, MonoTime now) {
  if (claim.request <= claim.capacity) return pending_since_.reset();
  const MonoTime since = pending_since_.value_or(now);
  pending_since_ = since;
  const std::string late =
      absl::StrCat("The volume ", claim.name, " has not grown from ", FormatQuantity(claim.capacity), " to ",
                   FormatQuantity(claim.request));
  if (!claim.resize_error.empty()) {
    problem_ = absl::StrCat(late, ": ", claim.resize_error, ".");
  } else if (now - since >= kUsualResizeTime && claim.waits_for_node) {
    problem_ = absl::StrCat(late, ": its driver may not grow a file system that is in use. Run `kubectl ",
                            "delete pod ", rule_.pod, "`, one member at a time.");
  } else if (now - since >= kUsualResizeTime) {
    problem_ = absl::StrCat(late, ". `kubectl describe pvc ", claim.name, "` shows what its driver says.");
  }
}

std::string VolumeGrower::Warning() const {
  if (!problem_.empty() || !over_threshold_ || !at_limit_ || pending_since_) return problem_;
  return absl::StrCat("The volume ", rule_.claim, " is at least ", rule_.growth.threshold_percent,
                      " % full and has reached its limit of ", FormatQuantity(rule_.limit),
                      ". Raise the limit, or free up space.");
}

}  // namespace mainstay::agent
