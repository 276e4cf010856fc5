// Data directories: bootstrapped, brought to where they can follow a primary, copied.
#include <algorithm>
#include <utility>

#include "test/sim/world.h"

namespace mainstay::sim {

using election::Bug;
using election::EngineOp;

// A new data directory: bootstrapped, or cloned at `log`.
void World::NewData(int m, uint32_t system, Log log) {
  Database& d = nodes_[m].db;
  const uint32_t gen = d.gen, tries = d.conn_try;
  d = {};
  d.gen = gen + 1;
  d.conn_try = tries + 1;
  d.exists = true;
  d.system = system;
  d.nonce = next_nonce_++;
  d.log = log;
  d.replayed = d.oldest = log.end;
  d.newest = logs_.Number(log);
}

// Data of an earlier time take the place of the present ones, on a branch of their own: an administrator gave
// up what came after it.
void World::PutRestoredData(int m) {
  const Database& d = nodes_[m].db;
  const auto upgraded = upgrades_.made.find(d.system);
  const uint64_t first = upgraded == upgrades_.made.end() ? 100 : upgraded->second.first.end;
  const Log at{d.log.branch, d.log.end - std::min<uint64_t>(d.log.end - first, db_.Below(1000))};
  const int32_t number = std::max(d.newest, logs_.Number(d.log)) + 1;
  Trace(m, "DB: restored to %d/%llu", at.branch, static_cast<unsigned long long>(at.end));
  const uint32_t system = d.system;
  if (d.running) KillDb(m, false);  // a handover leaves Redis running
  NewData(m, system, {logs_.New(at, number), at.end + 2});
  heads_.clear();
  floor_ = nodes_[m].engine.op.epoch;
  if (plan_.volatile_data != 0) nodes_[m].db.term = restored_term_ = floor_;
  stats_.restored++;
  GiveUpWrites();
}

void World::DoBootstrap(int m) {
  Node& n = nodes_[m];
  if (n.engine.stage++ == 0)
    return EngineNext(m, eng_.Delay(plan_.start_ms * 4 * kMs) + plan_.restore_ms * kMs);
  if (n.db.exists) return EngineFail(m, "the data directory is not empty");
  if (n.engine.op.site.following) return DoCloneSource(m);
  if (n.settings->has_source)
    return Fail("empty_follower", n.name + " has a source, and creates an empty cluster");
  NewData(m, next_nonce_++, {logs_.New({}), 100});
  n.db.unopened = true;
  election::EngineDone done;
  done.ok = true;
  done.system_id = "s" + std::to_string(n.db.system);
  EngineFinish(m, std::move(done));
}

void World::DoFollow(int m) {
  Node& n = nodes_[m];
  EngineRun& e = n.engine;
  Database& d = n.db;
  const int p = Index(e.op.leader.name);
  if (p < 0 || p >= plan_.members || p == m) return EngineFail(m, "no such leader");
  const Database& l = nodes_[p].db;
  const bool reachable = nodes_[p].node_up && !CutDb(m, p) && !CutDb(p, m) && l.Serves() && !l.paused;
  if (e.stage == 0) {
    if (!e.op.former_data) d.upgraded = 0;
    if (d.running && d.paused) return EngineFail(m, "the database does not answer");
    if (!reachable || l.epoch != e.op.epoch)
      return EngineFail(m, "the leader cannot be reached under that epoch");
    if (d.running && d.writable) {  // the engine stops a primary before it makes a standby of it
      KillDb(m, false);
    }
    e.leader = p;
    if (d.conn_to == kTheSource) d.conn_to = -1;
    if (plan_.volatile_data == 0 && d.conn_to != p) {  // as Follower::FollowRunning does before it compares
      CloseRx(m, true);
      d.conn_to = -1;
    }
    d.leads = false;
    d.shown = {};
    return FollowData(m);
  }
  if (!reachable || l.epoch != e.op.epoch) {
    EndCopy(m);
    return EngineFail(m, "the leader was lost");
  }
  if (e.stage == 1) {  // rewind or clone is done
    if (e.goal.branch == -1) {
      ReplaceData(m, l);
    } else {
      d.log = logs_.Common(d.log, l.log);
      d.consistent = l.log;
      d.newest = l.newest;
      d.replayed = std::min(d.replayed, d.log.end);
    }
    d.broken = d.rolled_back = false;
    e.stage = 2;
    return EngineNext(m, eng_.Delay(plan_.start_ms * kMs));
  }
  d.conn_to = static_cast<int8_t>(p);
  d.conn_epoch = e.op.epoch;
  n.shim.armed = n.shim.armed && d.running;  // a standby's start clears a deadline left over
  if (e.stage == 2) {
    if (!d.running) {
      StartDb(m);
    } else {
      CloseRx(m, true);
      Push(now_ + db_.Delay(10 * kMs), Ev::kConnect, m, -1, ++d.conn_try);
    }
    e.stage = 3;
    if (plan_.volatile_data != 0) return EngineNext(m, 10 * kMs);  // such an engine is done when it streams
  } else if (!d.rx) {
    return EngineNext(m, 10 * kMs);
  }
  d.unopened = false;  // also of a source's copy that needed no new one
  election::EngineDone done;
  done.ok = true;
  done.offset = d.log.end;
  EngineFinish(m, std::move(done));
}

// The leader's data as they are now. PostgreSQL's are written to the disk before they count (that is a part
// of the time that a copy takes); Redis has them in memory, and on the disk some time later.
void World::Copy(int m, const Database& from) {
  NewData(m, from.system, from.log);
  Database& d = nodes_[m].db;
  d.newest = from.newest;
  if (plan_.volatile_data != 0 || plan_.InjectedBug() == Bug::kCopyInMemory) {
    d.older = nodes_[m].engine.file;
    d.copied_at = now_ + plan_.copy_ms * kMs;
  }
}

// A copy into a process counts when it streams, not before.
void World::EndCopy(int m) {
  EngineRun& e = nodes_[m].engine;
  if (plan_.volatile_data == 0 || !e.active || e.op.op != EngineOp::kFollow || e.stage < 2 ||
      e.goal.branch != -1)
    return;
  if (nodes_[m].db.running) KillDb(m, false);
  ForgetData(m);
}

// What the data need before they can follow: nothing, a rewind, or a clone.
void World::FollowData(int m) {
  Node& n = nodes_[m];
  EngineRun& e = n.engine;
  Database& d = n.db;
  const Database& l = nodes_[e.leader].db;
  e.goal = {};
  if (e.op.former_data && d.exists && d.system != l.system) return FollowOtherVersion(m);
  if (d.exists && d.system != l.system && !d.unopened) return EngineFail(m, "the data are of another system");
  // (Numbers of timelines tell nothing of whose history it is.)
  const bool part = plan_.InjectedBug() == Bug::kNumberIsHistory
                        ? logs_.Serves(l.log, logs_.Number(d.log), d.log.end)
                        : logs_.Contains(l.log, d.log);
  if (d.exists && d.system == l.system) {
    stats_.recycled += logs_.Contains(l.log, d.log) && !HasLogFrom(e.leader, d.log.end) ? 1 : 0;
    stats_.same_number += !part && logs_.Serves(l.log, logs_.Number(d.log), d.log.end) ? 1 : 0;
  }
  // (An append-only file does not tell of which history it is: such a process is copied to.)
  const bool nameless = plan_.volatile_data != 0 && plan_.copy_ms != 0 && d.lost_end;
  const bool reaches = HasLogFrom(e.leader, d.log.end) || plan_.InjectedBug() == Bug::kLogIsThere;
  if (d.exists && !d.broken && d.system == l.system && part && reaches && !nameless) {
    e.stage = 2;
    if (d.running && d.rx && d.conn_to == e.leader && d.conn_epoch == e.op.epoch) {
      election::EngineDone done;
      done.ok = true;
      done.offset = d.log.end;
      return EngineFinish(m, std::move(done));
    }
    return EngineNext(m, d.running ? eng_.Delay(10 * kMs) : eng_.Delay(plan_.start_ms * kMs));
  }
  if (l.leads && d.exists && !d.broken && d.system == l.system && d.log.end > l.log.end &&
      logs_.Number(d.log) >= logs_.Number(l.log))
    return EngineFail(m, "it is ahead of the standby leader");
  if ((e.op.keep_diverged || n.keeps) && d.exists && !d.broken && d.system == l.system && !part &&
      logs_.Number(d.log) <= logs_.Number(l.log)) {
    stats_.kept += std::exchange(n.keeps, true) ? 0 : 1;
    return EngineFail(m, "it has writes that the primary has lost");
  }
  CheckOverwrite(m, e.leader);
  if (l.leads) CheckDiscard(m, l.log);
  e.file = KeepOlder(m);
  KillDb(m, false);
  n.db.dead = false;
  e.stage = 1;
  const Log common = logs_.Common(d.log, l.log);
  if (d.exists && d.system == l.system && common.branch != logs_.Normal(d.log).branch)
    n.slots_from = e.op.epoch;
  const bool rewind = plan_.volatile_data == 0 && d.exists && d.system == l.system && !eng_.Chance(150) &&
                      common.branch != 0 && HasLogFrom(e.leader, common.end);
  if (rewind) {
    d.broken = true;  // until it is complete
    return EngineNext(m, eng_.Delay(plan_.rewind_ms * kMs));
  }
  e.goal.branch = -1;  // clone
  EngineNext(m, eng_.Delay(plan_.clone_ms * kMs));
}

}  // namespace mainstay::sim
