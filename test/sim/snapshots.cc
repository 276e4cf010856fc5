// Volumes that come back as older snapshots, and the invariants of rules S9 and S10:
// - opens_behind: Nobody takes over with less than the lock's final position, or with fewer acknowledged writes than
//   a member that answered, except by --accept-loss, or in async by the row candidate.take-behind
// - overwritten: If the holder itself has lost acknowledged writes, no member that has them is rewound or cloned
// Writes that only members have which do not answer are lost by such a takeover: nobody can know of them.
#include <algorithm>
#include <tuple>

#include "test/sim/world.h"

namespace mainstay::sim {

using election::Durability;

// Of all members at one instant, as a backup tool takes them: each is what a power cut would leave.
void World::TakeSnapshots() {
  for (Node& n : nodes_) {
    if (!n.db.exists || n.db.unopened) continue;
    Replay(n.index);
    n.snapshot = {n.db, n.durable};
  }
}

// Bit 0 of `r`: the others lose power too. Bit 1: more members than `m` get their snapshots.
void World::RestoreSnapshots(const Fault& f, int m) {
  Rng r(f.r, 7);
  for (Node& n : nodes_) {
    const bool restored = n.snapshot && (n.index == m || ((f.r & 2) != 0 && r.Chance(500)));
    if (!n.member || (!restored && (f.r & 1) == 0)) continue;
    KillNode(n.index);
    const int64_t away_ms = n.index == m || r.Chance(500) ? r.Between(2000, 4000) : f.dur_ms;
    Push(now_ + away_ms * kMs, Ev::kNodeBack, n.index);
    if (!restored) continue;
    const Database& old = n.snapshot->db;
    Database& d = n.db;
    NewData(n.index, old.system, old.log);
    d.nonce = old.nonce, d.broken = old.broken, d.consistent = old.consistent, d.newest = old.newest;
    d.oldest = old.oldest, d.replayed = std::min(old.replayed, old.log.end), d.in_recovery = old.in_recovery;
    n.durable = n.snapshot->durable;
    n.keeps = false;
    // The cluster cannot undo a write that was sent before the volume changed. A restore takes longer than that.
    for (StoreCall& call : calls_) call.used = call.used && call.m != n.index;
    went_back_ |= 1U << n.index;
    restored_volumes_ = true;
    stats_.old_volumes++;
    Trace(n.index, "FAULT its volume comes back as a snapshot");
  }
}

uint64_t World::AcknowledgedPart(int m, Log head) const {
  const Database& d = nodes_[m].db;
  return d.exists && !d.broken ? logs_.Common(d.log, head).end : 0;
}

void World::CheckTakeover(int m, std::string_view row) {
  if (row != election::kTakeRow && row != election::kTakeBehindRow) return;
  const Node& n = nodes_[m];
  const election::State& s = n.state;
  if (s.lock != election::LockView::kPresent || s.attempt.version != "v" + std::to_string(version_)) return;
  const Record& r = *record_;
  if (row == election::kTakeBehindRow) {
    stats_.behind++;
    if (r.durability != Durability::kAsync) Fail("opens_behind", n.name + " gives up writes with a sync set");
    return;
  }
  if (forced_until_ >= now_ || restored_ > 0 || r.site.following || election::HasFormerData(s)) return;
  // A term that wrote nothing ends with a part of an earlier term's log, which may never have been acknowledged.
  const bool wrote = !r.start || r.start->offset != r.release.final.offset;
  if (r.release.complete && wrote && plan_.volatile_data == 0 && !logs_.Contains(n.db.log, final_) &&
      !r.cluster_id.empty())
    return Fail("opens_behind", n.name + " takes over without the end of the log of " + r.release.from);
  // After a restart, the position of in-memory data is only a lower bound.
  if (r.release.complete && !s.memory.rolled_back && s.frozen_at.offset < r.release.final.offset &&
      !r.cluster_id.empty())
    return Fail("opens_behind", n.name + " takes over with less than the lock's final position");
  for (const election::FreezeAnswered& a : s.attempt.answers) {
    if (nodes_[Index(a.from)].db.system != n.db.system)
      continue;  // the undo of an upgrade has given those up
    for (const Log& head : heads_) {
      if (a.frozen && a.position.offset > 0 &&
          AcknowledgedPart(Index(a.from), head) > AcknowledgedPart(m, head))
        return Fail("opens_behind",
                    n.name + " takes over although " + a.from + " has more acknowledged writes");
    }
  }
}

void World::NoteRecordAfterSnapshot(int m, const Record* before, bool acquired) {
  if (record_->release.complete) final_ = nodes_[m].db.log;
  const bool same_holder = before != nullptr && before->holder_name == record_->holder_name;
  if (!same_holder) orphaned_ = {};
  if (!acquired || went_back_ == 0 || heads_.empty()) return;
  const Log head = heads_.front();
  for (const Node& n : nodes_)
    if (logs_.Contains(n.db.log, head)) went_back_ &= ~(1U << n.index);
  if (went_back_ == 0 || logs_.Contains(nodes_[m].db.log, head)) return;
  Trace(m, "WORLD acknowledged writes are lost: no member that answered has them");
  if (same_holder && forced_until_ < now_ && record_->history.back().reason == election::kTakeRow)
    orphaned_ = head;
  heads_.clear();
  floor_ = record_->epoch;
}

void World::CheckOverwrite(int m, int leader) {
  nodes_[m].keeps = false;
  // A member that has not noted the term in which it got them cannot tell them from a former primary's last writes.
  if (orphaned_.branch == 0 || Info(nodes_[m].state.memory.lineage).branch != logs_.Normal(orphaned_).branch)
    return;
  if (AcknowledgedPart(m, orphaned_) > AcknowledgedPart(leader, orphaned_))
    Fail("overwritten",
         nodes_[m].name + " discards acknowledged writes that " + nodes_[leader].name + " has lost");
}

// People do what `status` says, but only where the rules S9 and S10 leave the choice to them: a volume came back
// older, an old lock has hidden a term, the last primary's log is gone, or only a new clone has its end.
void World::PutSnapshotsRight() {
  const int64_t waited = (now_ - live_since_) / kSec;
  if (waited == 0 || waited % 15 != 0 || record_ == nullptr) return;
  for (Node& n : nodes_) {
    if (!n.keeps || !(restored_volumes_ || restored_ > 0)) continue;
    Trace(n.index, "PEOPLE re-initialise a member that has kept lost writes");
    LoseDisk(n.index);
    ReviveNode(n.index);
  }
  const auto has_end = [&](const Node& n) { return !n.db.broken && logs_.Contains(n.db.log, final_); };
  const bool end_is_gone = record_->release.complete && std::none_of(nodes_.begin(), nodes_.end(), has_end);
  const bool led =
      std::any_of(nodes_.begin(), nodes_.end(), [](const Node& n) { return n.agent_up && n.state.lead; });
  if (led || waited < 30) return;
  const auto log = [](const Node& n) {
    const bool unusable = n.db.broken || (n.state.frozen && n.state.frozen_at.offset == 0);
    return std::tuple(n.node_up && !unusable, std::max(n.state.memory.lineage, n.state.memory.held),
                      n.db.log.end);
  };
  const auto best = std::max_element(nodes_.begin(), nodes_.end(),
                                     [&](const Node& a, const Node& b) { return log(a) < log(b); });
  const bool clone_is_ahead = std::any_of(nodes_.begin(), nodes_.end(), [&](const Node& n) {
    return n.node_up && n.state.memory.lineage == 0 && n.db.system == best->db.system &&
           n.db.log.end > best->db.log.end;
  });
  if (!end_is_gone && !restored_volumes_ && !clone_is_ahead) return;
  Trace(best->index, "PEOPLE accept the loss");
  BeginAdmin({.kind = FaultKind::failover_force}, best->index);
}

}  // namespace mainstay::sim
