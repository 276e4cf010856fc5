// Major upgrades: the engine's operations, what people ask for, and what must hold. By the name that a violation
// prints:
// - early_upgrade (U1): Upgraded data replace the former ones only after the store has accepted their record
// - former_opens (U2): After that, other data open only if a loss was accepted; MayOpenOtherData has the details
// - hold (U3): The held member has the whole former log, and keeps it until the record says that the hold is over
// - early_finish: The hold ends only if a second member has had the upgraded data
// - wrong_data: A database opens only under a record that names its data
// That no write is lost on the way is lost_write, and that all end on one version is liveness (invariants.cc).
#include <algorithm>

#include "lib/election/core.h"
#include "lib/election/core_internal.h"
#include "test/sim/world.h"

namespace mainstay::sim {

using election::AdminKind;
using Step = election::Upgrade::Step;

static std::string Id(uint32_t system) { return "s" + std::to_string(system); }

void World::DoUpgrade(int m) {
  EngineRun& e = nodes_[m].engine;
  Database& d = nodes_[m].db;
  if (!d.exists || d.running || sites_->Last(d.log) != Sites::kShutdown)
    return EngineFail(m, "the database was not shut down cleanly");
  if (e.stage++ == 0) {
    if (upgrades_.Major(d.system) == upgrades_.next)
      return Fail("protocol", nodes_[m].name + " upgrades data that have the new version");
    d.upgraded = 0;
    e.goal = d.log;
    if (eng_.Chance(500)) {  // pg_upgrade starts and stops the former server
      d.log.end += 2;
      sites_->Note(d.log, Sites::kShutdown);
    }
    Reached(Moment::upgrading, m);
    return EngineNext(m, eng_.Delay(plan_.upgrade_ms * kMs));
  }
  if (disk_full_[m] > 0 || eng_.Chance(plan_.upgrade_fail_pm)) return EngineFail(m, "pg_upgrade failed");
  d.upgraded = next_nonce_++;
  upgrades_.made[d.upgraded] = {upgrades_.next, e.goal, {logs_.New(e.goal), e.goal.end + 100}};
  if (eng_.Chance(plan_.engine_fail_pm)) return EngineFail(m, "the shim's answer was lost");
  election::EngineDone done;
  done.ok = true;
  done.system_id = Id(d.upgraded);
  EngineFinish(m, std::move(done));
  Reached(Moment::upgraded, m);
}

void World::DoSwapUpgraded(int m) {
  EngineRun& e = nodes_[m].engine;
  const uint32_t system = nodes_[m].db.upgraded;
  switch (e.stage++) {
    case 0:
      Reached(Moment::swapping, m);
      return EngineNext(m, eng_.Delay(2 * kMs));
    case 1:
      if (!SavePersistentState(m, e.op.memory))
        return EngineFail(m, "no space left for what it must remember");
      KillDb(m, false);
      return EngineNext(m, eng_.Delay(20 * kMs));
    case 2:
      if (system == 0) return EngineFail(m, "there are no upgraded data");
      if (!upgrades_.made[system].recorded)
        return Fail("early_upgrade",
                    nodes_[m].name + " gives up its data for upgraded ones that no record names");
      NewData(m, system, upgrades_.made[system].first);
      Trace(m, "DB: the upgraded data %s are in place", Id(system).c_str());
      return EngineNext(m, eng_.Delay(20 * kMs));  // a probe may see them first
    default:
      break;
  }
  if (eng_.Chance(plan_.engine_fail_pm)) return EngineFail(m, "the shim's answer was lost");
  election::EngineDone done;
  done.ok = true;
  EngineFinish(m, std::move(done));
}

// kFollow with data of another version than the leader's. They are linked if they end where its upgrade began.
void World::FollowOtherVersion(int m) {
  EngineRun& e = nodes_[m].engine;
  Database& d = nodes_[m].db;
  const Database& leader = nodes_[e.leader].db;
  KillDb(m, false);
  d.dead = false;
  const auto it = upgrades_.made.find(leader.system);
  e.links = it != upgrades_.made.end() && !d.broken && logs_.Contains(d.log, it->second.end) &&
            logs_.Contains(it->second.end, d.log) && HasLogFrom(e.leader, it->second.first.end);
  // If this is interrupted, the core may find the linked data beside the former ones, and swap them.
  if (e.links && eng_.Chance(500)) d.upgraded = leader.system;
  e.file = KeepOlder(m);
  e.goal.branch = -1;
  e.stage = 1;
  Reached(Moment::linking, m);
  EngineNext(m, eng_.Delay((e.links ? plan_.start_ms : plan_.clone_ms) * kMs));
}

// Member m is about to give up its data for those of its leader.
void World::ReplaceData(int m, const Database& leader) {
  const Upgrades::Turn& turn = upgrades_.turn;
  if (turn.holding && turn.held == m && wiped_ != m && leader.system == turn.system)
    return Fail("hold", nodes_[m].name + " gives up the former data while it is held");
  if (!nodes_[m].engine.links) return Copy(m, leader);
  stats_.linked++;
  NewData(m, leader.system, upgrades_.made[leader.system].first);
}

// The store has accepted a record of member m.
void World::NoteUpgrade(int m) {
  const Record& r = *record_;
  const Upgrades::Turn& turn = upgrades_.turn;
  // The primary's facts may be stale, so a copy that was lost a moment ago counts, as does a member that was forgotten.
  if (turn.holding && r.upgrade.held.empty() && r.cluster_id == Id(turn.system) && wiped_ < 0 &&
      !turn.record_lost && r.members.size() == nodes_.size() &&
      std::count_if(nodes_.begin(), nodes_.end(), [&](const Node& n) { return n.db.system == turn.system; }) <
          2)
    return Fail("early_finish", nodes_[m].name + " ends the hold while it alone has the upgraded data");
  if (r.upgrade.held.empty()) upgrades_.turn.holding = false;
  if (r.upgrade.step == Step::kUndoing) Reached(Moment::undoing, m);
  for (auto& [system, data] : upgrades_.made) {
    // A commit that an old record has replaced is repeated, and may hold another member.
    const bool repeated = turn.system == system && !turn.opened && r.upgrade.since > turn.since;
    if ((data.recorded && !repeated) || r.cluster_id != Id(system)) continue;
    data.recorded = true;
    stats_.upgraded++;
    const int held = Index(r.upgrade.held);
    upgrades_.turn = {.system = system, .since = r.epoch, .held = held, .holding = held >= 0};
    // A record names only the data before the last change, so a member that was away may have even older ones.
    for (const Node& n : nodes_)
      upgrades_.forked = upgrades_.forked || (n.db.exists && !election::OfCluster(r, Id(n.db.system)));
    if (held >= 0 && held != wiped_ && !logs_.Contains(nodes_[held].db.log, data.end))
      return Fail("hold", r.upgrade.held + " is held without the end of the former log");
    Reached(Moment::upgrade_recorded, m);
  }
}

// U2. Without a record there are exceptions, as for any acknowledged write.
bool World::MayOpenOtherData(int m) const {
  const Upgrades::Turn& turn = upgrades_.turn;
  const Record& r = *nodes_[m].state.view;
  if (upgrades_.loss_accepted >= turn.since) return true;
  if (turn.undo_asked && turn.held == m) return true;
  if (!turn.record_lost) return false;
  const bool unaware = r.upgrade.since < turn.since && r.upgrade.step != Step::kBegun;
  return !turn.opened || wiped_ >= 0 || turn.since < restored_ ||
         (unaware && r.durability == election::Durability::kAsync);
}

void World::CheckVersionOpens(int m) {
  const Node& n = nodes_[m];
  Upgrades::Turn& turn = upgrades_.turn;
  if (turn.system == 0 || n.state.view == nullptr) return;  // a promotion goes on after its agent has died
  const Record& r = *n.state.view;
  if (r.epoch == n.db.epoch && r.cluster_id != Id(n.db.system))
    return Fail("wrong_data", n.name + " opens " + Id(n.db.system) + " under a record of " + r.cluster_id);
  if (n.db.system != turn.system) {
    if (!MayOpenOtherData(m))
      return Fail("former_opens", n.name + " opens " + Id(n.db.system) + " after " + Id(turn.system) +
                                      " were recorded, and nobody has accepted a loss");
    if (turn.undo_asked && turn.held == m) {
      const Log end = upgrades_.made[turn.system].end;
      if (wiped_ != m && !logs_.Contains(n.db.log, end))
        return Fail("hold", n.name + " undoes the upgrade without every write from before it");
      heads_.clear();
      stats_.undone++;
    }
    upgrades_.forked = upgrades_.forked || r.upgrade.former_id != Id(turn.system);
    const bool record_lost = !present_ || damaged_ || n.db.epoch < restored_;
    turn = {.system = n.db.system,
            .since = n.db.epoch,
            .held = Index(r.upgrade.held),
            .record_lost = record_lost};
  }
  turn.opened = true;
}

void World::BeginUpgradeRequest(const Fault& f) {
  election::AdminAsked a;
  int m = Primary();
  const int held = record_ == nullptr ? -1 : Index(record_->upgrade.held);
  if (f.kind == FaultKind::upgrade) {
    a.kind = AdminKind::kUpgrade;
    const auto upgraded = [&](const Node& n) { return upgrades_.Major(n.db.system) == upgrades_.next; };
    if (std::all_of(nodes_.begin(), nodes_.end(), upgraded)) upgrades_.next++;  // the next image
  } else if (f.kind == FaultKind::finish_upgrade) {
    a.kind = AdminKind::kFinishUpgrade;
  } else if (f.kind == FaultKind::undo_upgrade) {
    a.kind = AdminKind::kUndoUpgrade;
    a.force = (f.r & 7) != 7;
    upgrades_.turn.undo_asked = upgrades_.turn.undo_asked || a.force;
  } else if (held >= 0) {
    Fault forced = f;
    forced.kind = FaultKind::failover_force;
    return BeginAdmin(forced, held);
  } else {
    return;
  }
  Admin(m, std::move(a));
}

// People end the hold, but only of a member that has stopped: one that goes on serving is a failure of liveness.
void World::PutUpgradeRight() {
  if (record_ == nullptr || (now_ - live_since_) / kSec % 5 != 2) return;
  const int held = Index(record_->upgrade.held);
  if (held < 0 || nodes_[held].db.running) return;
  // The hold waits for a standby that is gone for good, until they do what the refusal says.
  const Node& primary = nodes_[Primary()];
  for (const election::Member& member : record_->members) {
    const int m = Index(member.name);
    if (m < 0 || (gone_ >> m & 1) == 0 || !primary.agent_up || primary.state.view == nullptr ||
        election::HoldEndObstacle(primary.state).empty())
      continue;
    const bool strict = record_->durability == election::Durability::kStrict;
    election::AdminAsked a;
    a.kind = strict ? AdminKind::kSetDurability : AdminKind::kForget;
    a.target = strict ? "" : member.name;
    a.durability = election::Durability::kGuarded;
    return Admin(Primary(), std::move(a));
  }
  BeginUpgradeRequest({.kind = FaultKind::finish_upgrade});
}

}  // namespace mainstay::sim
