// What the plan does to the cluster.
#include <algorithm>

#include "test/sim/world.h"

namespace mainstay::sim {

using K = FaultKind;

int World::Primary() const {
  int best = -1;
  for (int m = 0; m < plan_.members; m++) {
    const Node& n = nodes_[m];
    if (n.node_up && n.db.running && n.db.writable && (best < 0 || n.db.epoch > nodes_[best].db.epoch))
      best = m;
  }
  if (best < 0 && record_ != nullptr) best = Index(record_->holder_name);
  return best < 0 ? 0 : best;
}

int World::Resolve(const Fault& f) const {
  const int p = Primary();
  switch (f.target) {
    case kVoterTarget:
      if (record_ != nullptr && !record_->voters.empty())
        return Index(record_->voters[f.r % record_->voters.size()]);
      [[fallthrough]];
    case kOtherTarget:
      return plan_.members < 2 ? p
                               : (p + 1 + static_cast<int>(f.r % static_cast<uint32_t>(plan_.members - 1))) %
                                     static_cast<int>(plan_.members);
    case kPrimaryTarget:
    case kMomentTarget:
      return p;
    default:
      return f.target;
  }
}

// A moment was reached: the faults armed for it strike.
void World::Reached(Moment moment, int m) {
  if (live_phase_) return;
  StrikeArmed(moment, m);
  if (other_ != nullptr && moment >= Moment::promote_begun) other_->StrikeArmed(moment, other_->Primary());
}

void World::StrikeArmed(Moment moment, int m) {
  for (size_t i = 0; i < armed_.size(); i++) {
    const Fault& f = plan_.faults[armed_[i]];
    if (f.trigger != moment) continue;
    const int index = armed_[i];
    armed_.erase(armed_.begin() + static_cast<long>(i));
    struck_[index] = static_cast<int8_t>(f.target == kMomentTarget ? m : Resolve(f));
    Push(now_ + f.delay_ms * kMs, Ev::kFault, -1, -1, 1, index);
    return;  // one at a time
  }
}

void World::Strike(int index) {
  if (live_phase_) return;
  const Fault& f = plan_.faults[index];
  if (f.trigger != Moment::none && struck_[index] < 0) {
    armed_.push_back(index);
    return;
  }
  const int m = struck_[index] >= 0 ? struck_[index] : Resolve(f);
  int n = static_cast<int>((f.r >> 8) % static_cast<uint32_t>(plan_.members));
  if (n == m) n = (n + 1) % static_cast<int>(plan_.members);
  struck_[index] = static_cast<int8_t>(m);
  struck_n_[index] = static_cast<int8_t>(n);
  stats_.faults++;
  Trace(m, "FAULT %s for %d ms (other %s)", ToString(f.kind), f.dur_ms, nodes_[n].name.c_str());
  Disturb(f, m);
  Begin(f, m, n);
  if (f.dur_ms > 0) Push(now_ + f.dur_ms * kMs, Ev::kFaultEnd, m, n, 0, index);
}

void World::Pause(int m, int what, int64_t ns) {
  Node& n = nodes_[m];
  if (n.pauses[what]++ == 0) {
    if (what == 0) n.agent_paused = true;
    if (what == 1) n.shim.paused = true;
    if (what == 2) Replay(m), n.db.paused = n.db.running, n.db.paused_at = now_;
  }
  (void)ns;
}

void World::Resume(int m, int what) {
  Node& n = nodes_[m];
  if (n.pauses[what] == 0 || --n.pauses[what] > 0) return;
  std::vector<Item>* waiting = &n.deferred;
  if (what == 0) n.agent_paused = false;
  if (what == 1) n.shim.paused = false, n.shim.pause_end = now_, waiting = &n.shim_deferred;
  if (what == 2) Replay(m), n.db.paused = false, waiting = &n.db_deferred;
  std::vector<Item> items = std::move(*waiting);
  waiting->clear();
  for (Item& it : items) {
    it.t = now_;
    it.seq = seq_++;
    queue_.push_back(it);
    std::push_heap(queue_.begin(), queue_.end());
  }
  dirty_ = true;
}

void World::KillNode(int m) {
  Node& n = nodes_[m];
  if (!n.node_up) return;
  n.node_up = false;  // before the database: a dead machine tells nobody
  StopAgent(m);
  KillDb(m, false);
  if (n.db.exists) OlderDataAreBack(m);
  n.db.dead = false;
  n.shim.armed = n.shim.paused = n.agent_paused = false;
  n.shim.term = n.shim.epoch = 0;
  n.nonce = 0;  // the next shim is another incarnation
  n.shim.timer++;
  for (int w = 0; w < 3; w++) n.pauses[w] = 0;
  n.shim_deferred.clear();
  n.db_deferred.clear();
  dirty_ = true;
}

// The machine dies, and comes back with another, empty disk.
void World::LoseDisk(int m) {
  KillNode(m);
  Database& d = nodes_[m].db;
  const uint32_t gen = d.gen + 1, tries = d.conn_try + 1;
  d = {};
  d.gen = gen, d.conn_try = tries;
  nodes_[m].durable = {};
  nodes_[m].keeps = false;
}

void World::ReviveNode(int m) {
  Node& n = nodes_[m];
  if (n.node_up || (gone_ >> m & 1) != 0) return;
  n.node_up = n.member = true;
  Trace(m, "NODE is up");
  Push(now_ + 20 * kMs, Ev::kAgentStart, m);
}

void World::Begin(const Fault& f, int m, int n) {
  if (Foreign()) return BeginForeign(f);
  switch (f.kind) {
    case K::cut_link:
    case K::link_slow:
      return ChangeLink(f, m, 1);
    case K::cut_pair:
    case K::isolate:
    case K::cut_store:
    case K::store_down:
    case K::store_slow:
    case K::store_mute:
    case K::store_zombie:
    case K::watch_broken:
    case K::delete_lock:
    case K::edit_lock:
    case K::restore_lock:
    case K::net_bad:
    case K::wal_slow:
    case K::engine_bad:
    case K::disk_full:
    case K::replay_held:
      return BeginNet(f, m, n);
    case K::power_cut:
      return CutPower(f);
    case K::snapshot:
      return TakeSnapshots();
    case K::old_volume:
      return RestoreSnapshots(f, m);
    case K::switchover:
    case K::failover:
    case K::failover_force:
    case K::pause:
    case K::resume:
    case K::durability:
    case K::fence:
    case K::forget:
    case K::shutdown:
    case K::tags:
    case K::restore_data:
      return BeginAdmin(f, m);
    case K::upgrade:
    case K::undo_upgrade:
    case K::finish_upgrade:
    case K::failover_held:
      return BeginUpgradeRequest(f);
    case K::promote:
    case K::promote_force:
    case K::promote_stopped:
      return Move(election::AdminKind::kPromote, f.kind == K::promote_force, f.kind == K::promote_stopped);
    case K::copy_site:
    case K::switch_source:
      return BeginCopy(f);
    case K::demote:
    case K::demote_force:
      return Move(election::AdminKind::kDemote, f.kind == K::demote_force);
    default:
      return BeginMember(f, m, f.dur_ms * kMs);
  }
}

void World::BeginMember(const Fault& f, int m, int64_t dur) {
  Node& n = nodes_[m];
  if (f.kind == K::add_member) return ReviveNode(m);
  if (!n.node_up) return;
  switch (f.kind) {
    case K::agent_pause:
      Pause(m, 0, dur);
      break;
    case K::shim_pause:
      Pause(m, 1, dur);
      break;
    case K::db_pause:
      Pause(m, 2, dur);
      break;
    case K::machine_pause:
      for (int w = 0; w < 3; w++) Pause(m, w, dur);
      break;
    case K::agent_crash:
      StopAgent(m);
      Push(now_ + std::min<int64_t>(dur, 20 * kSec), Ev::kAgentStart, m);
      break;
    case K::crash_mid_step:
    case K::pause_mid_step:
      n.trip = 1 + static_cast<int>(f.r % 4);
      n.trip_crash = f.kind == K::crash_mid_step;
      n.trip_ms = f.dur_ms;
      break;
    case K::db_crash:
      KillDb(m, true);
      break;
    case K::db_demote:  // REPLICAOF by hand; the shim knows nothing of it
      if (plan_.volatile_data != 0 && n.db.writable && !n.db.paused) {
        const bool armed = n.shim.armed;
        CloseDb(m);
        n.shim.armed = armed;
      }
      break;
    case K::node_death:
      KillNode(m);
      break;
    case K::wipe: {
      // One member loses its disk in a run, and never the only one that may hold all data.
      if (wiped_ >= 0 && wiped_ != m) return;
      if (record_ == nullptr || (Index(record_->holder_name) == m && record_->voters.empty())) return;
      if (Index(record_->holder_name) == m && record_->start && !MayGoOnWithout(1u << m)) return;
      wiped_ = m;
      // Nor one that is taking over: a late compare-and-swap
      // would name it, and people would have to force a failover.
      for (StoreCall& call : calls_)
        if (call.used && call.m == m) call.used = false;
      LoseDisk(m);
      n.slots_from = 0;
      break;
    }
    default:
      break;
  }
}

// The link of one member to the other site, or that of all.
void World::ChangeLink(const Fault& f, int m, int by) {
  if (f.kind == K::link_slow) link_slow_ += by;
  for (int i = 0; i < plan_.members && f.kind == K::cut_link; i++)
    cut_link_[i] += (f.r & 1) == 0 || i == m ? by : 0;
}

// The disk of one, or of all.
int World::FullOn(const Fault& f, int m, int member) { return (f.r & 3) == 0 || m == member ? 1 : 0; }

void World::BeginNet(const Fault& f, int m, int n) {
  const uint32_t how = f.r >> 16;
  const bool agents = how % 4 != 0, dbs = how % 4 != 1, in = how / 4 % 4 != 0, out = how / 4 % 4 != 1;
  switch (f.kind) {
    case K::cut_pair:
      if (agents) cut_agent_[m][n] += out, cut_agent_[n][m] += in;
      if (dbs) cut_db_[m][n] += out, cut_db_[n][m] += in;
      break;
    case K::isolate:
      for (int i = 0; i < plan_.members; i++) {
        if (i == m) continue;
        if (agents) cut_agent_[m][i] += out, cut_agent_[i][m] += in;
        if (dbs) cut_db_[m][i] += out, cut_db_[i][m] += in;
      }
      if (how / 16 % 4 != 0) cut_store_[m][0] += out, cut_store_[m][1] += in;
      break;
    case K::cut_store:
      cut_store_[m][0] += out, cut_store_[m][1] += in;
      break;
    case K::store_down:
      store_down_++;
      break;
    case K::store_slow:
      store_slow_++;
      break;
    case K::store_mute:
      store_mute_[m]++;
      break;
    case K::store_zombie:
      store_zombie_[m]++;
      break;
    case K::watch_broken:
      watch_broken_[m]++;
      break;
    case K::delete_lock:
      DeleteLock();
      break;
    case K::edit_lock:
      EditLock(f.r);
      break;
    case K::restore_lock:
      RestoreLock(f.r);
      break;
    case K::net_bad:
      net_bad_++;
      break;
    case K::wal_slow:
      wal_slow_[m]++;
      break;
    case K::engine_bad:
      engine_bad_[m]++;
      break;
    case K::disk_full:
      for (int i = 0; i < plan_.members; i++) disk_full_[i] += FullOn(f, m, i);
      NoteFullDisks();
      break;
    case K::replay_held:
      for (int i = 0; i < plan_.members; i++) Replay(i), replay_held_[i]++;
      break;
    default:
      break;
  }
}

// One case or one profile a line is what makes these readable.
// clang-format off
void World::End(const Fault& f, int m, int n) {
  if (live_phase_) return;  // everything was healed already
  if (Foreign()) return PutForeignRight();
  const uint32_t how = f.r >> 16;
  const bool agents = how % 4 != 0, dbs = how % 4 != 1, in = how / 4 % 4 != 0, out = how / 4 % 4 != 1;
  Trace(m, "FAULT %s ends", ToString(f.kind));
  switch (f.kind) {
    case K::agent_pause: Resume(m, 0); break;
    case K::shim_pause: Resume(m, 1); break;
    case K::db_pause: Resume(m, 2); break;
    case K::machine_pause: Resume(m, 2), Resume(m, 0), Resume(m, 1); break;  // the database may run
                                                                             // before the shim does
    case K::pause_mid_step:
      if (nodes_[m].trip > 0 && !nodes_[m].trip_crash) nodes_[m].trip = 0;
      else Resume(m, 0);
      break;
    case K::node_death: case K::wipe: ReviveNode(m); break;
    case K::cut_pair:
      if (agents) cut_agent_[m][n] -= out, cut_agent_[n][m] -= in;
      if (dbs) cut_db_[m][n] -= out, cut_db_[n][m] -= in;
      break;
    case K::isolate:
      for (int i = 0; i < plan_.members; i++) {
        if (i == m) continue;
        if (agents) cut_agent_[m][i] -= out, cut_agent_[i][m] -= in;
        if (dbs) cut_db_[m][i] -= out, cut_db_[i][m] -= in;
      }
      if (how / 16 % 4 != 0) cut_store_[m][0] -= out, cut_store_[m][1] -= in;
      break;
    case K::cut_store: cut_store_[m][0] -= out, cut_store_[m][1] -= in; break;
    case K::store_down: store_down_--; break;
    case K::store_slow: store_slow_--; break;
    case K::store_mute: store_mute_[m]--; break;
    case K::store_zombie: store_zombie_[m]--; break;
    case K::watch_broken: watch_broken_[m]--; break;
    case K::cut_link: case K::link_slow: ChangeLink(f, m, -1); break;
    case K::net_bad: net_bad_--; break;
    case K::wal_slow: wal_slow_[m]--; break;
    case K::engine_bad: engine_bad_[m]--; break;
    case K::disk_full:
      for (int i = 0; i < plan_.members; i++) disk_full_[i] -= FullOn(f, m, i);
      NoteFullDisks();
      break;
    case K::replay_held:
      for (int i = 0; i < plan_.members; i++) Replay(i), replay_held_[i]--;
      break;
    default: break;
  }
}
// clang-format on

}  // namespace mainstay::sim
