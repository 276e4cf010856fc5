// Tracks whether the replicas of quorum queues and streams have caught up, that is, reached the commit index
// that their leader reported in an earlier query. Pure.
//
// A caught-up queue is not queried again until its members or online replicas change, or a broker restarts.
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
  // Updates the list of queues. `starts` is any text that changes when a broker restarts.
  void Update(const std::vector<rabbitmq::ReplicatedQueue>& queues, const std::string& starts);
  // Queues whose replicas are not known to be complete, at most `max`: ask for these.
  std::vector<rabbitmq::ReplicatedQueue> ToAsk(size_t max) const;
  void Answer(const std::string& vhost, const std::string& queue,
              const std::vector<rabbitmq::ReplicaProgress>& replicas);
  // The broker cannot tell how far its replicas are: they stay behind, and `why` is reported.
  void Unanswered(const std::string& vhost, const std::string& queue, const std::string& why);
  // The queues for the planner. A queue that was not queried yet counts as behind.
  std::vector<QueueFacts> Facts() const;

 private:
  struct Entry {
    rabbitmq::ReplicatedQueue queue;
    std::optional<int64_t> target;  // commit index to reach; empty: not queried yet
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
