// What must hold after every event. By the name that a violation prints:
// - two_ackers: At most one member can acknowledge writes, also counting paused processes and cut links.
//   In async it may fail only while a shim or machine was paused past its deadline
// - lost_write: In guarded and strict, every later primary has every acknowledged write, except after a
//   forced failover or a takeover in async
// - opens_behind, overwritten: S9 and S10, see snapshots.cc
// - alone: A new primary acknowledges nothing without a standby while a healthy one is in reach, see standbys.cc
// - two_histories: Nobody streams from a primary whose log does not continue its own
// - given_up: An opening is not abandoned while its log is replayed
// - epoch_falls, epoch_twice, shim_term: Epochs rise with each acquisition and belong to one member, also
//   in the shim
// - read_grant, permit, two_permits: The permission to write grows only by an acknowledged write or all
//   promises, never beyond H from before the request; with takeover: lease two never overlap
// - late_create, release_creates, acts_on_foreign: R5; R6; a holder stops when it reads a newer record of
//   another
// - s1, voters: S1 at every change, also for settings still in effect
// - open_unfenced, acts_fenced: A database opens only under a deadline of its epoch; a fenced member
//   starts nothing
// - promise_not_durable, promise_falls: A freeze is answered after the promise is on disk; promises never
//   fall
// - restless: While all disks are full, each member takes the lock at most twice, then once per lease
// - codec, spin, protocol, memory, epoch_jump: Records survive encoding, edits are noticed; no endless
//   steps, one request at a time, no epoch that the disk does not know
// - passed_over: In-memory data: the new primary has at least as much of the newest term as anyone who
//   answered and whose process survived
// - early_token, two_sites, lost_in_move, discarded, empty_follower: X1-X3, see sites.cc
// - early_upgrade, former_opens, hold, wrong_data: U1-U3, see upgrade.cc
// - liveness: After the last fault, within 6 leases + 40 s + per member (clone + rewind + 3 starts) + 3
//   times the longest replay + the longest upgrade, one primary acknowledges and all others stream for 5 s. In some runs the
//   primary stays dead, and the rest must recover if record and disks allow it
#include <algorithm>
#include <cstdarg>

#include "test/sim/world.h"

namespace mainstay::sim {

using election::Bug;
using election::Durability;
using election::EngineOp;

World::EpochInfo& World::Info(Epoch e) {
  const size_t i = e < 0 ? 0 : static_cast<size_t>(e);
  if (i > 1000000) {
    Fail("epoch_jump", "epoch " + std::to_string(e));
    return epochs_.front();
  }
  if (i >= epochs_.size()) epochs_.resize(i + 16);
  return epochs_[i];
}

void World::Fail(const char* invariant, std::string detail) {
  if (site_ == 1) return other_->Fail(invariant, "second site: " + detail);
  if (!violation_.invariant.empty()) return;
  violation_ = {invariant, std::move(detail), now_};
  Trace(-1, "VIOLATION %s: %s", invariant, violation_.detail.c_str());
  done_ = true;
}

// Acknowledgements of this epoch may never be lost.
bool World::Protected(Epoch epoch) const {
  const size_t i = static_cast<size_t>(epoch);
  return epoch >= floor_ && i < epochs_.size() && epochs_[i].known &&
         epochs_[i].durability != Durability::kAsync;
}

// Its shim or its machine was paused across the deadline.
bool World::PastDeadline(int m) const {
  const Node& n = nodes_[m];
  if (n.db.paused) return true;  // it acknowledges nothing at this instant
  return n.shim.armed && n.shim.deadline <= now_ && (n.shim.paused || n.shim.pause_end >= n.shim.deadline);
}

// At most one member can acknowledge at an instant. Under async the deadline bounds it, so it may fail only
// when a shim was paused across its deadline.
void World::CheckAckers() {
  dirty_ = false;
  if (other_ != nullptr) CheckSiteAckers();
  int first = -1;
  for (int m = 0; m < plan_.members; m++) {
    Database& d = nodes_[m].db;
    const bool can = CanAck(m);
    if (can && !d.was_acker && Protected(d.epoch)) CheckHeads(m, "can acknowledge");
    d.was_acker = can;
    if (!can) continue;
    if (first < 0) {
      first = m;
      continue;
    }
    const int old = nodes_[first].db.epoch < d.epoch ? first : m;
    const int young = old == first ? m : first;
    first = young;
    const Node& o = nodes_[old];
    if (!Protected(o.db.epoch)) {
      if (PastDeadline(old)) continue;
      if (forced_until_ >= now_ && plan_.takeover == 0) continue;
    }
    Fail("two_ackers", o.name + " under epoch " + std::to_string(o.db.epoch) + " and " + nodes_[young].name +
                           " under epoch " + std::to_string(nodes_[young].db.epoch) +
                           " can both acknowledge writes");
    return;
  }
}

// Every acknowledged write is in this member's log.
void World::CheckHeads(int m, const char* when) {
  const Database& d = nodes_[m].db;
  for (const Log& h : heads_) {
    if (logs_.Contains(d.log, h)) continue;
    Fail("lost_write", nodes_[m].name + " " + when + " at " + std::to_string(d.log.branch) + "/" +
                           std::to_string(d.log.end) + " without the acknowledged " +
                           std::to_string(h.branch) + "/" + std::to_string(h.end));
    return;
  }
}

void World::CheckOpen(int m) {
  const Node& n = nodes_[m];
  if (plan_.InjectedBug() != Bug::kNoShim) {
    // The deadline's epoch is higher if the member recreated a deleted lock. That no other member has the same
    // epoch is epoch_twice.
    const bool granted = (Info(n.shim.epoch).writers >> m & 1) != 0;
    if (!n.shim.armed)
      Fail("open_unfenced", n.name + " opens its database without a deadline");
    else if (n.shim.epoch < n.db.epoch || !granted)
      Fail("open_unfenced", n.name + " opens its database under a deadline of another epoch");
  }
  if (record_ != nullptr && present_ && !damaged_ && record_->epoch == n.db.epoch &&
      record_->holder_name == n.name && Protected(n.db.epoch))
    CheckHeads(m, "opens its database");
}

// Data that die with their process are acknowledged by whoever has them (WAIT): of those whose answer the new
// primary had, nobody whose process lived on may have more of the last term that any of them has a part of.
void World::CheckPassedOver(int m, Epoch epoch) {
  const Node& n = nodes_[m];
  if (plan_.volatile_data == 0 || record_ == nullptr || !present_ || damaged_ || restored_ > 0) return;
  if (record_->holder_name != n.name || record_->epoch != epoch || forced_until_ >= now_) return;
  const auto& attempt = n.state.attempt;
  if (attempt.epoch != epoch || attempt.cause == election::Cause::kForced) return;
  const auto others = [&](const auto& each) {
    for (const election::FreezeAnswered& a : attempt.answers) {
      const int k = Index(a.from);
      if (!a.frozen || k < 0 || k == m || (plan_.no_failover >> k & 1) != 0) continue;
      const Database& d = nodes_[k].db;
      const election::Member* member = record_->FindMember(a.from);
      const bool tells = !d.lost_end || (plan_.copy_ms != 0 && Term(k) > 1);
      if (d.running && tells && d.system == n.db.system && member != nullptr && !member->no_failover) each(k);
    }
  };
  Epoch last = Term(m);
  others([&](int k) { last = std::max(last, Term(k)); });
  // Its files do not tell their term, but are of a restore that gave up the rest of that log.
  if (last < restored_term_ && n.db.term >= restored_term_) return;
  const Log term{Info(last).branch, INT64_MAX};
  if (term.branch == 0) return;
  const Log mine = logs_.Common(n.db.log, term);
  others([&](int k) {
    const Log theirs = logs_.Common(nodes_[k].db.log, term);
    if (theirs.branch == term.branch && (mine.branch != term.branch || theirs.end > mine.end))
      Fail("passed_over", n.name + " opens its database with " + std::to_string(mine.end) +
                              " of the log of epoch " + std::to_string(last) + ", " + nodes_[k].name +
                              " has " + std::to_string(theirs.end));
  });
}

// S1: at every step k + q > |V u N|, for the primary of the record's epoch.
void World::CheckSets(const char* when) {
  if (record_ == nullptr || !present_ || damaged_ || record_->voters.empty()) return;
  const Record& r = *record_;
  const int m = Index(r.holder_name);
  uint32_t v = 0;
  for (const auto& name : r.voters) {
    const int i = Index(name);
    if (i == m || i < 0)
      Fail("voters", "the holder votes for itself");
    else
      v |= 1u << i;
  }
  if (r.freeze < 1 || r.freeze > static_cast<int32_t>(r.voters.size()))
    return Fail("voters", "freeze " + std::to_string(r.freeze) + " of " + std::to_string(r.voters.size()));
  const Database& d = nodes_[m].db;
  if (!d.running || !d.writable || d.epoch != r.epoch) return;
  for (const SyncConfig* c : {&d.cfg, &d.old_cfg}) {
    if (c == &d.old_cfg && !OldCounts(m)) continue;
    const int sum = static_cast<int>(__builtin_popcount((v | c->names) & 0x7f));
    if (c->epoch == r.epoch && c->k + r.freeze <= sum && Protected(r.epoch))
      return Fail("s1", std::string(when) + ": k " + std::to_string(c->k) + " + q " +
                            std::to_string(r.freeze) + " <= " + std::to_string(sum) + " of " +
                            nodes_[m].name);
  }
}

void World::CheckEngine(int m, const election::EngineRequest& op) {
  const Node& n = nodes_[m];
  const bool opens = op.op == EngineOp::kPromote || op.op == EngineOp::kReopen;
  const bool acts = opens || op.op == EngineOp::kBootstrap || op.op == EngineOp::kFollow ||
                    op.op == EngineOp::kLeadStandbys;
  if (acts && n.durable.fenced && n.state.memory.fenced)
    Fail("acts_fenced", n.name + " starts its database although it is fenced");
  if (opens && op.memory.max_epoch < op.epoch)
    Fail("memory", n.name + " opens under an epoch that its memory does not have");
  if (op.memory.promised < n.durable.promised &&
      (opens || op.op == EngineOp::kFreeze || op.op == EngineOp::kRemember))
    Fail("promise_falls", n.name + " forgets a promise: " + std::to_string(n.durable.promised) + " to " +
                              std::to_string(op.memory.promised));
}

void World::CheckStep(int m, const election::Event& event, Epoch open_before, bool lead_before,
                      MonoTime permit_before) {
  const Node& n = nodes_[m];
  const election::State& s = n.state;
  const auto* done = std::get_if<election::StoreDone>(&event);
  if (done != nullptr && done->op != election::StoreOp::kRead &&
      done->outcome == election::StoreOutcome::kUnknown) {
    nodes_[m].unanswered_at = now_;
    // If that release is lost, only the member itself knows that it has stopped cleanly and can stream at once.
    if (!n.db.running && record_ != nullptr && !record_->release.released) nodes_[m].relied_on = false;
  }
  if (s.permit_until > permit_before) {
    const bool write = done != nullptr && done->op != election::StoreOp::kRead &&
                       done->outcome == election::StoreOutcome::kOk;
    const int64_t sent = std::max(n.store_sent_ok, n.promise_sent);
    if (!write && !std::holds_alternative<election::PromiseAnswered>(event)) {
      return Fail("read_grant", n.name + "'s permission grew without an acknowledged write of its own");
    }
    if (s.permit_until.nanos() > sent + s.set->validity.count())
      return Fail("permit", n.name + "'s permission is longer than H from its request");
  }
  // R5: a record made by a late create is held for L before it is acted on, unless the fence never lapsed.
  const int64_t lease = std::chrono::nanoseconds(s.set->lease).count();
  if (!lead_before && s.lead && late_by_ == m && now_ - late_at_ < lease * 99 / 100 &&
      !(n.shim.armed && n.shim.deadline > now_))
    return Fail("late_create", n.name + " leads at once under a record that a late create of its own made");
  const Record* seen = nullptr;
  if (const auto* d = std::get_if<election::StoreDone>(&event);
      d != nullptr && d->op == election::StoreOp::kRead && d->record)
    seen = &*d->record;
  if (seen != nullptr && s.lead && seen->holder != s.set->identity && s.open_epoch != 0 &&
      seen->epoch > std::max(s.open_epoch, s.memory.held) && seen->epoch >= restored_)
    return Fail("acts_on_foreign", n.name + " goes on as primary although it read that " + seen->holder_name +
                                       " holds the lock");
  (void)open_before;
  // With lease takeover nobody else may have a permission (quorum takeover is safe without that).
  if (plan_.takeover != 1 || !s.lead || s.permit_until <= Local(m, now_) || forced_until_ >= now_) return;
  for (const Node& o : nodes_) {
    if (o.index == m || !o.agent_up || !o.state.lead || o.state.permit_until <= Local(o.index, now_))
      continue;
    if (std::min(s.view->epoch, o.state.view->epoch) < restored_) continue;
    return Fail("two_permits", n.name + " and " + o.name + " both have a running permission");
  }
}

}  // namespace mainstay::sim
