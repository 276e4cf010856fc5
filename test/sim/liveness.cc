// The faults are over: what must become true now, and in which time.
#include <algorithm>

#include "test/sim/world.h"

namespace mainstay::sim {

using election::Durability;

namespace {

// What the member's agent knows, or will know when it starts.
const election::PersistentState& MemoryOf(const Node& n) { return n.agent_up ? n.state.memory : n.durable; }

}  // namespace

// The faults are over: everything is put right, and the cluster gets a bounded time to be well.
void World::HealAll() {
  live_phase_ = true;
  KeepOneCopy();
  Trace(-1, "WORLD heals: all faults end");
  store_down_ = store_slow_ = net_bad_ = link_slow_ = 0;
  int64_t replay = 0;
  for (int m = 0; m < plan_.members; m++) {
    replay = std::max(replay, ReplayTime(ToReplay(m) + static_cast<uint64_t>(plan_.checkpoint)));
    replay_held_[m] = 0;
  }
  for (int a = 0; a < kMaxNodes; a++) {
    store_mute_[a] = store_zombie_[a] = watch_broken_[a] = cut_store_[a][0] = cut_store_[a][1] =
        wal_slow_[a] = engine_bad_[a] = disk_full_[a] = cut_link_[a] = 0;
    for (int b = 0; b < kMaxNodes; b++) cut_agent_[a][b] = cut_db_[a][b] = 0;
  }
  plan_.msg_loss_pm = plan_.msg_slow_pm = plan_.store_lost_pm = plan_.store_mute_pm = plan_.store_zombie_pm =
      plan_.store_409_pm = 0;
  plan_.store_slow_pm = plan_.engine_fail_pm = plan_.wal_slow_pm = 0;
  if (plan_.live != 0) KillForGood();
  for (int m = 0; m < plan_.members; m++) {
    if ((gone_ >> m & 1) != 0 || Foreign()) continue;
    Node& n = nodes_[m];
    for (int w = 2; w >= 0; w--) {
      n.pauses[w] = std::min(n.pauses[w], 1);
      Resume(m, w);
    }
    n.trip = 0;
    election::TagsChanged tags;
    // (Nobody takes the only member that has all data out of the running.)
    tags.no_failover =
        (plan_.no_failover >> m & 1) != 0 && (record_ == nullptr || record_->holder_name != n.name);
    if (n.agent_up) Deliver(m, tags, 0, n.agent_gen);
    if (n.leaving) KillNode(m);
    if (!n.node_up)
      ReviveNode(m);
    else if (!n.agent_up)
      Push(now_, Ev::kAgentStart, m);
  }
  if (plan_.live == 0) {
    done_ = true;
    return;
  }
  live_since_ = now_;
  // See `liveness` in invariants.cc: six leases, and for each member the time of a clone and three starts.
  live_bound_ = 6 * Lease() + plan_.members * (plan_.clone_ms + plan_.rewind_ms + 3 * plan_.start_ms) * kMs +
                40 * kSec + 3 * replay + 10 * plan_.upgrade_ms * kMs;
  if (other_ != nullptr) live_bound_ *= 3;  // one site after the other, and people between them
  Push(now_ + kSec, Ev::kPhase, -1);
}

// One primary that acknowledges, everybody streams from it, and the record says so.
bool World::Good(std::string* why) const {
  int p = -1;
  for (int m = 0; m < plan_.members; m++) {
    if (!nodes_[m].db.running || !nodes_[m].db.writable) continue;
    if (p >= 0) return *why = "two primaries", false;
    p = m;
  }
  if (p < 0) return *why = "no primary", false;
  if (!present_ || damaged_) return *why = "no record", false;
  const Database& d = nodes_[p].db;
  const Record& r = *record_;
  if (r.holder_name != nodes_[p].name || r.epoch != d.epoch || r.release.released)
    return *why = "the record names another", false;
  int left = 0;
  for (int m = 0; m < plan_.members; m++) {
    const election::Member* member = r.FindMember(nodes_[m].name);
    if (m != p && (gone_ >> m & 1) == 0 && member != nullptr && !member->no_failover) left++;
  }
  // (Strict waits for as many as are asked for; with fewer members left, for ever.)
  const bool waits = r.durability == Durability::kStrict && left < plan_.sync_count;
  // Else the data of the term before would count as this term's. They do until its first voters have attached (S8).
  if (r.base != nodes_[p].state.memory.lineage && !(waits && r.start))
    return *why = "the record does not say where the data of " + nodes_[p].name + " begin", false;
  if (!waits && !CanAck(p)) return *why = nodes_[p].name + " cannot acknowledge", false;
  size_t voters = 0;
  for (int m = 0; m < plan_.members; m++) {
    if (m == p || !nodes_[m].member || (gone_ >> m & 1) != 0) continue;
    const Database& s = nodes_[m].db;
    if (!s.running || !s.rx || s.conn_to != p || !d.tx[m].up || !d.tx[m].streaming || s.conn_epoch != d.epoch)
      return *why = nodes_[m].name + " does not stream from " + nodes_[p].name + " under its epoch", false;
    // MayGoOnWithout expects nothing of such data, so the mark must not last.
    if (MemoryOf(nodes_[m]).rolled_back)
      return *why = nodes_[m].name + " streams, but its data still count as rolled back", false;
    const election::Member* member = r.FindMember(nodes_[m].name);
    if (member == nullptr) return *why = nodes_[m].name + " is not in the record", false;
    if (member->no_failover) continue;
    voters++;
    if (!waits && r.durability != Durability::kAsync && !r.HasVoter(nodes_[m].name))
      return *why = nodes_[m].name + " is no voter", false;
  }
  if (r.durability != Durability::kAsync && (d.cfg.k < 1 && voters > 0)) return *why = "k is 0", false;
  return true;
}

// Do the promises allow the others to go on without these members? By what the record says and what is on the
// disks, not by what the core makes of it.
bool World::MayGoOnWithout(uint32_t gone) const {
  if (record_ == nullptr || !present_ || damaged_ || restored_ > 0 || record_->cluster_id.empty())
    return false;
  const Record& r = *record_;
  // A late create has put an outdated record in the place of a lost one, so all members must answer.
  const auto knows_later = [&](const Node& n) { return n.durable.record_epoch > r.epoch; };
  if (r.durability != Durability::kAsync && std::any_of(nodes_.begin(), nodes_.end(), knows_later))
    return false;
  // The write that names upgraded data may still land, and only their member has them.
  if (std::any_of(nodes_.begin(), nodes_.end(), [](const Node& n) { return n.db.upgraded != 0; }))
    return false;
  // So may one that begins a term, changes who counts, or says where the log ends.
  for (const StoreCall& call : calls_) {
    if (!call.used || call.record == nullptr || call.record->epoch < r.epoch) continue;
    if (call.record->base > r.base || call.record->voters != r.voters) return false;
    if (call.record->release.complete && !r.release.complete) return false;
  }
  const auto left = [&](const election::Name& name) -> const Node* {
    const int m = Index(name);
    if (m < 0 || m >= plan_.members || (gone >> m & 1) != 0) return nullptr;
    const Database& d = nodes_[m].db;
    const election::Member* member = r.FindMember(name);
    const bool same =
        member != nullptr && d.exists && !d.broken && r.cluster_id == "s" + std::to_string(d.system);
    return same && logs_.Contains(d.log, d.consistent) ? &nodes_[m] : nullptr;
  };
  if (r.durability != Durability::kAsync || !r.voters.empty()) {
    const auto has_end = [&](const election::Member& member) {
      const Node* n = left(member.name);
      return n != nullptr && !member.no_failover && logs_.Contains(n->db.log, final_);
    };
    if (r.release.complete && std::none_of(r.members.begin(), r.members.end(), has_end)) return false;  // S9
    // Any q voters have a member with everything that was
    // acknowledged. (Another disk than the record's does not vote.)
    int32_t have = 0;
    bool begun = !r.start;  // in a young term, one of them must have caught up with its start
    // A holder that was promoted under a lock that it took again has recorded no start, so a voter must have streamed.
    const bool retaken = !r.start && !r.history.empty() && r.base > r.history.back().epoch;
    for (const auto& v : r.voters) {
      const Node* n = left(v);
      if (n != nullptr && retaken && MemoryOf(*n).lineage < r.base) continue;
      have += n != nullptr && r.FindMember(v)->data_nonce == "d" + std::to_string(n->db.nonce) ? 1 : 0;
      begun = begun || (n != nullptr && n->db.log.end >= r.start->offset);
    }
    return !r.voters.empty() && have >= r.freeze && begun;
  }
  // Somebody who was with the last term and may lead. One that may not, and has more, is waited for.
  bool any = false;
  for (const election::Member& member : r.members) {
    const Node* n = left(member.name);
    if (n == nullptr) continue;
    if (member.no_failover || (plan_.no_failover >> n->index & 1) != 0) return false;
    const Database& d = n->db;
    const election::PersistentState& memory = MemoryOf(*n);
    const Epoch lineage = memory.lineage;
    // An agent that died before it saw the stream still takes the data for those that were loaded from files.
    if (memory.rolled_back) continue;
    // (Volatile data are as good as gone if their member is being shut down, or has not finished copying them.)
    const EngineRun& e = n->engine;
    const bool copies = e.active && e.op.op == election::EngineOp::kFollow && e.goal.branch == -1;
    const bool stays = plan_.volatile_data == 0 || (d.running && !n->leaving && !copies);
    any = any || (!d.lost_end && stays && lineage >= r.base && lineage <= r.epoch && lineage > 0);
  }
  return any;
}

// The primary, and with it some more but a majority, if the others may go on without them.
bool World::KillForGood() {
  if (plan_.gone == 0 || gone_ != 0 || record_ == nullptr) return false;
  const int holder = Index(record_->holder_name);
  if (holder < 0 || holder >= plan_.members) return false;
  uint32_t wanted = 1u << holder;
  for (int64_t i = 1; i < std::min(plan_.gone, (plan_.members - 1) / 2); i++) {
    const int m = static_cast<int>(fault_.Below(static_cast<uint32_t>(plan_.members)));
    if (MayGoOnWithout(wanted | 1u << m)) wanted |= 1u << m;
  }
  if (!MayGoOnWithout(wanted)) return false;
  gone_ = wanted;
  stats_.gone++;
  for (int m = 0; m < plan_.members; m++) {
    if ((gone_ >> m & 1) == 0) continue;
    Trace(m, "FAULT it dies for good");
    KillNode(m);
  }
  return true;
}

void World::CheckLive() {
  std::string why;
  if (site_ == 1) {  // the first site judges both
  } else if (other_ != nullptr ? GoodSites(&why) : Good(&why)) {
    if (good_since_ < 0) good_since_ = now_;
    if (now_ - good_since_ >= 5 * kSec) {  // and it stays so
      stats_.converge_ns = std::max(stats_.converge_ns, good_since_ - live_since_);
      good_since_ = -1;
      if (!KillForGood()) {
        done_ = true;
        return;
      }
      live_since_ = now_;  // once more, without its primary
    }
  } else {
    if (good_since_ >= 0) Trace(-1, "WORLD was well, but now: %s", why.c_str());
    good_since_ = -1;
    if (now_ - live_since_ > live_bound_)
      return Fail("liveness",
                  why + " " + std::to_string((now_ - live_since_) / kSec) + " s after the last fault");
  }
  if (Foreign())
    PutForeignRight();
  else
    PutRight();
  if (other_ != nullptr && !Foreign()) PutSitesRight();
  Push(now_ + kSec, Ev::kPhase, -1);
}

}  // namespace mainstay::sim
