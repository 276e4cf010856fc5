// The clusters that a coordinator knows of: what was found, what each agent told last, and how old that is.
// Nothing in it is truth of its own; an empty one is right again as soon as every agent was heard once.
//
//   fleet.AddAgent("unix:/run/a.sock", "");            // by a finder
//   fleet.Heard("unix:/run/a.sock", status, now);   // by the agent's stream
//   fleet.List(request, now)
//
// Pure: time comes in with each call. Not thread-safe. Errors: kNotFound and
// kInvalidArgument (a name that two namespaces have), kUnavailable (too early to tell), each with its remedy.
#ifndef MAINSTAY_LIB_COORDINATOR_FLEET_H_
#define MAINSTAY_LIB_COORDINATOR_FLEET_H_

#include <compare>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "mainstay/v1/coordinator.pb.h"

namespace mainstay::coordinator {

inline constexpr int kMaxPage = 1000;
inline constexpr size_t kMaxPageBytes = 160 * 1024;  // a page that would be longer ends earlier
inline constexpr int kMaxUnheard = 100;

struct ClusterKey {
  std::string ns;  // "" outside Kubernetes; "A", "B", ... of clusters there that have one name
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
  std::shared_ptr<const v1::Status> status;  // what it told last; null: never
  ClusterKey key;                            // of its cluster, once it was heard
};

// A member of a cluster. `agent` null: only others tell of it.
struct Member {
  std::string name;
  const Agent* agent = nullptr;
  std::string address;
  bool up() const { return agent != nullptr && agent->link == v1::AGENT_LINK_UP; }
  const v1::Status* status() const { return agent == nullptr ? nullptr : agent->status.get(); }
};

// A cluster at one moment; pointers are good until the fleet changes.
struct ClusterNow {
  ClusterKey key;
  std::vector<Member> members;  // by name, those never heard of last
  const Member* leader = nullptr;
  int64_t epoch = 0;  // the highest that any member told
  std::string engine;
  bool paused = false;
  std::string problem;  // of the cluster's name; "" : none
  const Member* Find(const std::string& name) const;
  std::string leader_name() const { return leader == nullptr ? "" : leader->name; }
};

class Fleet {
 public:
  // ---- what happens ----
  void AddAgent(const std::string& address, const std::string& ns);
  void Lost(const std::string& address);  // no longer found
  void Heard(const std::string& address, std::shared_ptr<const v1::Status> status, MonoTime now);
  void Failed(const std::string& address, const std::string& problem);
  void SetPlan(const ClusterKey& key, const std::string& plan_id);  // "" : none runs

  // ---- what is known ----
  // Of an agent that was heard.
  std::optional<ClusterKey> ClusterOf(const std::string& address) const;
  absl::StatusOr<ClusterKey> Resolve(const v1::ClusterRef& ref) const;
  // The same for a change: refused while another cluster has the name, or may have it.
  absl::StatusOr<ClusterKey> ResolveForChange(const v1::ClusterRef& ref) const;
  // It shares its name with another cluster.
  bool HasNamesake(const ClusterKey& key) const;
  // The key must be one of Resolve or Keys.
  ClusterNow Now(const ClusterKey& key, MonoTime now) const;
  bool Has(const ClusterKey& key) const { return clusters_.count(key) > 0; }
  std::vector<ClusterKey> Keys() const;
  absl::StatusOr<v1::ListClustersReply> List(const v1::ListClustersRequest& request, MonoTime now) const;
  v1::ClusterSummary Summary(const ClusterKey& key, MonoTime now) const;
  std::vector<v1::AgentView> Members(const ClusterKey& key, MonoTime now) const;
  // Agents found that were neither heard nor failed yet.
  size_t untried() const { return untried_; }

  // Looks what changed of the clusters that were heard of since the last time: for watchers, before the two
  // below. Each status would else cost as much as a list of its cluster.
  void Settle(MonoTime now);
  // Rises with each change that a watcher is told of.
  uint64_t serial() const { return serial_; }
  // Keys that changed after `since`, oldest first, at most `limit`; *upto is what to give next time.
  std::vector<ClusterKey> ChangedAfter(uint64_t since, size_t limit, uint64_t* upto) const;

 private:
  struct Cluster {
    std::set<std::string> addresses;
    uint64_t changed = 0;
    uint64_t shape = 0;  // of what a watcher is told, ages and positions left out
    std::string plan_id;
    bool heard = false;     // it is in heard_
    bool namesake = false;  // another cluster has its name
  };
  absl::Status TooEarly() const;
  void Place(const ClusterKey& name);
  void Unname(const ClusterKey& name, const std::string& address);
  void Move(Agent* agent, const ClusterKey& key);
  std::string Namesakes(const std::string& name) const;
  void Touch(const ClusterKey& key);
  void Mark(const ClusterKey& key, Cluster* cluster);

  std::map<std::string, Agent> agents_;                // by address
  std::map<ClusterKey, std::set<std::string>> named_;  // addresses by namespace and name, as agents tell them
  std::map<ClusterKey, Cluster> clusters_;
  std::map<uint64_t, ClusterKey> order_;  // by their last change
  std::vector<ClusterKey> heard_;         // since Settle; may name some that are gone
  uint64_t serial_ = 0;
  size_t untried_ = 0;
};

// ---- parts of it that stand alone ----

// It leads and its permission has not run out since it told so.
bool Leads(const Agent& agent, MonoTime now);
// How many standbys shall acknowledge each write: no more than there are. 0 also where none has to.
int SyncGoal(const ClusterNow& cluster);
v1::ClusterSummary Summarize(const ClusterNow& cluster, const std::string& plan_id);
v1::AgentView View(const ClusterNow& cluster, const Member& member, MonoTime now);

// A watcher's place in the fleet's changes.
class Cursor {
 public:
  explicit Cursor(v1::WatchClustersRequest request) : request_(std::move(request)) {}
  // What it has not been told, at most `limit` events.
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
