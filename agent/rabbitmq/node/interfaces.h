// The seams of RabbitMQ's agent: what the care for the cluster (formation, restarts, repairs) needs of this
// node, and what the agent needs of that care.
//
// Thread rules: as stated at each. Nothing here blocks; what is waited for has a deadline.
#ifndef MAINSTAY_AGENT_RABBITMQ_NODE_INTERFACES_H_
#define MAINSTAY_AGENT_RABBITMQ_NODE_INTERFACES_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "agent/config/config.h"
#include "lib/base/time.h"
#include "lib/metrics/metrics.h"
#include "lib/rabbitmq/conf/conf.h"
#include "lib/rabbitmq/control/control.h"
#include "lib/rabbitmq/probe/probe_state.h"
#include "lib/rpc/port/port.h"

namespace mainstay::agent {

// What is known of this node at one moment; immutable once it was published.
struct NodeView {
  rabbitmq::Facts facts;
  rabbitmq::NodeHealth health;
  bool shim_connected = false;
  bool running = false;              // its process, as the shim says
  bool blank = false;                // there is no data
  bool pod_ending = false;           // its container was told to end
  uint64_t starts = 0;               // by this agent, or found running: tells one run from the next
  std::string version;               // "3.10.8"; "" : not known
  std::string cluster_id;            // "" : not known
  rabbitmq::ClusterMembers members;  // as it saw them last
  int failed_starts = 0;             // in a row: it ended before it was ready
};

// This node. View from any thread; the rest, and all answers, on the loop.
class NodePort {
 public:
  using Done = std::function<void(const absl::Status&)>;
  virtual ~NodePort() = default;
  virtual std::shared_ptr<const NodeView> View() const = 0;
  // The process was executed (ok), not: it is ready. FailedPrecondition: it runs, or something is under way.
  virtual void Start(const rabbitmq::StartPlan& plan, Done done) = 0;
  // In good order; after `patience` it is killed.
  virtual void Stop(Duration patience, Done done) = 0;
  // Renames what there is of data, so that the next start is a blank one. It must not run.
  virtual void SetDataAside(Done done) = 0;
  // What is being done with it, for /readyz and status: "joining rabbit@a"; "" : nothing.
  virtual void SetDoing(const std::string& sentence) = 0;
  // It has no data and must not be started: nobody of its cluster answers.
  virtual void SetWaits(bool waits) = 0;
  // Why it must serve nobody: it is the smaller side of two clusters; "" : it may.
  virtual void SetTakenOut(const std::string& why) = 0;
  // What must be done before clients come: "the definitions of FILE are loaded"; "": nothing.
  virtual void SetLoading(const std::string& sentence) = 0;
};

// The care for the cluster. All on the loop.
class Maintenance {
 public:
  virtual ~Maintenance() = default;
  virtual void Begin(NodePort* node) = 0;
  // The configuration was read again: what is reloadable of it is in force.
  virtual void Configure(const Config& config) = 0;
  // After each poll of the node, and at once after a start or an end of its process.
  virtual void OnNode(const NodeView& view) = 0;
  // The container was told to end: call `may_stop` (once) when its broker may go.
  virtual void OnEnding(std::function<void()> may_stop) = 0;
  virtual void Submit(const rpc::AdminCommand& command, std::function<void(rpc::AdminAnswer)> done) = 0;
  virtual void FillStatus(rpc::StatusView* view) = 0;
  // When it changes, the status is published again at once.
  virtual std::string ShownKey() const { return ""; }
  // This member does the cluster's maintenance; a node alone does its own.
  virtual bool Leads() const { return true; }
  // This member's facts for the other agents. Any thread.
  virtual absl::StatusOr<std::string> Facts() const { return absl::UnavailableError("this node is alone"); }
  virtual void WriteMetrics(metrics::Writer& w) = 0;
  // False: something did not end in time.
  virtual bool End(Duration patience) = 0;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_NODE_INTERFACES_H_
