// Whether the replicas of quorum queues and streams have caught up: each has, by now, what its leader knew to be
// committed when it was asked before. Pure.
//
// A queue that was seen complete stays so until its members, who of them runs, or a member's start changes;
// so nothing is asked of queues at rest. Thread rules: one thread.
#ifndef MAINSTAY_LIB_RABBITMQ_CLUSTER_REPLICA_PROGRESS_H_
#define MAINSTAY_LIB_RABBITMQ_CLUSTER_REPLICA_PROGRESS_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/rabbitmq/cluster/plan/facts.h"
#include "lib/rabbitmq/control/queues.h"

namespace mainstay::rabbitmq::cluster {

class Progress {
 public:
  // What is new of the queues; `starts` (of all brokers, in any form) tells one run from the next.
  void Update(const std::vector<rabbitmq::ReplicatedQueue>& queues, const std::string& starts);
  // Queues whose replicas are not known to be complete, at most `max`: ask for these.
  std::vector<rabbitmq::ReplicatedQueue> ToAsk(size_t max) const;
  void Answer(const std::string& vhost, const std::string& queue,
              const std::vector<rabbitmq::ReplicaProgress>& replicas);
  // The broker cannot tell how far its replicas are: they stay behind, and `why` is reported.
  void Unanswered(const std::string& vhost, const std::string& queue, const std::string& why);
  // The queues as the plan wants them. What was not asked yet is behind.
  std::vector<QueueFacts> Facts() const;

 private:
  struct Entry {
    rabbitmq::ReplicatedQueue queue;
    std::optional<int64_t> target;  // to be reached; nothing: not asked yet
    bool complete = false;
    std::vector<std::string> behind;
    std::string unclear;
  };
  static std::string Key(const std::string& vhost, const std::string& queue) { return vhost + '\0' + queue; }

  std::map<std::string, Entry> entries_;
  std::string starts_;
};

}  // namespace mainstay::rabbitmq::cluster

#endif  // MAINSTAY_LIB_RABBITMQ_CLUSTER_REPLICA_PROGRESS_H_
