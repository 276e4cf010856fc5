// Publishes the role to Kubernetes: sets the pods' role label, by which Services route to the primary and the
// replicas, and posts Events.
//
//   LabelPublisher publisher(std::make_unique<KubePodApi>(...), {.self = "pg-0"});
//   publisher.Opening({"pg-1", "pg-2"}, true);                // before a promotion; the former primary first
//   publisher.Publish({.role = Role::kPrimary, .epoch = 7, .why = "..."});
//
// Level-triggered: it keeps the desired state and retries until it is reached. Just before the database is
// opened, it removes the label `primary` from the former primary (whose agent may be frozen) and sets it
// here. That changes endpoints three times, and kube-proxy waits a second after the first. So the primary's
// Service is first pinned to this pod, which is one change, and selects the label again once that is right.
// Every member that publishes a role later undoes a pin that was left behind.
// The database accepts no write until it is open, and early sessions survive the promotion. If the opening
// fails, the label is reverted. Nothing waits for this class: a promotion must not depend on the API server.
//
// While the cluster follows a source, its holder has the label `standby_leader`, which it takes off the others
// in the same way. Neither the primary's Service nor that of the replicas selects it.
//
// Rechecks find a holder's label that a late request or a person has set or removed. They only read, because
// a write from a node that is cut off may arrive when it has a successor. The repair waits a moment, in which a
// primary that was cut off or frozen learns that it was replaced. To spare the API server, they are rare unless
// the kubelet's file of the pod's labels disagrees with the role.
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

#include "agent/driver/interfaces.h"
#include "agent/runtime/base/part.h"
#include "agent/runtime/base/pod_api.h"

namespace mainstay::agent {

class LabelPublisher : public RolePublisher, public Part {
 public:
  struct Options {
    std::string self;  // own pod
    bool events = true;
    bool pins_service = false;
    Duration call_timeout = std::chrono::seconds(2);
    Duration retry_least = std::chrono::milliseconds(200);
    Duration retry_most = std::chrono::seconds(5);
    Duration undo = std::chrono::seconds(15);  // revert an Opening that no Publish follows
    Duration leave = std::chrono::seconds(3);  // time for the next primary to remove our `primary` label
    Duration recheck_after = std::chrono::seconds(10);  // the first recheck, and each look at the file
    Duration recheck_all = std::chrono::minutes(10);    // rechecks that the file gives no cause for
    Duration repair_after = std::chrono::seconds(3);
    Duration pin_timeout = std::chrono::milliseconds(500);  // the labels wait for the pin no longer
    Duration pin_lead = std::chrono::milliseconds(200);  // for the pin to reach kube-proxy before the labels
    Duration pin_hold = std::chrono::seconds(1);         // for the labels to reach the endpoints' controller
  };
  LabelPublisher(std::unique_ptr<PodApi> api, Options options);
  ~LabelPublisher() override;

  void Opening(const std::vector<election::Name>& others, bool released) override;
  void Publish(const RoleUpdate& news) override;
  void Warn(const std::string& reason, const std::string& note) override;
  void AskLeaving(std::vector<election::Name> members,
                  std::function<void(std::vector<election::Name>)> done) override;
  void AskHandoverDelay(std::function<void(Duration)> done) override;
  std::string Problem() const override;

  // Makes the kubelet update mounted ConfigMaps now, by touching the pod; otherwise that takes a minute or
  // two. Tried once, since a failure only delays the update.
  void RefreshMountedFiles();

  // Waits up to `patience` for pending updates, then stops the thread.
  bool Stop(Duration patience) final;

 private:
  struct Shared;
  std::shared_ptr<Shared> shared_;
  std::thread thread_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_ROLE_PUBLISHER_H_
