// Grows one of a member's volumes by raising the request of its claim: to the configured size and, below a
// limit, by a step whenever it fills up. It needs neither the database nor room on the volume.
//
// Free space is measured locally. The API server is asked only after Configure, when the volume crosses the
// threshold or changes its size, and at growing intervals while a request is pending or has failed.
//
// With a limit, all members' claims stay equally large, because each may become primary. Whoever grows raises
// the others' too, and a new member starts with the largest request that it finds.
//
// Thread rules: one thread, which may block.
#ifndef MAINSTAY_AGENT_RUNTIME_VOLUME_GROWER_H_
#define MAINSTAY_AGENT_RUNTIME_VOLUME_GROWER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "agent/config/config.h"
#include "agent/runtime/base/resource_warnings.h"
#include "lib/base/time.h"
#include "lib/kube/claim.h"

namespace mainstay::agent {

// What a VolumeGrower needs of its pod and of Kubernetes; tests substitute a fake.
class VolumeApi {
 public:
  virtual ~VolumeApi() = default;
  virtual DiskSpace Measure(const std::string& path) = 0;
  virtual absl::StatusOr<kube::Claim> GetClaim(const std::string& name) = 0;  // NotFound: there is none
  // Aborted: the claim has changed since it was read. Unimplemented: its class cannot expand volumes.
  virtual absl::Status Resize(const kube::Claim& claim, uint64_t bytes, bool dry_run) = 0;
  virtual void Report(const std::string& sentence) = 0;  // of a request that was made
};

struct GrowthRule {
  std::string path;  // on the volume
  std::string pod;
  std::string claim;
  std::vector<std::string> other_claims;
  uint64_t size = 0;
  uint64_t limit = 0;  // 0: it does not grow by itself
  GrowthConfig growth;
};

class VolumeGrower {
 public:
  explicit VolumeGrower(GrowthRule rule) : rule_(std::move(rule)) {}

  // Call it every few seconds.
  void Step(VolumeApi* api, MonoTime now, int64_t unix_ms);
  std::string Warning() const;  // for `mainstay status`; "": none
  uint64_t total_bytes() const { return total_at_look_; }

 private:
  bool IsOverThreshold(const DiskSpace& space) const;
  // These return whether nothing is left to wait for or to try again.
  bool Look(VolumeApi* api, MonoTime now, int64_t unix_ms);
  bool LevelOthers(VolumeApi* api, const std::vector<kube::Claim>& others, uint64_t bytes);
  bool Request(VolumeApi* api, const kube::Claim& claim, uint64_t bytes, const std::string& why);
  bool CheckExpandable(VolumeApi* api, const kube::Claim& claim);
  bool ReadOthers(VolumeApi* api, std::vector<kube::Claim>* others);
  uint64_t NextStep(const kube::Claim& claim, int64_t unix_ms);  // 0: not now
  void NotePending(const kube::Claim& claim, MonoTime now);

  GrowthRule rule_;
  DiskSpace space_;
  uint64_t total_at_look_ = 0;
  bool over_threshold_ = false;
  bool at_limit_ = false;
  bool expandable_ = false;  // a request or a dry run was accepted
  MonoTime next_look_;
  Duration interval_{};
  std::optional<Duration> pause_left_;
  std::optional<MonoTime> pending_since_;
  std::string problem_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RUNTIME_VOLUME_GROWER_H_
