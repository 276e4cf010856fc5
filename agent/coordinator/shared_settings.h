// Shows and edits a cluster's configuration through the coordinator: the settings in force on a member, and
// the shared settings (agent/config/shared.h). An edit is validated by every reachable member, written beside
// the lock by compare-and-swap, and then reloaded by the members.
//
// Thread rules: Get and Edit on the loop; they return at once, `done` comes on another thread, at the
// deadline at the latest. Errors: as coordinator.proto says. Bounds: the worker's queue.
#ifndef MAINSTAY_AGENT_COORDINATOR_SHARED_SETTINGS_H_
#define MAINSTAY_AGENT_COORDINATOR_SHARED_SETTINGS_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/coordinator/planner.h"
#include "agent/runtime/base/loop.h"
#include "agent/runtime/base/worker.h"
#include "lib/coordinator/fleet.h"
#include "lib/rpc/admin_forward.h"
#include "mainstay/v1/coordinator.pb.h"

namespace mainstay::agent {

class SharedSettings {
 public:
  struct Parts {
    Loop* loop = nullptr;
    coordinator::Fleet* fleet = nullptr;
    Planner* planner = nullptr;
    rpc::AdminForward* forward = nullptr;
    Worker* worker = nullptr;  // dedicated, because its jobs wait for agents
  };
  explicit SharedSettings(Parts parts) : parts_(parts) {}

  template <typename T>
  using Done = std::function<void(absl::StatusOr<T>)>;
  void Get(const v1::GetConfigRequest& request, MonoTime deadline, const Done<v1::GetConfigReply>& done);
  void Edit(const v1::EditConfigRequest& request, const std::string& actor, MonoTime deadline,
            const Done<v1::EditConfigReply>& done);

 private:
  struct Target {
    std::string member;
    std::string address;
  };
  // A cluster as it was when the request came.
  struct ClusterSnapshot {
    coordinator::ClusterKey key;
    std::string leader;
    LockPlace lock;
    std::vector<Target> up;  // the primary first
    std::vector<std::string> down;
    MonoTime deadline;
  };
  using Replies = std::vector<absl::StatusOr<v1::SettingsReply>>;

  absl::StatusOr<ClusterSnapshot> TakeSnapshot(const v1::ClusterRef& cluster, MonoTime deadline) const;
  Replies AskAll(const std::vector<Target>& members, const v1::SettingsRequest& request,
                 MonoTime deadline) const;
  absl::StatusOr<v1::GetConfigReply> GetNow(const ClusterSnapshot& snapshot, const Target& member) const;
  absl::StatusOr<v1::EditConfigReply> EditNow(const ClusterSnapshot& snapshot,
                                              const v1::EditConfigRequest& request,
                                              const std::string& actor) const;
  std::vector<std::string> ReloadAll(const ClusterSnapshot& snapshot, const v1::EditConfigRequest& request,
                                     const std::string& actor) const;
  void DescribeEffect(const ClusterSnapshot& snapshot, const std::string& yaml,
                      v1::EditConfigReply* out) const;

  const Parts parts_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_COORDINATOR_SHARED_SETTINGS_H_
