// What disks and restarts make of the data: replay takes its time, old log is recycled, copies reach the disk
// late, disks are full. docs/FACTS.md says which of this real servers do.
#include <algorithm>

#include "test/sim/world.h"

namespace mainstay::sim {

using election::Bug;

// ---- replay ----

// Brings `replayed` up to now. Called before anything changes that it depends on.
void World::Replay(int m) {
  Database& d = nodes_[m].db;
  if (plan_.replay_ups == 0 || d.writable) {
    d.replayed = d.log.end;
    d.recovering = false;
    return;
  }
  // A query of a client holds replay up, until the engine ends the clients of a standby that shall lead.
  const bool stands = !d.running || d.paused || (replay_held_[m] > 0 && d.rx);
  const uint64_t more = stands ? 0 : static_cast<uint64_t>((now_ - d.replay_at) * plan_.replay_ups / kSec);
  if (!stands && more == 0 && d.replayed < d.log.end) return;
  d.replayed = std::min(d.log.end, d.replayed + more);
  d.replay_at = now_;
  if (d.replayed == d.log.end) d.recovering = false;
}

uint64_t World::ToReplay(int m) {
  Replay(m);
  return nodes_[m].db.log.end - nodes_[m].db.replayed;
}

int64_t World::ReplayTime(uint64_t units) const {
  return plan_.replay_ups == 0 ? 0 : static_cast<int64_t>(units) * kSec / plan_.replay_ups + kMs;
}

// A start replays from the last checkpoint on, whatever had been replayed before. (A copy begins with one.)
void World::BeginReplay(int m) {
  Database& d = nodes_[m].db;
  if (plan_.replay_ups == 0) return;
  const uint64_t done = std::min(d.replayed, d.log.end);
  d.replayed = std::max(std::min(done, d.oldest), done - done % static_cast<uint64_t>(plan_.checkpoint));
  d.replay_at = now_;
  d.recovering = d.replayed < d.log.end;
}

// Where the log ends, as the engine tells it.
uint64_t World::ReportedEnd(int m) {
  const Database& d = nodes_[m].db;
  if (d.told != 0) return d.told;
  return d.recovering && plan_.InjectedBug() == Bug::kReplayedIsAll ? d.replayed : d.log.end;
}

// ---- old log is recycled ----

bool World::HasLogFrom(int p, uint64_t end) const {
  const Database& d = nodes_[p].db;
  return plan_.keep_log == 0 || (d.oldest <= end && d.log.end <= end + static_cast<uint64_t>(plan_.keep_log));
}

// ---- what a process or a machine leaves behind ----

OlderData World::KeepOlder(int m) const {
  const Database& d = nodes_[m].db;
  return {d.exists, d.unopened, d.term, d.term_from, d.system, d.nonce, d.log};
}

// A copy that was not on the disk yet: what was there before it is what is there now.
bool World::OlderDataAreBack(int m) {
  Database& d = nodes_[m].db;
  if (now_ >= d.copied_at) return false;
  d.copied_at = 0;
  stats_.older_data++;
  const OlderData& o = d.older;
  if (!o.exists || o.system != d.system) {
    ForgetData(m);
    return true;
  }
  // (Redis' engine keeps notes of its data beside them. Made when the copy was in memory, they tell of what
  // never came to the disk.)
  if (plan_.InjectedBug() == Bug::kCopyInMemory && plan_.volatile_data != 0) {
    d.told = d.log.end;
  } else {
    d.nonce = o.nonce;
    d.term = o.term;
    d.term_from = o.term_from;
  }
  d.log = o.log;
  d.consistent = {};
  Trace(m, "DB: the copy was not on the disk yet, the data of before are back: %d/%llu", d.log.branch,
        static_cast<unsigned long long>(d.log.end));
  return true;
}

// Data that lived in the process: nothing is left, or what was saved some time before.
void World::LoseData(int m) {
  Database& d = nodes_[m].db;
  if (!d.exists || d.unopened) return;
  if (OlderDataAreBack(m)) {
    d.rolled_back = d.lost_end = true;
    d.conn_to = -1;
    return;
  }
  if (db_.Chance(400)) return ForgetData(m);
  d.rolled_back = d.lost_end = true;
  d.conn_to = -1;  // it starts closed
  d.consistent = {};
  const uint64_t back = db_.Below(200);
  d.log.end = d.log.end > back + 1 ? d.log.end - back : 1;
  Trace(m, "DB: its data are rolled back to %d/%llu", d.log.branch,
        static_cast<unsigned long long>(d.log.end));
}

void World::ForgetData(int m) {
  Database& d = nodes_[m].db;
  const uint32_t gen = d.gen, tries = d.conn_try;
  const bool dead = d.dead;
  d = {};
  d.gen = gen;
  d.conn_try = tries + 1;
  d.dead = dead;
  Trace(m, "DB: its data are gone");
}

// ---- full disks ----

// No database can open: how often do they try?
void World::NoteFullDisks() {
  const bool all = std::all_of(disk_full_, disk_full_ + plan_.members, [](int full) { return full > 0; });
  if (all && all_full_since_ >= 0) return;
  all_full_since_ = all ? now_ : -1;
  all_full_takes_ = 0;
}

// Each member has two turns; then another primary every moment cures nothing.
void World::CheckTurns() {
  if (all_full_since_ < 0 || live_phase_) return;
  const int64_t lease = (plan_.fast != 0 ? 3 : 10) * kSec;
  if (++all_full_takes_ > 2 * plan_.members + 2 + (now_ - all_full_since_) / lease)
    Fail("restless", "the lock was taken " + std::to_string(all_full_takes_) + " times in " +
                         std::to_string((now_ - all_full_since_) / kSec) + " s, and no disk has space");
}

// Whoever writes on a full disk ends.
bool World::DiskFull(int m) {
  if (disk_full_[m] == 0) return false;
  if (nodes_[m].db.running && nodes_[m].db.writable) {
    Trace(m, "DB: no space left on the disk");
    KillDb(m, true);
  }
  return true;
}

// What must survive a restart goes to the same disk. False: it did not fit.
bool World::SavePersistentState(int m, const election::PersistentState& memory) {
  if (disk_full_[m] > 0 && disk_.Chance(400)) return plan_.InjectedBug() == Bug::kFullIsSaved;
  nodes_[m].durable = memory;
  nodes_[m].stored_site = std::max(nodes_[m].stored_site, memory.site.since);
  return true;
}

// Everybody loses power; some come back within seconds, in any order, some later.
void World::CutPower(const Fault& f) {
  Rng r(f.r, 6);
  for (int m = 0; m < plan_.members; m++) {
    if (!nodes_[m].node_up) continue;
    KillNode(m);
    Push(now_ + (r.Chance(650) ? r.Between(100, 6000) : std::max(f.dur_ms, 100)) * kMs, Ev::kNodeBack, m);
  }
}

}  // namespace mainstay::sim
