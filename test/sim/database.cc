// The databases: logs, streaming, acknowledgements.
#include <algorithm>

#include "test/sim/world.h"

namespace mainstay::sim {

int64_t World::WalDelay(int a, int b) {
  int64_t d = db_.Delay(plan_.wal_us * kUs);
  if (wal_slow_[a] > 0 || wal_slow_[b] > 0) d += db_.Between(10, 1500) * kMs;
  if (db_.Chance(plan_.wal_slow_pm)) d += db_.Between(0, 300) * kMs;
  return d;
}

SyncConfig World::MakeConfig(const election::EngineRequest& op) const {
  SyncConfig c;
  c.k = op.sync.k;
  c.epoch = op.epoch;
  for (const auto& name : op.sync.names) {
    const int i = Index(name);
    if (i < 0 || i >= plan_.members) continue;
    c.names |= 1u << i;
    for (const auto& peer : op.peers)
      if (peer.name == name)
        c.nonce[i] = static_cast<uint32_t>(
            strtoul(peer.data_nonce.c_str() + (peer.data_nonce.empty() ? 0 : 1), nullptr, 10));
  }
  return c;
}

// Does the standby's name, as the primary's walsender knows it, count for the configuration?
bool World::Counts(int p, int s, const SyncConfig& cfg) const {
  const Database::Sender& tx = nodes_[p].db.tx[s];
  return (cfg.names >> s & 1) != 0 && tx.up && tx.epoch == cfg.epoch && tx.nonce == cfg.nonce[s];
}

// Could this standby still flush something that `p` writes
// now? Pauses and broken networks end, so they do not count.
bool World::CouldFlush(int p, int s, const SyncConfig& cfg) const {
  const Database& d = nodes_[s].db;
  return Counts(p, s, cfg) && d.running && d.rx && d.conn_to == p && d.rx_gen == nodes_[p].db.tx[s].gen;
}

bool World::CanAck(int p, const SyncConfig& cfg) const {
  if (cfg.k == 0) return true;
  int c = 0;
  for (int s = 0; s < plan_.members; s++)
    if (s != p && CouldFlush(p, s, cfg)) c++;
  return c >= cfg.k;
}

bool World::CanAck(int p) const {
  const Database& d = nodes_[p].db;
  if (!nodes_[p].node_up || !d.running || !d.writable) return false;
  return CanAck(p, d.cfg) || (OldCounts(p) && CanAck(p, d.old_cfg));
}

void World::StartDb(int m) {
  Database& d = nodes_[m].db;
  d.running = true;
  d.writable = d.dead = d.leads = false;
  d.in_recovery = true;
  d.link = {};
  d.opening = 0;
  d.gen++;
  d.rx = false;
  d.conn_try++;
  for (auto& t : d.tx) t = {};
  BeginReplay(m);
  if (d.conn_to >= 0) Push(now_ + db_.Delay(20 * kMs), Ev::kConnect, m, -1, d.conn_try);
  if (other_ != nullptr) Push(now_ + kMs, Ev::kLink, m, -1, d.gen);
}

// All processes are gone at once.
void World::KillDb(int m, bool unasked) {
  Database& d = nodes_[m].db;
  if (!d.running) return;
  Replay(m);
  Trace(m, "DB ends at %d/%llu%s", d.log.branch, static_cast<unsigned long long>(d.log.end),
        unasked ? " (unasked)" : "");
  if (d.paused) nodes_[m].pauses[2] = 1, Resume(m, 2);
  CloseRx(m, true);
  d.running = d.writable = d.unsettled = false;
  d.opening = 0;
  for (int s = 0; s < plan_.members; s++)
    if (d.tx[s].up) CloseTx(m, s);
  d.dead = unasked;
  d.was_acker = false;
  d.gen++;
  nodes_[m].shim.armed = false;
  dirty_ = true;
  if (plan_.volatile_data != 0) LoseData(m);
  ProbeSoon(m);
}

// It gives up writing and goes on as a standby of nobody.
void World::CloseDb(int m) {
  Database& d = nodes_[m].db;
  d.writable = d.unsettled = false;
  d.was_acker = false;
  d.conn_to = -1;
  d.conn_try++;
  for (int s = 0; s < plan_.members; s++)
    if (d.tx[s].up) CloseTx(m, s);
  nodes_[m].shim.armed = false;
  dirty_ = true;
  Trace(m, "DB closed at %d/%llu", d.log.branch, static_cast<unsigned long long>(d.log.end));
  ProbeSoon(m);
}

// The database was told to open. It does when its log is replayed, also when nobody waits for that any more.
void World::BeginOpening(int m, Epoch epoch, const SyncConfig& cfg, bool branch) {
  Database& d = nodes_[m].db;
  d.opening = epoch;
  d.opens_with = cfg;
  d.opens_branch = branch;
  GoOnOpening(m, d.gen);
}

void World::GoOnOpening(int m, uint32_t gen) {
  Database& d = nodes_[m].db;
  if (!d.running || d.gen != gen || d.opening == 0) return;
  if (const uint64_t left = ToReplay(m); left != 0)
    return Push(now_ + ReplayTime(left), Ev::kOpen, m, -1, gen);
  if (disk_full_[m] > 0) {
    stats_.full++;
    Trace(m, "DB: no space left on the disk to open it");
    return KillDb(m, true);
  }
  const Epoch epoch = d.opening;
  d.opening = 0;
  if (d.opens_branch) {
    d.newest = std::max(d.newest, logs_.Number(d.log)) + 1;
    d.log = {logs_.New(d.log, d.newest), d.log.end + 2};
    sites_->Note(d.log, Sites::kPromotion);
  }
  OpenDb(m, epoch, d.opens_with);
}

void World::OpenDb(int m, Epoch epoch, const SyncConfig& cfg) {
  Database& d = nodes_[m].db;
  CheckPassedOver(m, epoch);
  nodes_[m].keeps = false;
  d.writable = true;
  d.unopened = d.rolled_back = d.lost_end = d.leads = d.in_recovery = false;
  d.told = 0;
  Replay(m);
  d.epoch = d.term = epoch;
  d.term_from = d.log.end;
  d.opened_at = now_;
  d.cfg = cfg;
  d.unsettled = false;
  d.acked = 0;
  stats_.opens++;
  Trace(m, "DB opens under epoch %lld at %d/%llu, k=%d names=%x", static_cast<long long>(epoch), d.log.branch,
        static_cast<unsigned long long>(d.log.end), cfg.k, cfg.names);
  dirty_ = true;
  Push(now_ + db_.Delay(5 * kMs), Ev::kWrite, m, -1, d.gen);
  Info(epoch).branch = d.log.branch;
  CheckVersionOpens(m);
  CheckOpen(m);
  if (other_ != nullptr) CheckSiteOpens(m);
  CheckSets("opened");
  Reached(Moment::opened, m);
}

// A reload: backends and walsenders reread one after the
// other; until then the old settings release waiters too (S4).
void World::ChangeConfig(int m, const SyncConfig& cfg) {
  Database& d = nodes_[m].db;
  d.old_cfg = d.cfg;
  d.cfg = cfg;
  d.epoch = cfg.epoch;
  d.unsettled = true;
  d.backends_reread = false;
  Trace(m, "DB k=%d names=%x epoch %lld (was k=%d names=%x)", cfg.k, cfg.names,
        static_cast<long long>(cfg.epoch), d.old_cfg.k, d.old_cfg.names);
  for (int s = 0; s < plan_.members; s++) {
    if (!d.tx[s].up) continue;
    d.tx[s].reread = false;
    Push(now_ + db_.Delay(plan_.settle_us * kUs), Ev::kSettle, m, s, d.tx[s].gen);
  }
  Push(now_ + db_.Delay(plan_.settle_us * kUs / 2), Ev::kSettle, m, -1, d.gen);  // the backends
  dirty_ = true;
  CheckSets("names");
  Release(m, d.cfg);
}

void World::Settle(int m, int s, uint32_t gen) {
  Database& d = nodes_[m].db;
  if (!d.running || !d.unsettled) return;
  if (s < 0) {
    if (gen != d.gen) return;
    d.backends_reread = true;
  } else {
    if (!d.tx[s].up || d.tx[s].gen != gen) return;
    d.tx[s].reread = true;
    // The engine terminates the walsenders of members that were dropped.
    if ((d.cfg.names >> s & 1) == 0 && (d.old_cfg.names >> s & 1) != 0) CloseTx(m, s);
  }
  CheckSettled(m);
}

void World::CheckSettled(int m) {
  Database& d = nodes_[m].db;
  if (!d.unsettled || !d.backends_reread) return;
  for (int i = 0; i < plan_.members; i++)
    if (d.tx[i].up && !d.tx[i].reread) return;
  d.unsettled = false;
  dirty_ = true;
  Release(m, d.cfg);
  CheckSets("settled");
  Reached(Moment::sync_settled, m);
}

// Do settings that were replaced still let somebody acknowledge?
bool World::OldCounts(int p) const {
  const Database& d = nodes_[p].db;
  if (!d.unsettled) return false;
  if (d.old_cfg.k == 0) return !d.backends_reread;
  for (int s = 0; s < plan_.members; s++)
    if (d.tx[s].up && !d.tx[s].reread) return true;
  return false;
}

void World::Write(int m, uint32_t gen) {
  Database& d = nodes_[m].db;
  if (!d.running || !d.writable || d.gen != gen || DiskFull(m)) return;
  d.log.end += 1 + db_.Below(16);
  int64_t wait = db_.Delay(plan_.write_us * kUs);
  if (wait > heartbeat_ / 2) wait = heartbeat_ / 2;  // the write probe
  Push(now_ + wait, Ev::kWrite, m, -1, gen);
  for (int s = 0; s < plan_.members; s++)
    if (d.tx[s].up) SendWal(m, s);
  Release(m, d.cfg);
  if (d.old_cfg.k == 0 && OldCounts(m)) Release(m, d.old_cfg);
}

// Wakes the waiters whose writes enough standbys have flushed.
void World::Release(int p, const SyncConfig& cfg) {
  const Database& d = nodes_[p].db;
  if (!d.running || !d.writable) return;
  CheckAlone(p, cfg);
  if (cfg.k == 0) return Acknowledge(p, d.log.end);
  uint64_t at[kMaxNodes];
  int c = 0;
  for (int s = 0; s < plan_.members; s++)
    if (s != p && Counts(p, s, cfg) && d.tx[s].streaming) at[c++] = d.tx[s].flushed;
  if (c < cfg.k) return;
  std::sort(at, at + c, std::greater<>());
  Acknowledge(p, std::min(at[cfg.k - 1], d.log.end));
}

void World::Acknowledge(int p, uint64_t upto) {
  Database& d = nodes_[p].db;
  if (upto <= d.acked) return;
  d.acked = upto;
  stats_.acks++;
  if (p == last_opened_ && !logs_.Contains(acked_, {d.log.branch, upto})) acked_ = {d.log.branch, upto};
  if (!Protected(d.epoch)) return;
  // An answer of a standby from before a takeover: the new primary has that write too.
  if (!heads_.empty() && logs_.Contains(heads_.front(), {d.log.branch, upto})) return;
  CheckHeads(p, "acknowledges a write");
  heads_.clear();
  heads_.push_back({d.log.branch, upto});
}

}  // namespace mainstay::sim
