#include "lib/coordinator/same_name.h"

#include <algorithm>
#include <cstdlib>

#include "google/protobuf/util/time_util.h"

namespace mainstay::coordinator {
namespace {

using google::protobuf::util::TimeUtil;

constexpr int64_t kSameTermMs = 2000;  // records of older releases keep whole seconds

enum class Terms : uint8_t { kUnknown, kSame, kOther };

// A lock gives each epoch to one member at one time, so histories that disagree on an epoch come from two
// locks.
Terms CompareTerms(const v1::Status& a, const v1::Status& b) {
  for (int i = a.history_size() - 1; i >= 0; --i) {
    const v1::HistoryEntry& mine = a.history(i);
    for (const v1::HistoryEntry& other : b.history()) {
      if (other.epoch() != mine.epoch() || !mine.has_time() || !other.has_time()) continue;
      const int64_t apart =
          TimeUtil::TimestampToMilliseconds(mine.time()) - TimeUtil::TimestampToMilliseconds(other.time());
      return std::abs(apart) <= kSameTermMs && mine.holder() == other.holder() ? Terms::kSame : Terms::kOther;
    }
  }
  return Terms::kUnknown;
}

bool Lists(const v1::Status& status, const std::string& member) {
  return std::any_of(status.members().begin(), status.members().end(),
                     [&](const v1::MemberStatus& row) { return row.name() == member; });
}

// Scores the evidence that two agents share a cluster. Only for agents that AreOfTwoClusters does not
// separate.
int Likeness(const Agent& a, const Agent& b) {
  const v1::Status &x = *a.status, &y = *b.status;
  const bool data = !x.database().system_id().empty() && x.database().system_id() == y.database().system_id();
  return (CompareTerms(x, y) == Terms::kSame ? 4 : 0) + (data ? 2 : 0) +
         (x.lock().where() == y.lock().where() ? 1 : 0);
}

}  // namespace

bool AreOfTwoClusters(const Agent& a, const Agent& b) {
  const v1::Status &x = *a.status, &y = *b.status;
  const Terms terms = CompareTerms(x, y);
  if (terms == Terms::kOther) return true;
  const std::string &mine = x.database().system_id(), &other = y.database().system_id();
  // A single cluster also shows two system ids while a member still has another cluster's data.
  // So it does after a major upgrade, which the member with the former data knows of.
  const bool upgraded = x.database().former_data() != y.database().former_data() && terms == Terms::kSame;
  const bool other_data = !mine.empty() && !other.empty() && mine != other && !upgraded;
  const bool strangers = !Lists(x, y.member()) && !Lists(y, x.member());
  if (other_data && (strangers || x.lock().where() != y.lock().where())) return true;
  // A member that moves is known by two addresses until the former one fails.
  const bool namesakes = x.member() == y.member() && x.identity() != y.identity() &&
                         a.link == v1::AGENT_LINK_UP && b.link == v1::AGENT_LINK_UP;
  return namesakes && (other_data || terms == Terms::kUnknown);
}

std::vector<std::vector<const Agent*>> SplitByCluster(const std::vector<const Agent*>& agents) {
  std::vector<const Agent*> order = agents;
  // Place agents without a history last: they give the least evidence.
  std::stable_sort(order.begin(), order.end(), [](const Agent* a, const Agent* b) {
    return (a->status->history_size() > 0) > (b->status->history_size() > 0);
  });
  std::vector<std::vector<const Agent*>> out;
  for (const Agent* agent : order) {
    std::vector<const Agent*>* best = nullptr;
    int likeness = -1;
    for (std::vector<const Agent*>& group : out) {
      int like = 0;
      for (const Agent* other : group)
        like = like < 0 || AreOfTwoClusters(*agent, *other) ? -1 : std::max(like, Likeness(*agent, *other));
      if (like <= likeness) continue;
      likeness = like;
      best = &group;
    }
    (best == nullptr ? out.emplace_back() : *best).push_back(agent);
  }
  // Sort by address, so that the order does not depend on which agents have a history.
  const auto first = [](const std::vector<const Agent*>& group) {
    return (*std::min_element(group.begin(), group.end(),
                              [](const Agent* a, const Agent* b) { return a->address < b->address; }))
        ->address;
  };
  std::sort(out.begin(), out.end(), [&](const auto& a, const auto& b) { return first(a) < first(b); });
  return out;
}

bool ClusterIdentityChanged(const v1::Status& before, const v1::Status& now) {
  const auto newest = [](const v1::Status& s) {
    return s.history_size() == 0 ? 0 : s.history(s.history_size() - 1).epoch();
  };
  return before.member() != now.member() || before.identity() != now.identity() ||
         before.history_size() != now.history_size() || newest(before) != newest(now) ||
         before.database().system_id() != now.database().system_id() ||
         before.lock().where() != now.lock().where();
}

}  // namespace mainstay::coordinator
