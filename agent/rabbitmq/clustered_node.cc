#include "agent/rabbitmq/clustered_node.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "agent/rabbitmq/maintenance_line.h"
#include "agent/rabbitmq/node/node.h"
#include "lib/base/log.h"
#include "lib/base/thread.h"
#include "lib/problem/rabbitmq.h"

namespace mainstay::agent {

using rabbitmq::cluster::ClusterPlan;
using rabbitmq::cluster::MaintainerStatus;
using rabbitmq::cluster::Request;
using rabbitmq::cluster::RestartKind;
using std::chrono::milliseconds;

namespace {

// How long a call to the broker may still be in flight (lib/rabbitmq/erlang: 3 s).
constexpr Duration kAct = milliseconds(3500);
// A maintenance leader need not be replaced within seconds.
constexpr Duration kShortestLease = milliseconds(10000);
// Time to release the lock and finish a call in flight.
constexpr Duration kEnd = std::chrono::seconds(5);
// The leader examines the cluster every second. After this long, a member may have restarted unseen.
constexpr Duration kExaminedLately = std::chrono::seconds(10);

lease::ElectorOptions ElectorOf(const Config& config) {
  lease::ElectorOptions o;
  o.cluster = config.cluster;
  o.name = config.name;
  o.priority = config.settings.self.priority;
  o.rho = config.settings.rho;
  o.act = kAct;
  o.lease = std::max(config.settings.lease, kShortestLease);
  // What the lease leaves for acting, rounded down.
  o.validity = std::min<Duration>(config.settings.validity, o.lease - kAct - milliseconds(100));
  o.renew = std::min<Duration>(config.settings.renew, o.validity / 3);
  o.retry = config.settings.retry;
  return o;
}

std::vector<rabbitmq::cluster::MaintainerOptions::Peer> MembersOf(const Config& config) {
  std::vector<rabbitmq::cluster::MaintainerOptions::Peer> out = {{config.name, config.rabbitmq.node}};
  for (const ExpectedMember& m : config.members) out.push_back({m.name, m.node});
  return out;
}

rpc::AdminAnswer AnswerOf(const absl::Status& status) {
  if (status.ok()) return {election::AdminStatus::kAccepted, "started; `mainstay status` shows each step"};
  const bool refused = absl::IsFailedPrecondition(status) || absl::IsUnavailable(status);
  return {refused ? election::AdminStatus::kRefused : election::AdminStatus::kFailed,
          std::string(status.message())};
}

const char* StepText(rabbitmq::cluster::RepairStep step) {
  using rabbitmq::cluster::RepairStep;
  switch (step) {
    case RepairStep::kForget:
      return "step 1 of 5: removing its old node from the cluster, if any";
    case RepairStep::kJoin:
      return "step 2 of 5: joining the cluster";
    case RepairStep::kGrow:
      return "step 3 of 5: adding its queue replicas";
    case RepairStep::kSync:
      return "step 4 of 5: waiting for its replicas to catch up";
    case RepairStep::kRebalance:
      return "step 5 of 5: rebalancing queue leaders";
  }
  return "";
}

// Draining and shrinking alternate, so they count as one step.
const char* StepText(rabbitmq::cluster::RemovalStep step) {
  using rabbitmq::cluster::RemovalStep;
  switch (step) {
    case RemovalStep::kDrain:
      return "step 1 of 3: draining it";
    case RemovalStep::kShrink:
      return "step 1 of 3: removing its queue replicas";
    case RemovalStep::kStop:
      return "step 2 of 3: stopping its broker";
    case RemovalStep::kForget:
      return "step 3 of 3: removing its node from the cluster";
  }
  return "";
}

}  // namespace

std::vector<std::string> WorkSentences(const MaintainerStatus& s) {
  std::vector<std::string> out;
  if (s.cluster_plan) {
    const ClusterPlan& m = *s.cluster_plan;
    if (m.bootstrap) out.push_back(absl::StrCat(m.bootstrap->name, " is bootstrapping the cluster"));
    if (m.repair) out.push_back(absl::StrCat("repairing ", m.repair->name, ", ", StepText(m.repair->step)));
    if (m.token) out.push_back(absl::StrCat("restart of ", m.token->name, ": ", ToString(m.token->phase)));
    if (m.removal) out.push_back(absl::StrCat("removing ", m.removal->name, ", ", StepText(m.removal->step)));
    if (m.tls_switch)
      out.push_back(absl::StrCat(
          "restart of all brokers ", m.tls.value_or(false) ? "with" : "without", " TLS, step ",
          m.tls_switch == rabbitmq::cluster::TlsSwitch::kStop ? "1 of 2: stopping" : "2 of 2: starting"));
    if (m.force_boot) out.push_back(absl::StrCat("forced boot of ", m.force_boot->name));
  }
  if (!s.sentence.empty()) out.push_back(absl::StrCat("leader: ", s.sentence));
  if (!s.own_sentence.empty() && s.own_row != "run") out.push_back(absl::StrCat("here: ", s.own_sentence));
  out.insert(out.end(), s.findings.begin(), s.findings.end());
  if (!s.trouble.empty()) out.push_back(absl::StrCat("trouble: ", s.trouble));
  return out;
}

// Risks and no warnings, since all of this is usual during maintenance. None has a grace period: a script takes the
// next member down the moment that the check passes.
problem::List StopRisks(const MaintainerStatus& s, const std::string& self, MonoTime now) {
  problem::List out;
  const auto unsafe = [&out](const std::string& why) {
    if (!why.empty())
      problem::Add(&out, problem::kUnsafeToStop, absl::StrCat("take no other member down yet: ", why));
  };
  // The leader learns of a request only at its next poll.
  if (!s.requested.empty())
    unsafe(
        absl::StrCat("a ", s.requested == "anew" ? "reinit" : s.requested, " of ", self, " was requested"));
  // `status` prints the maintenance lines of any member, whose copy of the plan may be a poll older than the
  // leader's. The check must not pass under a line that says "repairing".
  if (s.cluster_plan && s.stop_obstacle.empty()) unsafe(UnfinishedWork(*s.cluster_plan));
  // After a restart of the agent, the lock may still name this member although it does not lead.
  if (!s.leading && s.leader != self) return out;
  if (!s.leading || s.examined_at.is_past() || now - s.examined_at > kExaminedLately) {
    problem::AddUnknown(&out, problem::kQueuesUnknown,
                        "the maintenance leader has not examined the members and queues lately");
    return out;
  }
  unsafe(s.stop_obstacle);
  problem::AddUnknown(&out, problem::kQueuesUnknown, s.queue_doubt);
  return out;
}

ClusteredNode::ClusteredNode(const Config& config, Parts parts)
    : config_(config), parts_(std::move(parts)), session_(ClientOf(config.rabbitmq)) {}

ClusteredNode::~ClusteredNode() { Stop(kEnd); }

rabbitmq::cluster::MaintainerOptions ClusteredNode::MakeOptions() {
  rabbitmq::cluster::MaintainerOptions o;
  o.name = config_.name;
  o.node = config_.rabbitmq.node;
  o.members = MembersOf(config_);
  o.data_dir = config_.rabbitmq.data_dir;
  o.metadata_path = config_.rabbitmq.data_dir + ".mainstay";
  o.settings.tls_required = config_.rabbitmq.tls.required;
  o.elector = ElectorOf(config_);
  // `loop` outlives the maintainer's thread: End joins that thread, or abandons it as the process exits.
  o.log = [this](const char* row, const std::string& sentence) {
    parts_.loop->Post([this, row = std::string(row), sentence] {
      LogMaintenance(parts_.audit, row, sentence);
      parts_.decided(row, sentence);
    });
  };
  return o;
}

void ClusteredNode::Begin(NodeControl* node) {
  node_ = node;
  broker_ = std::make_unique<ShimBroker>(parts_.loop, node, config_.shim_socket, config_.rabbitmq);
  maintainer_ = std::make_shared<rabbitmq::cluster::Maintainer>(
      MakeOptions(),
      rabbitmq::cluster::Maintainer::Ports{parts_.stores.lock.get(), parts_.stores.plan_store.get(),
                                           broker_.get(), parts_.peers.get(), &session_});
  if (const absl::Status status = maintainer_->Start(); !status.ok()) {
    // The volume is missing or the disk metadata are damaged: report it and leave the broker alone.
    Log(LogLevel::kError, "rabbitmq",
        "cluster maintenance could not start; fix the error and restart the agent", {{"error", status}});
    node_->SetActivity(std::string(status.message()));
    not_started_ = absl::StrCat("cluster maintenance could not start: ", status.message(),
                                "; fix that and restart the agent");
    maintainer_.reset();
  }
}

// Set the addresses first: a member without one cannot be polled.
void ClusteredNode::Configure(const Config& config) {
  parts_.peers->SetAddresses(ConfiguredPeers(config));
  if (maintainer_ == nullptr) return;
  const absl::Status status = maintainer_->SetMembers(MembersOf(config));
  members_refused_ = status.ok()
                         ? ""
                         : absl::StrCat("cluster maintenance keeps its previous members: ", status.message(),
                                        "; fix `members` and reload");
  if (!status.ok()) Log(LogLevel::kError, "rabbitmq", members_refused_);
}

void ClusteredNode::OnNode(const NodeView& view) {
  if (maintainer_ == nullptr) return;
  const MaintainerStatus s = maintainer_->Status();
  const MonoTime now = parts_.loop->Now();
  std::string trouble = s.trouble.empty() ? s.broker_problem : s.trouble;
  if (trouble.empty() && !maintainer_->Facts().ok())
    trouble = "its thread does not return; check the volumes of the data and the lock";
  trouble_.Add(std::move(trouble), now);
  unknown_data_ = s.own_row == rabbitmq::cluster::kWaitsBesideUnknownData ? s.own_sentence : "";
  node_->SetWaitingForCluster(s.own_row == rabbitmq::cluster::kWaitsBesideUnknownData ||
                              (view.blank && absl::StartsWith(s.own_row, "wait.")));
  node_->SetActivity(s.own_row == "run" ? "" : s.own_sentence);
  node_->SetOutOfService(s.in_service ? "" : s.own_sentence);
  if (may_stop_ && view.shim_connected && !view.running) std::exchange(may_stop_, nullptr)();
}

// The shim waits for its --term-wait; after that the broker is stopped without the token.
void ClusteredNode::OnEnding(std::function<void()> may_stop) {
  const std::shared_ptr<const NodeView> view = node_ == nullptr ? nullptr : node_->View();
  if (maintainer_ == nullptr || view == nullptr || !view->running) return may_stop();
  may_stop_ = std::move(may_stop);
  maintainer_->Ending();
  maintainer_->RequestRestart(RestartKind::kRestart);
}

void ClusteredNode::AskLeader(Request request, std::function<void(rpc::AdminAnswer)> done) {
  maintainer_->Ask(std::move(request), [loop = parts_.loop, done = std::move(done)](const absl::Status& s) {
    loop->Post([done, s] { done(AnswerOf(s)); });
  });
}

const char* ClusteredNode::SubmitLocalRequest(const rpc::AdminCommand& command) {
  switch (command.verb) {
    case rpc::AdminVerb::kRestart:
      maintainer_->RequestRestart(RestartKind::kRestart);
      return "requested the restart token; restarts once no other member is down and no queue depends on "
             "this one";
    case rpc::AdminVerb::kFence:
      maintainer_->RequestRestart(RestartKind::kDrain);
      return "requested the restart token; the drain starts once no other member is down and no queue "
             "depends on this one, and "
             "lasts until unfence or the broker's next start";
    case rpc::AdminVerb::kUnfence:
      maintainer_->CancelRequest();
      return "serves again, and stays a member; queue leaders are rebalanced once the cluster is stable";
    case rpc::AdminVerb::kReinit:
      maintainer_->RequestRestart(RestartKind::kReinitialize, command.accept_loss);
      return "reinit requested: once no queue depends on this member it is removed, wiped and added again; "
             "`mainstay status` shows each step";
    default:
      return nullptr;
  }
}

void ClusteredNode::Submit(const rpc::AdminCommand& command, std::function<void(rpc::AdminAnswer)> done) {
  using election::AdminStatus;
  if (maintainer_ == nullptr)
    return done({AdminStatus::kFailed, "cluster maintenance could not start; see the agent's log"});
  const MaintainerStatus s = maintainer_->Status();
  const bool out =
      s.cluster_plan && !s.cluster_plan->cluster_id.empty() && s.cluster_plan->Find(config_.name) == nullptr;
  if (command.verb == rpc::AdminVerb::kUnfence && out && !s.facts.blank)
    return done(
        {AdminStatus::kRefused, absl::StrCat(config_.name, " was removed from the cluster: `mainstay reinit ",
                                             config_.name, "` adds it again, without its data")});
  const std::string obstacle = node_->View()->restart_obstacle;
  if (!obstacle.empty() &&
      (command.verb == rpc::AdminVerb::kRestart || command.verb == rpc::AdminVerb::kReinit))
    return done({AdminStatus::kRefused, obstacle});
  // On a blank member, reinit applies to the whole cluster, so the leader decides.
  const bool reinitialize = command.verb == rpc::AdminVerb::kReinit && s.facts.blank;
  if (const char* accepted = reinitialize ? nullptr : SubmitLocalRequest(command))
    return done({AdminStatus::kAccepted, accepted});
  const bool force = command.verb == rpc::AdminVerb::kFailover;
  const bool switches_tls = command.verb == rpc::AdminVerb::kBroker;
  if (!force && !reinitialize && !switches_tls && command.verb != rpc::AdminVerb::kForget)
    return done(
        {AdminStatus::kRefused, absl::StrCat("RabbitMQ has no primary: ", rpc::ToString(command.verb),
                                             " does not apply; use restart, fence (drain), unfence, reinit, "
                                             "forget, failover --accept-loss (a forced boot) or reload")});
  if (!s.cluster_plan || s.cluster_plan->cluster_id.empty())
    return done(
        {AdminStatus::kRefused, "the cluster has not formed yet: nothing to remove, reinitialize or switch"});
  if (!s.leading)
    return done({AdminStatus::kRefused,
                 s.leader.empty()
                     ? "there is no maintenance leader now: try again in a few seconds"
                     : absl::StrCat("this member is not the maintenance leader: ask ", s.leader)});
  if (switches_tls) {
    const bool tls = command.task == rpc::BrokerTask::kEnableTls;
    if (!s.cluster_plan->tls_switch && s.cluster_plan->tls.value_or(false) == tls && s.facts.tls == tls)
      return done({AdminStatus::kDone, "nothing to change"});
    return AskLeader({.kind = tls ? Request::Kind::kEnableTls : Request::Kind::kDisableTls}, std::move(done));
  }
  if (force && !command.accept_loss)
    return done(
        {AdminStatus::kRefused,
         "a forced boot may lose data that only other members have: add --accept-loss, and name the member"});
  if (reinitialize)
    return AskLeader({.kind = Request::Kind::kReinitialize, .confirm = s.cluster_plan->cluster_id},
                     std::move(done));
  if (force)
    return AskLeader(
        {.kind = Request::Kind::kForceBoot, .name = command.target, .confirm = s.cluster_plan->cluster_id},
        [done = std::move(done)](rpc::AdminAnswer answer) {
          // The command line waits for a new primary after "accepted".
          if (answer.status == AdminStatus::kAccepted) answer.status = AdminStatus::kDone;
          done(std::move(answer));
        });
  AskLeader({.kind = Request::Kind::kRemove, .name = command.target, .accept_loss = command.accept_loss},
            std::move(done));
}

problem::List ClusteredNode::Warnings() const {
  problem::List out;
  problem::Add(&out, problem::kMaintenanceFails, not_started_);
  problem::Add(&out, problem::kMembersRefused, members_refused_);
  problem::Add(&out, problem::kUnknownBrokerData, unknown_data_);
  if (const std::string error = trouble_.Lasting(); !error.empty())
    problem::Add(
        &out, problem::kMaintenanceFails,
        absl::StrCat("cluster maintenance keeps failing, so restarts and repairs may not go on: ", error));
  return out;
}

void ClusteredNode::FillStatus(rpc::StatusView* view) {
  problem::Append(&view->problems, Warnings());
  if (maintainer_ == nullptr) return;
  const MaintainerStatus s = maintainer_->Status();
  view->leader = s.leading ? config_.name : s.leader;
  if (s.cluster_plan) view->epoch = s.cluster_plan->epoch;
  // The coordinator stores its plans next to the lock.
  view->lock.where = parts_.stores.lock->Describe();
  view->lock.health = view->leader.empty() ? rpc::LockHealth::kUnknown : rpc::LockHealth::kOk;
  if (view->broker == nullptr) return;
  auto broker = std::make_shared<rpc::BrokerView>(*view->broker);
  broker->work = WorkSentences(s);
  broker->requested = s.requested;
  view->broker = std::move(broker);
  for (const std::string& finding : s.findings) {
    const bool unusable = absl::c_linear_search(s.unusable_queues, finding);
    rpc::Warn(view, unusable ? problem::kQueuesUnusable : problem::kClusterFinding, finding);
  }
  problem::Append(&view->problems, StopRisks(s, config_.name, parts_.loop->Now()));
}

std::string ClusteredNode::ShownKey() const {
  if (maintainer_ == nullptr) return "";
  const MaintainerStatus s = maintainer_->Status();
  std::string key = absl::StrCat(s.leading, s.leader, Warnings().size(), ";");
  for (const problem::Problem& p : StopRisks(s, config_.name, parts_.loop->Now()))
    absl::StrAppend(&key, p.detail, ";");
  for (const std::string& w : WorkSentences(s)) absl::StrAppend(&key, w, ";");
  return key;
}

bool ClusteredNode::Leads() const { return maintainer_ != nullptr && maintainer_->Status().leading; }

absl::StatusOr<std::string> ClusteredNode::Facts() const {
  if (maintainer_ == nullptr) return absl::UnavailableError("cluster maintenance is not running");
  return maintainer_->Facts();
}

void ClusteredNode::WriteMetrics(metrics::Writer& w) {
  const MaintainerStatus s = maintainer_ == nullptr ? MaintainerStatus() : maintainer_->Status();
  w.Family("mainstay_rabbitmq_maintenance_leader", metrics::Type::kGauge,
           "1 while this agent does the cluster's maintenance.");
  w.Sample(s.leading ? 1 : 0);
  const ClusterPlan m = s.cluster_plan.value_or(ClusterPlan());
  w.Family("mainstay_rabbitmq_maintenance_work", metrics::Type::kGauge,
           "1 while this kind of work on the cluster is under way.");
  w.Sample({{"work", "founding"}}, m.bootstrap ? 1 : 0);
  w.Sample({{"work", "removal"}}, m.removal ? 1 : 0);
  w.Sample({{"work", "repair"}}, m.repair ? 1 : 0);
  w.Sample({{"work", "restart"}}, m.token || m.tls_switch ? 1 : 0);
  w.Family("mainstay_rabbitmq_maintenance_trouble", metrics::Type::kGauge,
           "1 if the last maintenance step here failed, or the saved plan cannot be read.");
  w.Sample(maintainer_ == nullptr || !s.trouble.empty() ? 1 : 0);
}

bool ClusteredNode::Stop(Duration patience) {
  if (broker_ != nullptr) broker_->Close();
  const std::shared_ptr<rabbitmq::cluster::Maintainer> ends = std::exchange(maintainer_, nullptr);
  if (ends == nullptr) return true;
  // If the thread is abandoned, the process exits without running destructors.
  return BoundedThread("maintenance-end", [ends] { ends->Stop(); }).Join(std::max(patience, kEnd));
}

}  // namespace mainstay::agent
