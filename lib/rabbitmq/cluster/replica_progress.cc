#include "lib/rabbitmq/cluster/replica_progress.h"

#include <algorithm>

namespace mainstay::rabbitmq::cluster {

using rabbitmq::ReplicaProgress;
using rabbitmq::ReplicatedQueue;

void Progress::Update(const std::vector<ReplicatedQueue>& queues, const std::string& starts) {
  std::map<std::string, Entry> next;
  for (const ReplicatedQueue& q : queues) {
    Entry& e = next[Key(q.vhost, q.name)];
    const auto before = entries_.find(Key(q.vhost, q.name));
    if (before != entries_.end() && starts == starts_ && before->second.queue.members == q.members &&
        before->second.queue.online == q.online)
      e = std::move(before->second);
    else
      e.behind = q.online;
    e.queue = q;
  }
  entries_ = std::move(next);
  starts_ = starts;
}

std::vector<ReplicatedQueue> Progress::ToAsk(size_t max) const {
  std::vector<ReplicatedQueue> out;
  for (const auto& [key, e] : entries_) {
    if (out.size() == max) break;
    if (!e.complete && !e.queue.leader.empty()) out.push_back(e.queue);
  }
  return out;
}

void Progress::Answer(const std::string& vhost, const std::string& queue,
                      const std::vector<ReplicaProgress>& replicas) {
  const auto it = entries_.find(Key(vhost, queue));
  if (it == entries_.end()) return;
  Entry& e = it->second;
  e.unclear.clear();
  const auto leader = std::find_if(replicas.begin(), replicas.end(), [](const auto& r) { return r.leader; });
  e.behind = e.queue.online;
  if (leader == replicas.end()) return;
  if (!e.target) {
    e.target = leader->commit;  // the next answer is compared with this
    return;
  }
  for (const ReplicaProgress& r : replicas)
    if (r.running && r.last >= *e.target) std::erase(e.behind, r.node);
  e.complete = e.behind.empty();
  if (e.complete) e.target.reset();
}

void Progress::Unanswered(const std::string& vhost, const std::string& queue, const std::string& why) {
  const auto it = entries_.find(Key(vhost, queue));
  if (it != entries_.end()) it->second.unclear = why;
}

std::vector<QueueFacts> Progress::Facts() const {
  std::vector<QueueFacts> out;
  for (const auto& [key, e] : entries_)
    out.push_back({.vhost = e.queue.vhost,
                   .name = e.queue.name,
                   .stream = e.queue.stream,
                   .declared_size = e.queue.declared_size,
                   .members = e.queue.members,
                   .online = e.queue.online,
                   .behind = e.complete ? std::vector<std::string>() : e.behind,
                   .leader = e.queue.leader,
                   .unclear = e.unclear});
  return out;
}

}  // namespace mainstay::rabbitmq::cluster
