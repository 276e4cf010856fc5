// The invariant `alone`: a primary that has just opened acknowledges nothing without a standby while a healthy one
// is in reach. A member counts as healthy if it was a streaming voter or the primary, and no fault has touched it
// or the network since. That is judged by the faults, not by what the core makes of them.
#include <algorithm>

#include "test/sim/world.h"

namespace mainstay::sim {
namespace {

using K = FaultKind;

enum class Reach : uint8_t { kNobody, kTarget, kEverybody };

Reach ReachOf(FaultKind kind) {
  switch (kind) {
    case K::switchover:
    case K::failover:
    case K::pause:
    case K::resume:
    case K::add_member:
    case K::snapshot:
    case K::upgrade:
    case K::finish_upgrade:
      return Reach::kNobody;
    case K::agent_crash:
    case K::db_crash:
    case K::node_death:
    case K::wipe:
    case K::shutdown:
    case K::fence:
    case K::tags:
      return Reach::kTarget;
    default:
      return Reach::kEverybody;
  }
}

}  // namespace

int64_t World::Lease() const { return (plan_.fast != 0 ? 3 : 10) * kSec; }

void World::Disturb(const Fault& f, int m) {
  const Reach reach = ReachOf(f.kind);
  for (int i = 0; i < plan_.members; i++) {
    if (reach == Reach::kNobody || (reach == Reach::kTarget && i != m)) continue;
    nodes_[i].relied_on = false;
    nodes_[i].calm_at = std::max(nodes_[i].calm_at, now_ + f.dur_ms * kMs + Lease());
  }
}

// Requests to the lock are also lost at random, without a fault of the plan. If that costs a primary its lease, the
// fence must end its server (R3), which then cannot acknowledge. No other kill excuses anything.
void World::NoteFenceKill(int m) {
  Node& n = nodes_[m];
  if (n.unanswered_at >= 0 && now_ < n.unanswered_at + Lease()) n.relied_on = false;
}

void World::CheckAlone(int p, const SyncConfig& cfg) {
  const bool noisy = plan_.msg_loss_pm + plan_.msg_slow_pm + plan_.engine_fail_pm + plan_.wal_slow_pm > 0;
  if (noisy || live_phase_ || other_ != nullptr || record_ == nullptr) return;
  const Database& d = nodes_[p].db;
  const bool in_time = now_ < d.opened_at + Lease() * 99 / 100;
  const bool undone = record_->upgrade.step == election::Upgrade::Step::kUndone;
  for (Node& n : nodes_) {
    const bool well = now_ >= n.calm_at && !n.leaving && (fenced_ >> n.index & 1) == 0;
    const election::Member* member = record_->FindMember(n.name);
    if ((member != nullptr && member->no_failover) || record_->upgrade.held == n.name) {
      n.relied_on = false;  // it does not acknowledge, even if it was the primary
    } else if (cfg.k > 0) {
      if (well && (n.index == p || (record_->HasVoter(n.name) && d.tx[n.index].streaming && n.db.running)))
        n.relied_on = true;
    } else if (n.db.system == d.system ? n.db.broken || !logs_.Contains(d.log, n.db.log) : undone) {
      n.relied_on = false;  // it must be rewound or cloned first
    } else if (!in_time || !Protected(d.epoch)) {
      n.relied_on = false;
    } else if (n.relied_on && n.index != p) {
      return Fail("alone",
                  nodes_[p].name + " acknowledges alone although " + n.name + " is healthy and in reach");
    }
  }
}

// What an agent that does not know Record::start reads (lib/election/sync_json.h).
Record World::AsRead(int m) const {
  Record r = *record_;
  if ((plan_.older >> m & 1) == 0 || !r.start || r.holder_name == nodes_[m].name) return r;
  if (!r.start->covered) r.voters.clear(), r.freeze = 0;
  r.start.reset();
  return r;
}

}  // namespace mainstay::sim
