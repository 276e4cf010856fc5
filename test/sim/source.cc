// The link to the other site, and the engine's operations in a cluster that has a source.
#include <algorithm>

#include "lib/election/successor_text.h"
#include "test/sim/world.h"

namespace mainstay::sim {

using election::SourceState;

bool World::Reaches(int m, int host) const {
  const Database& d = other_->nodes_[host].db;
  return cut_link_[m] == 0 && other_->cut_link_[host] == 0 && other_->DbUp(host) && !d.paused &&
         logs_.Contains(d.log, d.consistent);
}

// The member of the source that counts: a writable one, else one that shows a site, else any; -1 if none
// answers. Among equals it may well be a former holder.
int World::SourceHost(int m) {
  int best = -1, best_rank = -1;
  const int members = static_cast<int>(plan_.members), first = static_cast<int>(syn_.Below(members));
  for (int i = 0; i < members; i++) {
    const int host = (first + i) % members;
    const Database& d = other_->nodes_[host].db;
    const int rank = d.writable ? 2 : d.shown.id.empty() ? 0 : 1;
    if (rank > best_rank && Reaches(m, host)) best = host, best_rank = rank;
  }
  return best;
}

election::SourceReport World::AskHost(int m, int host) const {
  election::SourceReport r;
  r.archive = plan_.archives != 0;
  if (const election::Site& own = nodes_[m].db.shown; r.archive && !own.successor.empty())
    r.token_turn = own.turn;
  if (host < 0) return r;
  const Database& d = other_->nodes_[host].db;
  if (nodes_[m].db.exists && nodes_[m].db.system != d.system) {
    r.state = SourceState::kRefusing;
    return r;
  }
  r.state = d.writable ? SourceState::kWritable : SourceState::kClosed;
  r.mainstay = !other_->Foreign();
  r.site = d.shown;
  r.offset = d.log.end;
  return r;
}

// The probes carry the answer until the next one, however long the agent stalls meanwhile.
void World::PollSource(int m) {
  Node& n = nodes_[m];
  if (now_ < n.poll_at && !election::Offers(n.db.shown)) return;
  n.poll_at = now_ + syn_.Between(500, 1000) * kMs;
  n.source = AskHost(m, SourceHost(m));
}

void World::Attach(int m, int host) {
  Database& d = nodes_[m].db;
  const Database& from = other_->nodes_[host].db;
  d.conn_to = kTheSource;
  d.link = {static_cast<int8_t>(host), from.gen, now_};
  nodes_[m].diverged = false;
  Trace(m, "DB streams from the source's %c at %d/%llu", 'a' + host, d.log.branch,
        static_cast<unsigned long long>(d.log.end));
}

// The stream brings what the source has, or a part of it. Without one, the server tries to connect by itself.
void World::ReceiveLink(int m) {
  Database& d = nodes_[m].db;
  Replay(m);
  if (d.recovering || DiskFull(m)) return;
  const int host = d.Linked() ? d.link.to : SourceHost(m);
  if (host < 0) return;
  const Database& from = other_->nodes_[host].db;
  const bool fits =
      from.system == d.system && logs_.Contains(from.log, d.log) && other_->HasLogFrom(host, d.log.end);
  if (!d.Linked()) {
    if (fits && syn_.Chance(200)) Attach(m, host);
    return;
  }
  const bool silent =
      cut_link_[m] > 0 || other_->cut_link_[host] > 0 || !other_->nodes_[host].node_up || from.paused;
  if (silent ? now_ - d.link.at > plan_.wal_timeout_ms * kMs : from.gen != d.link.gen || !fits) d.link = {};
  if (silent || !d.Linked()) return;
  d.link.at = now_;
  const uint64_t most = link_slow_ + other_->link_slow_ > 0 ? syn_.Below(4) : 2000;
  d.log = logs_.Normal({from.log.branch, std::min(from.log.end, d.log.end + most)});
  d.newest = std::max(d.newest, from.newest);
}

// A standby leader passes on what it gets, and keeps its standbys' connections alive.
void World::StreamLink(int m, uint32_t gen) {
  Database& d = nodes_[m].db;
  if (!d.running || d.gen != gen) return;
  Push(now_ + syn_.Between(20, 200) * kMs, Ev::kLink, m, -1, gen);
  if (d.conn_to == kTheSource && !d.writable) ReceiveLink(m);
  for (int s = 0; s < plan_.members && d.leads; s++)
    if (d.tx[s].up) SendWal(m, s);
}

bool World::OtherSiteLacksEnd(int m) const {
  const Database& d = nodes_[m].db;
  return other_ != nullptr && std::any_of(other_->nodes_.begin(), other_->nodes_.end(), [&](const Node& n) {
           return n.db.Linked() && n.db.link.to == m && n.db.link.gen == d.gen && n.db.log.end < d.log.end;
         });
}

void World::DoCloneSource(int m) {
  if (!SavePersistentState(m, nodes_[m].engine.op.memory)) return EngineFail(m, "no space left");
  const int host = SourceHost(m);
  if (host < 0 || other_->nodes_[host].db.unopened) return EngineFail(m, "the source does not answer");
  Copy(m, other_->nodes_[host].db);
  nodes_[m].db.unopened = true;
  election::EngineDone done;
  done.ok = true;
  done.offset = nodes_[m].db.log.end;
  done.system_id = "s" + std::to_string(nodes_[m].db.system);
  EngineFinish(m, std::move(done));
}

void World::DoLeadStandbys(int m) {
  Node& n = nodes_[m];
  EngineRun& e = n.engine;
  Database& d = n.db;
  if (e.stage == 0) {
    e.stage = 1;
    return EngineNext(m, eng_.Delay(2 * kMs));
  }
  if (e.stage == 1) {
    if (!SavePersistentState(m, e.op.memory)) return EngineFail(m, "no space left for what it must remember");
    if (const int host = d.broken ? SourceHost(m) : -1; host >= 0) Copy(m, other_->nodes_[host].db);
    if (!d.exists || d.broken) return EngineFail(m, "no usable data");
    e.stage = 2;
    if (d.running) return EngineNext(m, eng_.Delay(8 * kMs));
    if (d.conn_to != kTheSource) d.conn_to = -1;
    n.shim.armed = false;  // a standby's start clears the deadline
    StartDb(m);
    return EngineNext(m, eng_.Delay(plan_.start_ms * kMs));
  }
  if (!d.running) return EngineFail(m, "the database ended");
  if (d.paused) return EngineNext(m, 50 * kMs);
  if (d.writable || d.opening != 0) return EngineFail(m, "it is a primary");
  if (!logs_.Contains(d.log, d.consistent)) return EngineFail(m, "the data are not consistent");
  CloseRx(m, true);
  if (d.conn_to != kTheSource) d.conn_to = -1;
  d.leads = true;
  d.unopened = false;
  d.epoch = e.op.epoch;
  Show(m);
  if (site_ == 1) other_->ConfigureSource();
  election::EngineDone done;
  done.ok = true;
  done.offset = d.log.end;
  done.timeline = static_cast<uint32_t>(logs_.Number(d.log));
  EngineFinish(m, std::move(done));
}

void World::DoFollowSource(int m) {
  Node& n = nodes_[m];
  EngineRun& e = n.engine;
  Database& d = n.db;
  if (e.stage >= 2) return DoDiscard(m);
  if (!d.running || d.paused || d.writable) return EngineFail(m, "it does not run as a standby");
  const int host = SourceHost(m);
  if (e.stage++ == 0) {
    d.conn_to = -1;
    return EngineNext(m, host < 0 ? eng_.Between(1, 2000) * kMs : eng_.Delay(20 * kMs));
  }
  election::EngineDone done;
  election::SourceFindings& f = done.findings;
  f.source = AskHost(m, host);
  if (f.source.state < SourceState::kClosed) return EngineFail(m, "the source cannot be asked");
  if (e.op.sole_follower && CopyStreamsAs(e.op.site.id)) {
    f.slot_taken = true;
    done.detail = "the slot is taken";
    return EngineFinish(m, std::move(done));
  }
  const Database& from = other_->nodes_[host].db;
  if (logs_.Contains(from.log, d.log) && other_->HasLogFrom(host, d.log.end)) {
    Attach(m, host);
    if (e.op.discard) d.epoch = e.op.epoch;
    done.ok = true;
    return EngineFinish(m, std::move(done));
  }
  if (!from.writable) return EngineFail(m, "the source is a replica that is behind or different");
  const Log common = logs_.Common(d.log, from.log);
  if (!e.op.discard) {
    n.diverged = f.diverged = true;
    f.shared = common.end;
    f.own_end = d.log.end;
    f.harmless = logs_.Contains(from.log, sites_->ToLastWrite(d.log));
    done.detail =
        "the data have diverged at " + std::to_string(f.shared) + " of " + std::to_string(f.own_end);
    return EngineFinish(m, std::move(done));
  }
  if (common.end < e.op.site.end)
    return EngineFail(m, "the source has lost more since the discard was allowed");
  CheckDiscard(m, from.log);
  KillDb(m, false);
  e.leader = host;
  e.goal = from.log;
  d.broken = common.branch != 0 && other_->HasLogFrom(host, common.end) && !eng_.Chance(150);  // a rewind
  EngineNext(m, eng_.Delay((d.broken ? plan_.rewind_ms : plan_.clone_ms) * kMs));
}

// The rewind or the clone is done, unless the source was lost meanwhile.
void World::DoDiscard(int m) {
  Node& n = nodes_[m];
  EngineRun& e = n.engine;
  Database& d = n.db;
  const Database& from = other_->nodes_[e.leader].db;
  if (e.stage++ == 2) {
    if (!Reaches(m, e.leader) || !from.writable || !logs_.Contains(from.log, e.goal))
      return EngineFail(m, "the source was lost");
    if (d.broken) {
      d.log = d.consistent = from.log;  // with the log that makes it consistent
      d.replayed = std::min(d.replayed, d.log.end);
      d.newest = from.newest;
      d.broken = false;
    } else {
      Copy(m, from);
    }
    stats_.rejoined++;
    n.shim.armed = false;
    StartDb(m);
    Attach(m, e.leader);
    return EngineNext(m, eng_.Delay(plan_.start_ms * kMs));
  }
  if (!d.running) return EngineFail(m, "the database ended");
  d.leads = true;
  d.epoch = e.op.epoch;
  Show(m);
  election::EngineDone done;
  done.ok = true;
  EngineFinish(m, std::move(done));
}

void World::DoAskSource(int m) {
  EngineRun& e = nodes_[m].engine;
  Database& d = nodes_[m].db;
  if (!d.running || d.paused) return EngineFail(m, "the database does not answer");
  const int host =
      eng_.Chance(plan_.engine_fail_pm) ? -1 : SourceHost(m);  // a new connection may fail by itself
  if (e.stage++ == 0) return EngineNext(m, host < 0 ? eng_.Between(1, 1000) * kMs : eng_.Delay(20 * kMs));
  election::EngineDone done;
  election::SourceFindings& f = done.findings;
  f.source = AskHost(m, host);
  if (f.source.state >= SourceState::kClosed) {
    const Database& from = other_->nodes_[host].db;
    const bool prefix = logs_.Contains(from.log, d.log);
    f.complete = prefix && d.log.end == from.log.end;
    if (d.leads && !from.writable && prefix && !f.complete && e.stage < 15) {
      if (!d.Linked() || d.link.to != host) Attach(m, host);
      return EngineNext(m, 100 * kMs);
    }
  }
  f.follows_us = std::any_of(other_->nodes_.begin(), other_->nodes_.end(), [&](const Node& n) {
    return n.db.Linked() && n.db.link.to == m && n.db.link.gen == d.gen;
  });
  f.own_end = d.log.end;
  f.ends_clean = sites_->Last(d.log) == Sites::kShutdown;
  done.ok = true;
  EngineFinish(m, std::move(done));
}

}  // namespace mainstay::sim
