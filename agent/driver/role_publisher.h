// Publishes the role to Kubernetes: sets the pods' role label, by which Services route to the primary and the
// replicas, and posts Events.
//
//   LabelPublisher publisher(std::make_unique<KubePodApi>(...), {.self = "pg-0"});
//   publisher.Opening({"pg-1", "pg-2"}, true);                // before a promotion; the former primary first
//   publisher.Publish({.role = Role::kPrimary, .epoch = 7, .why = "..."});
//
// Level-triggered: it keeps the desired state and retries until it is reached. Just before the database is
// opened, it removes the label `primary` from the former primary (whose agent may be frozen) and sets it
// here, within milliseconds, so that the Service changes once: kube-proxy waits a second between two changes.
// The database accepts no write until it is open, and early sessions survive the promotion. If the opening
// fails, the label is reverted. A later recheck of the other pods corrects delayed label writes, and the own
// label is rewritten periodically in case it was edited by hand. Nothing waits for this class: a promotion
// must not depend on the API server.
//
// Bounds: each API call 2 s; a failed one is retried forever, after 0.2 s to 5 s; at most 16 Events are
// queued, each tried three times.
//
// Thread rules: Opening, Publish and Stop on the loop; a dedicated thread makes the calls.
#ifndef MAINSTAY_AGENT_DRIVER_ROLE_PUBLISHER_H_
#define MAINSTAY_AGENT_DRIVER_ROLE_PUBLISHER_H_

#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "agent/driver/interfaces.h"

namespace mainstay::agent {

// One Event of the own pod.
struct RoleEvent {
  std::string reason;  // "BecamePrimary"
  std::string note;    // at most 1,000 bytes
  bool warning = false;
};

// The pod operations that the publisher needs. They block; call them from one thread.
class PodApi {
 public:
  virtual ~PodApi() = default;
  // Sets the role label; an empty `role` removes it. Returns OK if the pod is gone.
  virtual absl::Status SetRole(const std::string& pod, const std::string& role, MonoTime deadline) = 0;
  // Removes the label if its value is `role`. Returns OK if it has another value or the pod is gone.
  virtual absl::Status RemoveRoleLabel(const std::string& pod, const std::string& role,
                                       MonoTime deadline) = 0;
  virtual absl::Status PostEvent(const RoleEvent& event, MonoTime deadline) = 0;
  // Whether the pod is gone or terminating.
  virtual absl::StatusOr<bool> IsLeaving(const std::string& pod, MonoTime deadline) = 0;
  // Makes a harmless change to the pod, so that its kubelet syncs it now.
  virtual absl::Status Touch(const std::string& pod, MonoTime deadline) = 0;
  // Makes a running call return soon.
  virtual void Interrupt() = 0;
};

class LabelPublisher : public RolePublisher {
 public:
  struct Options {
    std::string self;  // own pod
    bool events = true;
    Duration call_timeout = std::chrono::seconds(2);
    Duration retry_least = std::chrono::milliseconds(200);
    Duration retry_most = std::chrono::seconds(5);
    Duration undo = std::chrono::seconds(15);  // revert an Opening that no Publish follows
    Duration leave = std::chrono::seconds(3);  // time for the next primary to remove our `primary` label
    Duration recheck_after = std::chrono::seconds(10);  // recheck the others' labels after a promotion
    Duration relabel = std::chrono::minutes(10);        // rewrite the own label while primary
  };
  LabelPublisher(std::unique_ptr<PodApi> api, Options options);
  ~LabelPublisher() override;

  void Opening(const std::vector<election::Name>& others, bool released) override;
  void Publish(const RoleUpdate& news) override;
  void Warn(const std::string& reason, const std::string& note) override;
  void AskLeaving(std::vector<election::Name> members,
                  std::function<void(std::vector<election::Name>)> done) override;
  std::string Problem() const override;

  // Makes the kubelet update mounted ConfigMaps now, by touching the pod; otherwise that takes a minute or
  // two. Tried once, since a failure only delays the update.
  void RefreshMountedFiles();

  // Waits up to `patience` for pending updates, then stops the thread.
  void Stop(Duration patience);

 private:
  struct Shared;
  std::shared_ptr<Shared> shared_;
  std::thread thread_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_ROLE_PUBLISHER_H_
