// What administrators ask for, and how they put right what they did.
#include <algorithm>

#include "test/sim/world.h"

namespace mainstay::sim {

using election::AdminKind;
using K = FaultKind;

void World::Admin(int m, election::AdminAsked asked) {
  asked.id = "r" + std::to_string(next_admin_++);
  if (nodes_[m].agent_up) Deliver(m, std::move(asked), net_.Delay(kMs), nodes_[m].agent_gen);
}

void World::BeginAdmin(const Fault& f, int m) {
  election::AdminAsked a;
  const int other = static_cast<int>((f.r >> 20) % static_cast<uint32_t>(plan_.members));
  const bool named = (f.r & 2) != 0;
  switch (f.kind) {
    case K::switchover:
      a.kind = AdminKind::kSwitchover;
      if (named) a.target = nodes_[other].name;
      m = (f.r & 1) != 0 ? Primary() : m;
      break;
    case K::failover_force:
      a.force = true;
      forced_until_ = now_ + 60 * kSec;
      sites_->flagged = sites_->ever_flagged = true;
      GiveUpWrites();
      [[fallthrough]];
    case K::failover:
      a.kind = AdminKind::kFailover;
      if (named) a.target = nodes_[other].name;
      break;
    case K::pause:
      a.kind = AdminKind::kPause, m = Primary();
      break;
    case K::resume:
      a.kind = AdminKind::kResume, m = Primary();
      break;
    case K::durability:
      a.kind = AdminKind::kSetDurability, a.durability = static_cast<election::Durability>(f.r % 3),
      m = Primary();
      break;
    case K::restore_data:
      a.kind = AdminKind::kRestore, m = Primary();
      break;
    case K::fence:
      a.kind = AdminKind::kFence, a.target = nodes_[m].name;
      fenced_ |= 1u << m;
      break;
    case K::forget: {  // only of somebody who is gone
      if (nodes_[other].node_up) return;
      a.kind = AdminKind::kForget, a.target = nodes_[other].name, m = Primary();
      break;
    }
    case K::tags: {
      election::TagsChanged t;
      t.no_failover = (f.r & 4) != 0 && plan_.members > 2;
      t.priority = (f.r & 8) != 0 ? 200 : 100;
      if (nodes_[m].agent_up) Deliver(m, t, 0, nodes_[m].agent_gen);
      return;
    }
    case K::shutdown:
      if (!nodes_[m].agent_up) return;
      Deliver(m, election::ShutdownAsked{}, 0,
              nodes_[m].agent_gen);  // the pod goes when its grace period is over
      nodes_[m].leaving = true;
      Push(now_ + (plan_.fast != 0 ? 8 : 25) * kSec, Ev::kNodeGone, m, -1, nodes_[m].agent_gen, f.dur_ms);
      return;
    default:
      return;
  }
  Admin(m, std::move(a));
}

// While the cluster is to become well again, people do what the agents tell them to.
void World::PutRight() {
  PutUpgradeRight();
  PutSnapshotsRight();
  const bool outdated = restored_ > 0 || upgrades_.forked || late_by_ >= 0;
  // Whoever deletes another cluster's record also restarts the agents that have seen it.
  for (int m = 0; m < plan_.members && outdated && !present_; m++) {
    if (!nodes_[m].agent_up || !nodes_[m].state.foreign) continue;
    StopAgent(m);
    Push(now_, Ev::kAgentStart, m);
  }
  // Two clusters, because an old lock was put back by hand or an upgrade was lost with its record: people do as
  // the agent tells them, and re-initialise the member of the one that is not the record's.
  if (outdated && (now_ - live_since_) / kSec == 30 && present_ && !damaged_ &&
      !record_->cluster_id.empty()) {
    // Nobody has the data that it names, as after the late create of an abandoned bootstrap: people delete the
    // lock, and restart the agents.
    const auto named = [&](const Node& n) {
      return record_->cluster_id == "s" + std::to_string(n.db.system) && (!n.db.unopened || late_by_ < 0);
    };
    if (std::none_of(nodes_.begin(), nodes_.end(), named)) {
      DeleteLock();
      for (int m = 0; m < plan_.members; m++) {
        StopAgent(m);
        Push(now_, Ev::kAgentStart, m);
      }
      return;
    }
    for (int m = 0; m < plan_.members; m++) {
      Node& n = nodes_[m];
      const std::string id = "s" + std::to_string(n.db.system);
      if (!n.db.exists || n.db.writable || record_->cluster_id == id || record_->upgrade.former_id == id)
        continue;
      Trace(m, "PEOPLE re-initialise a member of another cluster");
      LoseDisk(m);
      ReviveNode(m);
    }
  }
  // A member that must not lead has what nobody else has: `mainstay why` says so, and people decide.
  if (plan_.no_failover != 0 && good_since_ < 0 && (now_ - live_since_) / kSec == 30 && Primary() >= 0) {
    bool writable = false;
    for (const Node& n : nodes_) writable = writable || (n.db.running && n.db.writable);
    for (int m = 0; m < plan_.members && !writable; m++) {
      if ((plan_.no_failover >> m & 1) == 0 || !nodes_[m].agent_up) continue;
      Trace(m, "PEOPLE let it lead");
      Deliver(m, election::TagsChanged{}, 0, nodes_[m].agent_gen);
    }
  }
  // People put right what they did: nobody stays fenced, the cluster is not paused.
  if ((now_ - live_since_) / kSec % 5 == 1) {
    for (int m = 0; m < plan_.members; m++) {
      if ((fenced_ >> m & 1) == 0) continue;
      election::AdminAsked a;
      a.kind = election::AdminKind::kUnfence;
      a.target = nodes_[m].name;
      Admin(m, a);
    }
    if (record_ != nullptr && record_->paused) {
      election::AdminAsked a;
      a.kind = election::AdminKind::kResume;
      for (int m = 0; m < plan_.members; m++) Admin(m, a);
    }
  }
}

}  // namespace mainstay::sim
