// The coordinator's view of all clusters: the discovered agents, and each one's latest status and its age. It
// is only a cache, complete again as soon as every agent has reported once.
//
//   fleet.AddAgent("unix:/run/a.sock", "");         // from discovery
//   fleet.OnStatus("unix:/run/a.sock", status, now);   // from the agent's stream
//   fleet.List(request, now)
//
// No I/O and no clock: callers pass the time. Errors, each with a remedy: kNotFound, kInvalidArgument (the
// name exists in two namespaces), kUnavailable (not all agents were tried yet).
#ifndef MAINSTAY_LIB_COORDINATOR_FLEET_H_
#define MAINSTAY_LIB_COORDINATOR_FLEET_H_

#include <compare>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/coordinator/leader_state.h"
#include "lib/engine/description.h"
#include "mainstay/v1/coordinator.pb.h"

namespace mainstay::coordinator {

inline constexpr int kMaxPage = 1000;
inline constexpr size_t kMaxPageBytes = 160 * 1024;  // a page that would be longer ends earlier
inline constexpr int kMaxUnheard = 100;

struct ClusterKey {
  std::string ns;  // "" outside Kubernetes, or "A", "B", ... if several clusters there share a name
  std::string name;
  friend auto operator<=>(const ClusterKey&, const ClusterKey&) = default;
  std::string ToString() const { return ns.empty() ? name : ns + "/" + name; }
};

// One agent that was found.
struct Agent {
  std::string address;
  std::string ns;
  v1::AgentLink link = v1::AGENT_LINK_CONNECTING;
  std::string problem;                       // why it is down
  MonoTime heard_at;                         // the distant past: never
  std::shared_ptr<const v1::Status> status;  // its latest report; null: none yet
  ClusterKey key;                            // of its cluster, once it has reported
};

// A member of a cluster. `agent` is null if the member is known only from other members' reports.
struct Member {
  std::string name;
  const Agent* agent = nullptr;
  std::string address;
  bool up() const { return agent != nullptr && agent->link == v1::AGENT_LINK_UP; }
  const v1::Status* status() const { return agent == nullptr ? nullptr : agent->status.get(); }
};

// A snapshot of a cluster. Its pointers are valid until the fleet changes.
struct ClusterState {
  ClusterKey key;
  std::vector<Member> members;  // by name; those without an agent last
  const Member* leader = nullptr;
  int64_t epoch = 0;  // the highest that any member reported
  std::string engine;
  bool paused = false;
  bool following = false;  // it follows a source, so `leader` is a standby leader
  std::string source;      // the address that it follows
  std::string problem;     // set if another cluster has the same name
  const Member* Find(const std::string& name) const;
  const engine::Description& description() const { return engine::Describe(engine); }
  std::string leader_word() const { return LeaderWord(engine, following); }
  std::string leader_name() const { return leader == nullptr ? "" : leader->name; }
};

class Fleet {
 public:
  // ---- what happens ----
  void AddAgent(const std::string& address, const std::string& ns);
  void Lost(const std::string& address);  // no longer found
  void OnStatus(const std::string& address, std::shared_ptr<const v1::Status> status, MonoTime now);
  void Failed(const std::string& address, const std::string& problem);
  void SetPlan(const ClusterKey& key, const std::string& plan_id);  // "" : none runs

  // nullopt until the agent has reported.
  std::optional<ClusterKey> ClusterOf(const std::string& address) const;
  absl::StatusOr<ClusterKey> Resolve(const v1::ClusterRef& ref) const;
  // Like Resolve, but refuses while another cluster has, or may have, the same name.
  absl::StatusOr<ClusterKey> ResolveForChange(const v1::ClusterRef& ref) const;
  // True if another cluster has the same name.
  bool HasNameConflict(const ClusterKey& key) const;
  // The key must be one of Resolve or Keys.
  ClusterState Now(const ClusterKey& key, MonoTime now) const;
  bool Has(const ClusterKey& key) const { return clusters_.count(key) > 0; }
  std::vector<ClusterKey> Keys() const;
  absl::StatusOr<v1::ListClustersReply> List(const v1::ListClustersRequest& request, MonoTime now) const;
  v1::ClusterSummary Summary(const ClusterKey& key, MonoTime now) const;
  std::vector<v1::AgentView> Members(const ClusterKey& key, MonoTime now) const;
  // The number of discovered agents that have neither reported nor failed yet.
  size_t untried() const { return untried_; }

  // Detects changes in the clusters that have reported since the last call. Watchers call it before serial()
  // and ChangedAfter(). It is deferred because otherwise each status would cost as much as listing its
  // cluster.
  void Settle(MonoTime now);
  // Increases with each change that watchers receive.
  uint64_t serial() const { return serial_; }
  // Keys that changed after `since`, oldest first, at most `limit`; *upto is what to give next time.
  std::vector<ClusterKey> ChangedAfter(uint64_t since, size_t limit, uint64_t* upto) const;

 private:
  struct Cluster {
    std::set<std::string> addresses;
    uint64_t changed = 0;
    uint64_t shape = 0;  // hash of what watchers receive, without ages and positions
    std::string plan_id;
    bool heard = false;     // it is in heard_
    bool namesake = false;  // another cluster has its name
  };
  absl::Status TooEarly() const;
  void Place(const ClusterKey& name);
  void Unname(const ClusterKey& name, const std::string& address);
  void Move(Agent* agent, const ClusterKey& key);
  std::string DescribeNameConflict(const std::string& name) const;
  void Touch(const ClusterKey& key);
  void Mark(const ClusterKey& key, Cluster* cluster);

  std::unordered_map<std::string, Agent> agents_;      // by address
  std::set<std::string> unheard_;                      // addresses of those without a status
  std::map<ClusterKey, std::set<std::string>> named_;  // addresses by reported namespace and name
  std::map<ClusterKey, Cluster> clusters_;
  std::map<uint64_t, ClusterKey> order_;  // by their last change
  std::vector<ClusterKey> heard_;         // since Settle; may name some that are gone
  uint64_t serial_ = 0;
  size_t untried_ = 0;
};

// ---- helpers ----

// True if the agent reports being primary or standby leader, and its lease has not expired since that report.
bool Leads(const Agent& agent, MonoTime now);
// How many replicas should acknowledge each write, at most the number available. 0 in async mode, and
// while the cluster follows a source.
int SyncGoal(const ClusterState& cluster);
v1::ClusterSummary Summarize(const ClusterState& cluster, const std::string& plan_id);
v1::AgentView View(const ClusterState& cluster, const Member& member, MonoTime now);

// A watcher's place in the fleet's changes.
class Cursor {
 public:
  explicit Cursor(v1::WatchClustersRequest request) : request_(std::move(request)) {}
  // At most `limit` events that this watcher has not received yet.
  std::vector<v1::ClusterEvent> Next(Fleet& fleet, MonoTime now, size_t limit);

 private:
  bool Wanted(const ClusterKey& key) const;
  const v1::WatchClustersRequest request_;
  uint64_t since_ = 0;
  uint64_t synced_at_ = 0;  // the serial when the call came; 0: not begun
  bool synced_ = false;
  std::set<ClusterKey> told_;
};

}  // namespace mainstay::coordinator

#endif  // MAINSTAY_LIB_COORDINATOR_FLEET_H_
