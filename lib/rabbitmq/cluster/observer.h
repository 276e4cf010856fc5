// Collects the local member's facts from its disk, its broker's process and Erlang distribution calls.
//
// If the broker answers only some of the calls, its state is reported as unknown. Observe takes up to a few
// seconds when the broker is frozen.
#ifndef MAINSTAY_LIB_RABBITMQ_CLUSTER_OBSERVER_H_
#define MAINSTAY_LIB_RABBITMQ_CLUSTER_OBSERVER_H_

#include <string>
#include <vector>

#include "lib/rabbitmq/cluster/disk.h"
#include "lib/rabbitmq/cluster/interfaces.h"
#include "lib/rabbitmq/cluster/plan/facts.h"
#include "lib/rabbitmq/control/control.h"

namespace mainstay::rabbitmq::cluster {

class Observer {
 public:
  // All outlive this.
  Observer(std::string name, std::string node, BrokerControl* broker, rabbitmq::Control* control, Disk* disk)
      : name_(std::move(name)), node_(std::move(node)), broker_(*broker), control_(*control), disk_(*disk) {}

  // Not ok: disk or process could not be inspected; nothing may be decided.
  absl::StatusOr<MemberFacts> Observe();

  // Why the last Observe reported the broker or its critical queues as unknown; "": it did not.
  const std::string& problem() const { return problem_; }
  // Why the broker must not start, as of the last Observe (CheckNoDataNearby); "": it may.
  const std::string& unknown_data() const { return unknown_data_; }

 private:
  absl::Status OfDisk(MemberFacts* f);
  void OfBroker(MemberFacts* f);
  absl::Status WhenReady(MemberFacts* f);
  absl::StatusOr<std::vector<std::string>> Critical();

  const std::string name_, node_;
  BrokerControl& broker_;
  rabbitmq::Control& control_;
  Disk& disk_;
  std::string start_;      // the run that the fields below refer to
  bool answered_ = false;  // the broker has answered at least once
  bool was_ready_ = false;
  std::string problem_;
  std::string unknown_data_;
};

}  // namespace mainstay::rabbitmq::cluster

#endif  // MAINSTAY_LIB_RABBITMQ_CLUSTER_OBSERVER_H_
