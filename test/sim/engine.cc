// The engine worker of one member: operations take time, have stages, are cancelled, fail.
#include <algorithm>

#include "test/sim/world.h"

namespace mainstay::sim {

using election::Bug;
using election::EngineOp;

void World::StartEngine(int m, election::EngineRequest&& op) {
  Node& n = nodes_[m];
  EngineRun& e = n.engine;
  CheckEngine(m, op);
  // A cancelled operation returns before the next begins; what it had under way has happened or not.
  EndStop(m);
  if (e.active && eng_.Chance(500) && n.agent_up) {
    const int64_t t = n.engine.deadline;
    n.engine.deadline = INT64_MIN;  // no answer
    EngineStage(m);
    n.engine.deadline = t;
  }
  EndCopy(m);
  e.gen++;
  e.active = true;
  e.op = std::move(op);
  e.stage = 0;
  e.leader = -1;
  e.links = false;
  const bool slow = e.op.op == EngineOp::kFollow || e.op.op == EngineOp::kUpgrade ||
                    e.op.op == EngineOp::kBootstrap || e.op.discard;
  const int64_t limit = slow ? 60 * kSec : plan_.fast != 0 ? 3 * kSec : 8 * kSec;
  e.deadline = now_ + limit;
  Push(e.deadline, Ev::kEngineTimeout, m, -1, e.gen);
  EngineNext(m, eng_.Delay(kMs));
  if (e.op.op == EngineOp::kPromote) Reached(Moment::promoting, m);
  if (e.op.op == EngineOp::kSetSync) Reached(Moment::sync_set, m);
  if (e.op.op == EngineOp::kStop) Reached(Moment::stopping, m);
}

void World::EngineNext(int m, int64_t delay) { Push(now_ + delay, Ev::kEngine, m, -1, nodes_[m].engine.gen); }

void World::EngineFinish(int m, election::EngineDone done) {
  Node& n = nodes_[m];
  n.engine.active = false;
  n.engine.gen++;
  if (n.engine.deadline == INT64_MIN) return;
  done.id = n.engine.op.id;
  done.op = n.engine.op.op;
  Deliver(m, std::move(done), eng_.Delay(kMs), n.agent_gen);
}

void World::EngineFail(int m, const char* why) {
  if (Opens(m)) Fail("given_up", nodes_[m].name + " gives an opening up while its log is being replayed");
  election::EngineDone done;
  done.detail = why;
  EngineFinish(m, std::move(done));
}

void World::EngineLate(int m) {
  if (const EngineRun& e = nodes_[m].engine; now_ < e.deadline)
    return Push(e.deadline, Ev::kEngineTimeout, m, -1, e.gen);
  if (Opens(m) && plan_.InjectedBug() != Bug::kOpenInTime) return AwaitOpening(m);  // the agent stood still
  EndStop(m);
  EndCopy(m);
  EngineFail(m, "deadline exceeded");
}

void World::EngineStage(int m) {
  Node& n = nodes_[m];
  EngineRun& e = n.engine;
  if (e.stage == 0 && eng_.Chance(plan_.engine_fail_pm + (engine_bad_[m] > 0 ? 300 : 0)))
    return EngineFail(m, "injected failure");
  switch (e.op.op) {
    case EngineOp::kBootstrap:
      return DoBootstrap(m);
    case EngineOp::kFollow:
      return DoFollow(m);
    case EngineOp::kFreeze:
      return DoFreeze(m);
    case EngineOp::kPromote:
      return DoPromote(m);
    case EngineOp::kReopen:
      return DoReopen(m);
    case EngineOp::kSetSync:
      return DoSetSync(m);
    case EngineOp::kStop:
      return DoStop(m);
    case EngineOp::kLeadStandbys:
      return DoLeadStandbys(m);
    case EngineOp::kFollowSource:
      return DoFollowSource(m);
    case EngineOp::kAskSource:
      return DoAskSource(m);
    case EngineOp::kUpgrade:
      return DoUpgrade(m);
    case EngineOp::kSwapUpgraded:
      return DoSwapUpgraded(m);
    case EngineOp::kKill:
      if (e.stage++ == 0) return EngineNext(m, eng_.Delay(plan_.kill_us * kUs));
      if (plan_.volatile_data != 0 && n.db.running && !n.db.paused && eng_.Chance(700)) {
        CloseDb(m);  // the mild way
        break;
      }
      KillDb(m, false);
      NoteFenceKill(m);
      n.db.dead = false;
      break;
    case EngineOp::kCheckpoint:
      if (!n.db.running || n.db.paused) return EngineFail(m, "not running");
      if (e.stage++ == 0) return EngineNext(m, eng_.Delay(100 * kMs));
      break;
    case EngineOp::kRemember:
      if (e.stage++ == 0) return EngineNext(m, eng_.Delay(2 * kMs));
      if (!SavePersistentState(m, e.op.memory))
        return EngineFail(m, "no space left for what it must remember");
      break;
  }
  election::EngineDone done;
  done.ok = true;
  done.offset = n.db.log.end;
  EngineFinish(m, std::move(done));
}

void World::DoFreeze(int m) {
  Node& n = nodes_[m];
  EngineRun& e = n.engine;
  Database& d = n.db;
  if (e.stage == 0) {
    e.stage = 1;
    return EngineNext(m, eng_.Delay(2 * kMs));
  }
  if (e.stage == 1) {
    if (!SavePersistentState(m, e.op.memory)) return EngineFail(m, "no space left for what it must remember");
    e.stage = 2;
    return EngineNext(m, eng_.Delay(8 * kMs));
  }
  if (d.running && d.paused) return EngineNext(m, 50 * kMs);  // waits until the deadline of the operation
  if (d.running && d.writable) return EngineFail(m, "it is a primary");
  const bool usable = d.exists && !d.broken && logs_.Contains(d.log, d.consistent);
  if ((plan_.volatile_data != 0 || plan_.replay_ups != 0) && usable && !d.running) {
    d.conn_to = -1;
    nodes_[m].shim.armed = false;  // a standby's start clears a deadline left over
    StartDb(m);                    // only a process has data, or can tell where they end
    return EngineNext(m, eng_.Delay(plan_.start_ms * kMs));
  }
  if (d.exists && !usable) {
    // Whoever it was rewound for had everything: there is nothing here that could be missed.
    CloseRx(m, true);
    d.conn_to = -1;
    d.conn_try++;
    election::EngineDone done;
    done.ok = true;
    return EngineFinish(m, std::move(done));
  }
  CloseRx(m, true);
  d.conn_to = -1;
  d.conn_try++;
  Replay(m);
  stats_.replaying += d.recovering ? 1 : 0;
  // The end of the log is known when it is replayed, or by a look into its files.
  if (d.recovering && plan_.InjectedBug() != Bug::kReplayedIsAll && plan_.sees_end == 0) {
    election::EngineDone done;
    done.detail = "it replays its log: where that ends is not known yet";
    done.to_replay = d.log.end - d.replayed;
    return EngineFinish(m, std::move(done));
  }
  d.rolled_back = false;  // judged as it is
  election::EngineDone done;
  done.ok = true;
  done.offset = ReportedEnd(m);
  done.to_replay = d.log.end - d.replayed;
  done.timeline = static_cast<uint32_t>(logs_.Number(d.log));
  done.term = Term(m);
  Trace(m, "DB frozen at %d/%llu, told %llu", d.log.branch, static_cast<unsigned long long>(d.log.end),
        static_cast<unsigned long long>(done.offset));
  EngineFinish(m, std::move(done));
  Reached(Moment::frozen, m);
}

void World::DoPromote(int m) {
  Node& n = nodes_[m];
  EngineRun& e = n.engine;
  Database& d = n.db;
  if (e.stage == 0) {
    e.stage = 1;
    return EngineNext(m, eng_.Delay(2 * kMs));
  }
  if (e.stage == 1) {
    if (!SavePersistentState(m, e.op.memory)) return EngineFail(m, "no space left for what it must remember");
    if (!d.exists || d.broken) return EngineFail(m, "no usable data");
    d.upgraded = 0;
    Show(m);
    e.stage = 2;
    if (!d.running && plan_.volatile_data != 0) return EngineFail(m, "the data died with their process");
    if (!d.running) {
      d.conn_to = -1;
      StartDb(m);
      return EngineNext(m, eng_.Delay((plan_.start_ms * 1000 + plan_.promote_us) * kUs));
    }
    return EngineNext(m, eng_.Delay(plan_.promote_us * kUs));
  }
  if (!d.running) return EngineFail(m, "the database ended");
  if (d.paused) return EngineNext(m, 50 * kMs);
  if (e.stage == 3) return AwaitOpening(m);
  if (d.writable) return EngineFail(m, "it is a primary already");
  if (d.rolled_back) return EngineFail(m, "restarted since it was checked");
  // The engine asks the shim right before pg_promote: a deadline that is armed now stays until it kills.
  if (!EngineArmed(m)) {
    if (now_ + 20 * kMs < e.deadline) return EngineNext(m, 20 * kMs);  // a renewal may arm it
    return EngineFail(m, "no deadline is armed for this epoch");
  }
  if (!logs_.Contains(d.log, d.consistent)) return EngineFail(m, "the data are not consistent");
  CloseRx(m, true);
  d.conn_to = -1;
  e.stage = 3;
  BeginOpening(m, e.op.epoch, MakeConfig(e.op), true);
  AwaitOpening(m);
}

// The operation waits for a database that has been told to open and works through its log.
bool World::Opens(int m) {
  const EngineRun& e = nodes_[m].engine;
  const Database& d = nodes_[m].db;
  const bool opening = e.stage == 3 && (e.op.op == EngineOp::kPromote || e.op.op == EngineOp::kReopen);
  return opening && d.running && !d.paused && d.opening != 0 && ToReplay(m) != 0;
}

// One opening, as long as replay moves on: one that was given up and restarted would never end.
void World::AwaitOpening(int m) {
  EngineRun& e = nodes_[m].engine;
  const Database& d = nodes_[m].db;
  if (!d.running) return EngineFail(m, "the database ended");
  if (!d.writable) {
    if (plan_.InjectedBug() != Bug::kOpenInTime) e.deadline = std::max(e.deadline, now_ + 2 * kSec);
    return EngineNext(m, std::min(ReplayTime(ToReplay(m)), 100 * kMs) + kMs);
  }
  election::EngineDone done;
  done.ok = true;
  done.offset = d.log.end;
  done.timeline = static_cast<uint32_t>(logs_.Number(d.log));
  EngineFinish(m, std::move(done));
}

void World::DoReopen(int m) {
  Node& n = nodes_[m];
  EngineRun& e = n.engine;
  Database& d = n.db;
  if (e.stage == 0) {
    e.stage = 1;
    return EngineNext(m, eng_.Delay(2 * kMs));
  }
  if (e.stage == 1) {
    if (!SavePersistentState(m, e.op.memory)) return EngineFail(m, "no space left for what it must remember");
    if (!d.exists || d.broken) return EngineFail(m, "no usable data");
    d.upgraded = 0;
    Show(m);
    if (d.running && d.writable) {
      e.stage = 3;
      ChangeConfig(m, MakeConfig(e.op));
      return EngineNext(m, 5 * kMs);
    }
    if (d.running && !(e.op.restored && plan_.volatile_data != 0))
      return EngineFail(m, "it runs as a standby");
    if (e.op.restored) PutRestoredData(m), Show(m);
    if (plan_.volatile_data != 0 && !d.unopened && !e.op.restored)
      return EngineFail(m, "the data died with their process");
    e.stage = 2;
    return EngineNext(m, eng_.Delay(plan_.start_ms * 2 * kMs));
  }
  if (e.stage == 2) {
    // The shim starts a primary only under an armed deadline of the same epoch.
    if (!EngineArmed(m)) {
      if (now_ + 20 * kMs < e.deadline) return EngineNext(m, 20 * kMs);
      return EngineFail(m, "the shim refuses: not armed");
    }
    if (d.running) return EngineFail(m, "it runs already");
    if (!logs_.Contains(d.log, d.consistent)) return EngineFail(m, "the data are not consistent");
    d.conn_to = -1;
    const bool promotes = other_ != nullptr && d.in_recovery;  // the branch may be the other site's
    StartDb(m);
    e.stage = 3;
    BeginOpening(m, e.op.epoch, MakeConfig(e.op), promotes);
    return AwaitOpening(m);
  }
  if (d.running && (d.paused || d.unsettled)) return EngineNext(m, 10 * kMs);
  AwaitOpening(m);
}

void World::DoSetSync(int m) {
  Node& n = nodes_[m];
  EngineRun& e = n.engine;
  Database& d = n.db;
  if (!d.running || !d.writable) return EngineFail(m, "it is no primary");
  if (d.paused) return EngineNext(m, 50 * kMs);
  if (e.stage == 0) {
    e.stage = 1;
    return EngineNext(m, eng_.Delay(2 * kMs));
  }
  if (e.stage == 1) {
    e.stage = 2;
    Show(m);
    ChangeConfig(m, MakeConfig(e.op));
    return EngineNext(m, 5 * kMs);
  }
  if (d.unsettled && plan_.InjectedBug() != Bug::kReloadLag) return EngineNext(m, 5 * kMs);
  election::EngineDone done;
  done.ok = true;
  done.offset = d.log.end;
  done.timeline = static_cast<uint32_t>(logs_.Number(d.log));
  EngineFinish(m, std::move(done));
}

void World::DoStop(int m) {
  Node& n = nodes_[m];
  EngineRun& e = n.engine;
  Database& d = n.db;
  election::EngineDone done;
  done.ok = true;
  done.complete = true;
  if (d.running && e.stage == 0 && !d.paused) {
    e.stage =
        1;  // clients are disconnected: nothing is acknowledged from here on; the rest of the log goes out
    if (d.conn_to == kTheSource) d.conn_to = -1;
    if (d.writable) {
      d.writable = false;
      d.log.end += 2;
      sites_->Note(d.log, Sites::kShutdown);
      dirty_ = true;
      for (int s = 0; s < plan_.members; s++)
        if (d.tx[s].up) SendWal(m, s);
    }
    return EngineNext(m, eng_.Delay(50 * kMs));
  }
  if (d.running && d.paused) done.complete = false;
  if (!d.running) done.complete = !d.dead;
  if (d.running && e.stage == 1 && now_ < e.deadline - kSec && e.deadline != INT64_MIN) {
    for (int s = 0; s < plan_.members; s++)  // a clean shutdown waits for the standbys that are connected
      if (d.tx[s].up && d.tx[s].flushed < d.log.end) return EngineNext(m, 20 * kMs);
    if (!d.leads && now_ < e.deadline - 2 * kSec && OtherSiteLacksEnd(m)) return EngineNext(m, 20 * kMs);
  }
  if (d.running && e.stage == 1 && now_ >= e.deadline - kSec && !d.leads) done.complete = false;
  if (plan_.volatile_data != 0 && d.running && d.epoch != 0 && e.stage == 1) {
    CloseDb(m);
  } else {
    KillDb(m, false);
  }
  d.dead = false;
  done.offset = d.log.end;
  done.timeline = static_cast<uint32_t>(logs_.Number(d.log));
  EngineFinish(m, std::move(done));
}

// A shutdown that has begun goes on to its end, whoever asked for it.
void World::EndStop(int m) {
  EngineRun& e = nodes_[m].engine;
  if (!e.active || e.op.op != EngineOp::kStop || e.stage == 0) return;
  e.active = false;
  KillDb(m, false);
}

}  // namespace mainstay::sim
