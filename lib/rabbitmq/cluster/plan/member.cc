#include "lib/rabbitmq/cluster/plan/member.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace mainstay::rabbitmq::cluster {
namespace {

using Kind = MemberAction::Kind;

MemberAction Make(Kind kind, const char* row, std::string sentence) {
  MemberAction out;
  out.kind = kind;
  out.row = row;
  out.sentence = std::move(sentence);
  return out;
}
MemberAction NoAction(const char* row, std::string sentence) {
  return Make(Kind::kNothing, row, std::move(sentence));
}

MemberAction Start(const char* row, std::string sentence, DataOrigin begun,
                   std::vector<std::string> join = {}) {
  MemberAction out = Make(Kind::kStart, row, std::move(sentence));
  out.begun = begun;
  out.join = std::move(join);
  return out;
}

bool Mine(const MemberInput& o, const MemberEntry* e) { return e != nullptr && e->disk == o.facts.disk; }

// Whether the data come from a join that was never confirmed.
bool Unconfirmed(const MemberInput& o) {
  return o.facts.begun == DataOrigin::kJoin && o.facts.marker.empty();
}

// Whether an admin forced this member to boot without the others.
bool Forced(const MemberInput& o) {
  const std::optional<NamedDisk>& boot = o.cluster_plan->force_boot;
  return boot && boot->name == o.facts.name && boot->disk == o.facts.disk;
}

// Whether the broker has exactly the recorded members and its disk was confirmed in their cluster. If so it
// is the recorded cluster, whatever id it reports.
bool SameMembers(const MemberInput& o) {
  const std::vector<std::string>& nodes = o.facts.nodes;
  const std::vector<MemberEntry>& members = o.cluster_plan->members;
  const bool all = std::all_of(members.begin(), members.end(), [&](const MemberEntry& e) {
    return e.state == MemberState::kJoining || std::find(nodes.begin(), nodes.end(), e.node) != nodes.end();
  });
  const bool only = std::all_of(nodes.begin(), nodes.end(), [&](const std::string& node) {
    return std::any_of(members.begin(), members.end(), [&](const auto& e) { return e.node == node; });
  });
  return o.facts.marker == o.cluster_plan->cluster_id && !members.empty() && all && only;
}

// Whether the member requested a reinit and has been removed; only then may its data be wiped. A rebuilt plan
// has no list of removed members, so absence from `members` counts too.
bool Reinitializes(const MemberInput& o) {
  const MemberFacts& f = o.facts;
  if (!f.wants(RestartKind::kReinitialize) || !o.cluster_plan_known || !o.cluster_plan ||
      o.cluster_plan->cluster_id.empty())
    return false;
  return o.cluster_plan->Forgotten(f.name, f.disk) ||
         (f.marker == o.cluster_plan->cluster_id && o.cluster_plan->Find(f.name) == nullptr);
}

MemberAction StartWithData(const MemberInput& o) {
  const MemberFacts& f = o.facts;
  if (!o.cluster_plan)
    return Start("start.data", "has data: starts without waiting for the lock or a leader", f.begun);
  const ClusterPlan& m = *o.cluster_plan;
  if (m.Forgotten(f.name, f.disk))
    return NoAction(
        "stay.forgotten",
        absl::StrCat(f.name,
                     " was removed from the cluster and cannot rejoin with its data: `mainstay reinit ",
                     f.name, "` empties its disk, and it joins as a new member"));
  if (m.removal && m.removal->name == f.name && m.removal->step >= RemovalStep::kStop)
    return NoAction("stay.removed", "stopped permanently: it is being removed from the cluster");
  if (!f.marker.empty() && !m.cluster_id.empty() && f.marker != m.cluster_id)
    return NoAction("stay.foreign",
                    absl::StrCat("the data on this disk belong to cluster ", f.marker, ", not to ",
                                 m.cluster_id, ": it stays down; attach the right disk, or empty this one"));
  const MemberEntry* entry = m.Find(f.name);
  if (f.begun == DataOrigin::kBootstrap && f.marker.empty() && !m.cluster_id.empty() && !Mine(o, entry))
    return NoAction(
        "stay.second",
        absl::StrCat("its data are from an unfinished bootstrap, but the cluster is ", m.cluster_id,
                     ": it stays down; empty its disk so that it joins ", m.cluster_id));
  if (Forced(o) && !o.forced)
    return Make(Kind::kForceBoot, "start.forced", "forced boot: starts without waiting for other members");
  return Start("start.data", "has data: starts", f.begun);
}

MemberAction WhileStopped(const MemberInput& o) {
  const MemberFacts& f = o.facts;
  if (o.ending) return NoAction("stay.ending", "the agent is shutting down: the broker stays down");
  if (!o.unknown_data.empty()) return NoAction(kWaitsBesideUnknownData, o.unknown_data);
  // Checked early, so that an interrupted wipe is finished even if the rest looks blank.
  if (Reinitializes(o))
    return Make(Kind::kWipe, "wipe.anew",
                "reinit: it has left the cluster, deletes its data and joins again");
  if (!f.blank && Unconfirmed(o)) {
    if (!o.cluster_plan_known)
      return NoAction("wait.memory",
                      "its join was never confirmed, and the cluster plan cannot be read: waits");
    const MemberEntry* entry = o.cluster_plan ? o.cluster_plan->Find(f.name) : nullptr;
    if (!Mine(o, entry) || entry->state != MemberState::kMember)
      return Make(Kind::kWipe, "wipe.unconfirmed",
                  "its join was interrupted: deletes the partial data and joins again");
  }
  if (!f.blank) return StartWithData(o);
  if (!o.cluster_plan_known)
    return NoAction("wait.memory",
                    "no data, and the cluster plan cannot be read: waiting, to avoid a second cluster");
  if (!o.cluster_plan) return NoAction("wait.leader", "no data: waiting for a maintenance leader");
  const ClusterPlan& m = *o.cluster_plan;
  if (m.cluster_id.empty()) {
    if (m.bootstrap && m.bootstrap->name == f.name && m.bootstrap->disk == f.disk && m.bootstrap->confirmed)
      return Start("start.found", "bootstraps the cluster", DataOrigin::kBootstrap);
    return NoAction("wait.founder",
                    absl::StrCat("no data: waiting until ", m.bootstrap ? m.bootstrap->name : "a member",
                                 " has bootstrapped the cluster"));
  }
  const MemberEntry* entry = m.Find(f.name);
  if (!Mine(o, entry) || entry->state != MemberState::kJoining)
    return NoAction("wait.turn",
                    absl::StrCat("no data: waiting for its turn to join cluster ", m.cluster_id));
  std::vector<std::string> join;
  for (const MemberEntry& e : m.members)
    if (e.name != f.name && e.state == MemberState::kMember) join.push_back(e.node);
  if (join.empty()) return NoAction("wait.peers", "no data: there is no member to join");
  std::string sentence = absl::StrCat("joins ", absl::StrJoin(join, ", "));
  return Start("start.join", std::move(sentence), DataOrigin::kJoin, std::move(join));
}

// Why the broker must not stop now; "": it may. A drained node has stopped its replicas, so RabbitMQ reports
// all their queues as critical; then it only matters that all other members run.
std::string RestartDanger(const MemberFacts& f) {
  if (f.draining) return f.running.size() < f.nodes.size() ? "another member went down" : "";
  if (!f.nodes.empty() && f.nodes.size() < kFewestForQuorum) return "";
  if (!f.critical_known) return "cannot tell which queues would lose their quorum";
  return f.critical.empty() ? "" : absl::StrCat(f.critical[0], " would lose its quorum");
}

// The member's next action while it holds the restart token; nullopt without the token.
std::optional<MemberAction> WithToken(const MemberInput& o) {
  const MemberFacts& f = o.facts;
  const std::optional<Token>& t = o.cluster_plan->token;
  if (!t || t->phase != TokenPhase::kGranted || t->name != f.name || t->disk != f.disk || t->start != f.start)
    return std::nullopt;
  // A token without a request heals a partition. No drain: the node sees no peer to hand its queues to.
  if (t->request_id.empty())
    return Make(Kind::kStop, "token.stop", "was on the minority side of a partition: restarts");
  if (t->request_id != f.request_id) return std::nullopt;
  // Another member may have gone down since the token was granted.
  const std::string danger = f.ready() ? RestartDanger(f) : "";
  if (!danger.empty())
    return Make(Kind::kRetryRequest, "token.critical",
                absl::StrCat("has the restart token, but ", danger, ": requesting it again"));
  if (f.ready() && !f.draining) return Make(Kind::kDrain, "token.drain", "has the restart token: draining");
  if (f.ready() && f.leads > 0 && o.draining_for < kDrainTime)
    return NoAction("token.draining", absl::StrCat("draining; still the leader of ", f.leads,
                                                   f.leads == 1 ? " queue" : " queues"));
  // If another member goes down meanwhile, this one requests the token again (above) and serves until that
  // member is back.
  if (f.ready() && f.wants(RestartKind::kDrain))
    return NoAction("token.hold", "is drained on request: takes no clients until `mainstay unfence`");
  return Make(Kind::kStop, "token.stop", "has the restart token: stopping");
}

std::optional<MemberAction> WhileRemoved(const MemberInput& o) {
  const MemberFacts& f = o.facts;
  const std::optional<Removal>& r = o.cluster_plan->removal;
  if (!r || r->name != f.name) return std::nullopt;
  if (!r->id.empty() && r->id == f.declined) {
    const char* const sentence = "stays a member: the removal was cancelled";
    // If the application has already stopped, stop the process so that it is restarted.
    return f.broker == Broker::kPaused ? Make(Kind::kStop, "removal.back", sentence)
                                       : NoAction("removal.back", sentence);
  }
  if (r->step >= RemovalStep::kStop && o.cluster_plan->LeavesPair())
    return f.ready() ? Make(Kind::kStopApp, "removal.stop",
                            "being removed, holds no replicas: stopping the RabbitMQ application")
                     : NoAction("removal.leave", "stopped; exits once the remaining member runs alone");
  if (r->step >= RemovalStep::kStop)
    return Make(Kind::kStop, "removal.stop", "being removed, holds no replicas: stopping permanently");
  // Drain only in this step: a queue with fewer than three replicas needs this one until it gets another.
  if (r->step == RemovalStep::kDrain && f.ready() && !f.draining)
    return Make(Kind::kDrain, "removal.drain", "is being removed from the cluster: drains");
  return NoAction("removal.wait",
                  absl::StrCat("is being removed from the cluster, replicas first; `mainstay unfence ",
                               f.name, "` cancels that"));
}

MemberAction WhileRunning(const MemberInput& o) {
  const MemberFacts& f = o.facts;
  if (!o.cluster_plan) return NoAction("run", "runs");
  const ClusterPlan& m = *o.cluster_plan;
  // Another member was force-booted. A majority with the old data would form a second cluster.
  if ((f.khepri || f.broker == Broker::kPaused) && m.Forgotten(f.name, f.disk) && !Mine(o, m.Find(f.name))) {
    MemberAction out =
        Make(Kind::kStop, "forgotten.stop", "was removed from the cluster while it ran or started: stops");
    out.in_service = false;
    return out;
  }
  if (f.ready() && !m.cluster_id.empty() && !f.cluster_id.empty() && f.cluster_id != m.cluster_id) {
    if (SameMembers(o))
      return Make(Kind::kSetIdentity, "identity",
                  absl::StrCat("imported definitions changed its cluster id to ", f.cluster_id,
                               ": resetting it to ", m.cluster_id));
    MemberAction out =
        Unconfirmed(o)
            ? Make(Kind::kStop, "stray.stop", "started as a separate cluster: stopping it")
            : NoAction("second", absl::StrCat("belongs to cluster ", f.cluster_id, ", not to ", m.cluster_id,
                                              ": it gets no clients; decide which of its data to keep"));
    out.in_service = false;
    return out;
  }
  if (std::optional<MemberAction> action = WhileRemoved(o)) return *action;
  if (std::optional<MemberAction> action = WithToken(o)) return *action;
  if (Forced(o) && !o.forced && (f.broker == Broker::kStarting || f.minority))
    return Make(Kind::kForceBoot, "start.forced", "forced boot: continues without waiting for other members");
  if (!f.ready()) return NoAction("run", absl::StrCat("is ", ToString(f.broker)));
  if (Forced(o) && !o.queues_alone && f.khepri && f.nodes.size() == 1)
    return Make(Kind::kQueuesAlone, "queues.alone",
                "forced boot: its quorum queues continue with the local replicas");
  if (!m.cluster_id.empty() && f.cluster_id == m.cluster_id && f.marker != m.cluster_id) {
    MemberAction out =
        Make(Kind::kMark, "mark", "has joined the recorded cluster: its data are kept from now on");
    out.marker = m.cluster_id;
    return out;
  }
  if (f.draining && o.drained_here)
    return Make(Kind::kRevive, "revive", "no longer needs to be drained: serves again");
  return NoAction("run", "runs");
}

std::optional<MemberAction> ForTls(const MemberInput& o) {
  if (!o.cluster_plan || !o.cluster_plan->tls.has_value()) return std::nullopt;
  const MemberFacts& f = o.facts;
  const ClusterPlan& m = *o.cluster_plan;
  const bool stopped = f.broker == Broker::kStopped;
  if (m.tls_switch == TlsSwitch::kStop)
    return stopped ? NoAction("tls.stopped", "starts again once all brokers have stopped")
                   : Make(Kind::kStop, "tls.stop", "stops together with all other brokers");
  if (stopped || f.tls == *m.tls) return std::nullopt;
  // It may have started while the plan was unreadable. But an outdated plan must not stop a working cluster.
  if (!m.tls_switch && (f.sees_majority() || f.broker == Broker::kUnknown)) return std::nullopt;
  return Make(Kind::kStop, "tls.differs",
              absl::StrCat("runs ", f.tls ? "with" : "without", " TLS, unlike its cluster: restarts"));
}

}  // namespace

const char* ToString(MemberAction::Kind kind) {
  switch (kind) {
    case Kind::kNothing:
      return "nothing";
    case Kind::kStart:
      return "start";
    case Kind::kStop:
      return "stop";
    case Kind::kStopApp:
      return "stop_app";
    case Kind::kDrain:
      return "drain";
    case Kind::kRevive:
      return "revive";
    case Kind::kWipe:
      return "wipe";
    case Kind::kMark:
      return "mark";
    case Kind::kRetryRequest:
      return "rewish";
    case Kind::kForceBoot:
      return "force_boot";
    case Kind::kQueuesAlone:
      return "queues_alone";
    case Kind::kSetIdentity:
      return "set_identity";
  }
  return "";
}

MemberAction Decide(const MemberInput& own) {
  if (std::optional<MemberAction> action = ForTls(own)) return *action;
  if (own.facts.broker == Broker::kUnknown)
    return NoAction(
        "unknown", "the broker's process does not answer: the agent takes no action; check the broker's log");
  if (own.facts.broker != Broker::kStopped) return WhileRunning(own);
  MemberAction out = WhileStopped(own);
  const bool as_before = own.facts.tls && !own.facts.blank;
  out.tls = own.cluster_plan ? own.cluster_plan->tls.value_or(as_before) : as_before;
  return out;
}

}  // namespace mainstay::rabbitmq::cluster
