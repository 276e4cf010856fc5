// Tracks whether the replicas of quorum queues and streams have caught up, that is, reached the commit index
// that their leader reported in an earlier query. Pure.
//
// A queue counts as behind again when its members change, a replica starts or stops running or following, or a broker
// restarts. Otherwise caught-up queues are queried only in turns, to find a replica that has fallen behind since.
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
  static constexpr int64_t kRecheckAfter = 10;  // calls of Update
  static constexpr size_t kRechecks = 4;        // for each call of Update

  // Updates the list of queues. `starts` is any text that changes when a broker restarts.
  void Update(const std::vector<rabbitmq::ReplicatedQueue>& queues, const std::string& starts);
  // Queues whose replicas are not known to be complete, then those whose turn it is; at most `max`: ask for these.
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
    bool just_declared = false;  // QueueFacts has it
    int64_t asked_in = 0;        // the round
    std::vector<std::string> behind;
    std::vector<std::string> non_voters;
    std::string unclear;
  };
  static std::string Key(const std::string& vhost, const std::string& queue) { return vhost + '\0' + queue; }

  std::map<std::string, Entry> entries_;
  std::string starts_;
  int64_t round_ = 0;  // calls of Update
};

}  // namespace mainstay::rabbitmq::cluster

#endif  // MAINSTAY_LIB_RABBITMQ_CLUSTER_REPLICA_PROGRESS_H_
