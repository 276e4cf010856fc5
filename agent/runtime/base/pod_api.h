// What an agent does to pods in Kubernetes: role labels, the primary's Service, Events, and asking whether one
// is terminating.
// KubePodApi implements it; tests substitute fakes.
#ifndef MAINSTAY_AGENT_RUNTIME_BASE_POD_API_H_
#define MAINSTAY_AGENT_RUNTIME_BASE_POD_API_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/time.h"

namespace mainstay::agent {

// One Event of the own pod.
struct RoleEvent {
  std::string reason;  // "BecamePrimary"
  std::string note;    // at most 1,000 bytes
  bool warning = false;
};

// The calls block; make them from one thread.
class PodApi {
 public:
  virtual ~PodApi() = default;
  // The role label's value, or "". NotFound: the pod is gone, or another pod has the own one's name by now.
  virtual absl::StatusOr<std::string> GetRole(const std::string& pod, MonoTime deadline) = 0;
  // The own pod's, as the kubelet last wrote it to a file. It costs no request. Nothing: there is no such file.
  virtual std::optional<std::string> MountedRole() = 0;
  // Sets the role label; an empty `role` removes it. Returns OK if the pod is gone. The label
  // mainstay.io/leader comes and goes with the roles `primary` and `standby_leader`, here and below.
  virtual absl::Status SetRole(const std::string& pod, const std::string& role, MonoTime deadline) = 0;
  // Removes the label if its value is `role`. Returns OK if it has another value or the pod is gone.
  virtual absl::Status RemoveRoleLabel(const std::string& pod, const std::string& role,
                                       MonoTime deadline) = 0;
  // Makes the primary's Service select the own pod by its name, if it selects the label `primary` now.
  // PermissionDenied: nothing was changed. After any other error that is unknown.
  virtual absl::Status PinService(MonoTime deadline) = 0;
  // Makes it select the label again, if it is pinned to any pod. PermissionDenied: it may not be read.
  virtual absl::Status UnpinService(MonoTime deadline) = 0;
  virtual absl::Status PostEvent(const RoleEvent& event, MonoTime deadline) = 0;
  // Whether the pod is gone or terminating.
  virtual absl::StatusOr<bool> IsLeaving(const std::string& pod, MonoTime deadline) = 0;
  // The grace period of the own pod's deletion; zero if it is not terminating, or is gone already.
  virtual absl::StatusOr<Duration> GracePeriod(MonoTime deadline) = 0;
  // Makes a harmless change to the pod, so that its kubelet syncs it now.
  virtual absl::Status Touch(const std::string& pod, MonoTime deadline) = 0;
  // Makes a running call return soon.
  virtual void Interrupt() = 0;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RUNTIME_BASE_POD_API_H_
