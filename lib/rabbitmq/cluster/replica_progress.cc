#include "lib/rabbitmq/cluster/replica_progress.h"

#include <algorithm>

#include "absl/algorithm/container.h"

namespace mainstay::rabbitmq::cluster {

using rabbitmq::ReplicaProgress;
using rabbitmq::ReplicatedQueue;

void Progress::Update(const std::vector<ReplicatedQueue>& queues, const std::string& starts) {
  std::map<std::string, Entry> next;
  for (const ReplicatedQueue& q : queues) {
    Entry& e = next[Key(q.vhost, q.name)];
    const auto before = entries_.find(Key(q.vhost, q.name));
    if (before != entries_.end() && starts == starts_ && before->second.queue.members == q.members &&
        before->second.queue.online == q.online && before->second.queue.not_following == q.not_following)
      e = std::move(before->second);
    else
      e.behind = q.online;
    if (before == entries_.end()) e.just_declared = round_ > 0 && starts == starts_;
    e.queue = q;
  }
  entries_ = std::move(next);
  starts_ = starts;
  ++round_;
}

std::vector<ReplicatedQueue> Progress::ToAsk(size_t max) const {
  std::vector<ReplicatedQueue> out;
  std::vector<const Entry*> due;
  for (const auto& [key, e] : entries_) {
    if (out.size() == max) break;
    if (e.queue.leader.empty()) continue;
    if (!e.complete)
      out.push_back(e.queue);
    else if (round_ - e.asked_in >= kRecheckAfter)
      due.push_back(&e);
  }
  const size_t rechecks = std::min({due.size(), kRechecks, max - out.size()});
  std::partial_sort(due.begin(), due.begin() + static_cast<ptrdiff_t>(rechecks), due.end(),
                    [](const Entry* a, const Entry* b) { return a->asked_in < b->asked_in; });
  for (size_t i = 0; i < rechecks; ++i) out.push_back(due[i]->queue);
  return out;
}

void Progress::Answer(const std::string& vhost, const std::string& queue,
                      const std::vector<ReplicaProgress>& replicas) {
  const auto it = entries_.find(Key(vhost, queue));
  if (it == entries_.end()) return;
  Entry& e = it->second;
  e.unclear.clear();
  e.asked_in = round_;
  e.non_voters.clear();
  for (const ReplicaProgress& r : replicas)
    if (!r.votes) e.non_voters.push_back(r.node);
  const auto leader = std::find_if(replicas.begin(), replicas.end(), [](const auto& r) { return r.leader; });
  e.behind = e.queue.online;
  e.complete = false;
  e.just_declared = e.just_declared && !e.target && leader != replicas.end();
  if (leader == replicas.end()) return;
  if (!e.target) {
    e.target = leader->commit;  // the next answer is compared with this
    return;
  }
  // A leader has all that was committed, unless the queue was deleted and declared again.
  e.target = std::min(*e.target, leader->last);
  for (const ReplicaProgress& r : replicas) {
    // A former leader can have a long log that is not the queue's. Non-voters are reported on their own.
    if (r.votes && absl::c_linear_search(e.queue.not_following, r.node)) continue;
    if (r.running && r.last >= *e.target) std::erase(e.behind, r.node);
  }
  e.complete = e.behind.empty();
  if (e.complete) e.target = leader->commit;
}

void Progress::Unanswered(const std::string& vhost, const std::string& queue, const std::string& why) {
  const auto it = entries_.find(Key(vhost, queue));
  if (it == entries_.end()) return;
  Entry& e = it->second;
  if (e.complete) e.behind = e.queue.online;
  e.complete = e.just_declared = false;
  e.unclear = why;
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
                   .unclear = e.unclear,
                   .just_declared = e.just_declared,
                   .non_voters = e.non_voters});
  return out;
}

}  // namespace mainstay::rabbitmq::cluster
