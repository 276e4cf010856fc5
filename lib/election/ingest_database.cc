// Updates the state from probes of the local database and from the results of operations on it.
#include <algorithm>

#include "lib/election/core_internal.h"

namespace mainstay::election {
namespace {

// The data keep their term but may have lost their latest writes. They no longer cover everything
// acknowledged in that term, and a frozen position is out of date.
void RolledBack(Context& c) {
  State& s = c.s;
  if (s.memory.lineage == 0) return;
  s.memory.held = 0;
  s.memory.rolled_back = true;
  if (!s.frozen) return;
  s.frozen = false;
  if (!s.attempt.self_frozen) return;
  s.attempt.self_frozen = false;
  s.attempt.verdict = "the database has restarted since it was frozen";
}

// The term that the engine stores with the data overrides the persistent state, which may have been saved
// before an opening that failed, or not yet after a replication link delivered writes.
void AdoptEngineTerm(State& s, Epoch term) {
  if (term != 0) s.memory.lineage = term;
}

void IngestPulse(State& s, const DbReport& e) {
  if (s.db.state != DbState::kRunning) return;
  s.db.at = e.at;
  s.db.verdict = e.verdict;
  s.db.stall = e.stall;
}

}  // namespace

void IngestDb(Context& c, const DbReport& e) {
  State& s = c.s;
  if (e.at < s.engine_done_at && s.db_known) return;  // began before the last operation ended: stale
  if (e.pulse) return IngestPulse(s, e);
  if (s.db.full && !e.full) s.room_since = c.now;
  s.db = e;
  s.db_known = true;
  if (e.empty && (s.memory.lineage != 0 || s.memory.held != 0)) {
    s.memory.lineage = 0;  // the data are gone, and their lineage with them
    s.memory.held = 0;
    s.memory.rolled_back = false;
  }
  AdoptEngineTerm(s, e.term);
  if (!e.streaming_from.empty()) s.silent_follows = 0;
  if (e.source.streaming && s.standby_leader) s.standby_leader->attempts = 0;
  const bool gone = e.state == DbState::kDead || e.state == DbState::kStopped;
  if (e.rolled_back || (gone && c.set().volatile_data)) RolledBack(c);
  if (!e.streaming_from.empty() && Present(s) && !s.frozen && !s.memory.detached &&
      e.streaming_from == s.view->holder_name && e.streaming_epoch == s.view->epoch) {
    s.memory.lineage = e.streaming_epoch;
    s.memory.rolled_back = false;
  }
  NoteCaughtUp(s);
  // A probe without an answer does not mean that no standby streams. That would empty the sync set, which a
  // hung database must keep until it is killed.
  const bool mute =
      e.state != DbState::kRunning || e.verdict == Verdict::kHung || e.verdict == Verdict::kUnknown;
  if (s.open_epoch == 0 || mute) return;
  for (auto& h : s.standbys) h.streaming = false;
  for (const Standby& b : e.standbys) {
    auto it = std::lower_bound(s.standbys.begin(), s.standbys.end(), b.name,
                               [](const State::StandbyHealth& h, const Name& n) { return h.name < n; });
    if (it == s.standbys.end() || it->name != b.name) {
      if (s.standbys.size() >= kMaxMembers) continue;
      State::StandbyHealth fresh;
      fresh.name = b.name;
      it = s.standbys.insert(it, std::move(fresh));
    }
    it->streaming = b.streaming;
    it->flushed = b.flushed;
    if (b.streaming) it->streamed_at = c.now;
  }
  s.first_look = std::min(s.first_look, e.offset);
  for (auto& h : s.standbys) h.reached = h.streaming ? UINT64_MAX : std::min(h.reached, e.offset);
  for (auto& h : s.standbys) h.bad_since = h.streaming ? MonoTime::Never() : std::min(h.bad_since, c.now);
}

namespace {

// The primary is open. Its sync set is in effect, and no commit waits for earlier standby names.
void Opened(Context& c, const EngineDone& e, const EngineRequest& op) {
  State& s = c.s;
  // If the lock was deleted and recreated meanwhile, the opening belongs to the new epoch.
  s.open_epoch = s.lead && ViewMine(s) ? s.view->epoch : op.epoch;
  // A probe that arrived during the opening may have seen the server still stopped, and undone what ActOpen
  // had noted. A restarted agent could then not resume this term, and would kill the primary.
  s.memory.held = std::max(s.memory.held, op.epoch);
  s.memory.rolled_back = false;
  s.caught_up = true;
  s.opened_at = c.now;
  s.applied = op.sync;
  s.applied_key = SyncKey(s.set->self.name, op.epoch, op.sync, op.peers);
  s.settled_at = e.offset;
  s.standbys.clear();
  s.first_look = UINT64_MAX;
  s.frozen = false;
  s.db.state = DbState::kRunning;
  s.db.writable = true;
  s.db.unopened = false;
  s.db.verdict = Verdict::kOk;
  s.db.at = c.now;
  s.db.offset = e.offset;
  if (e.timeline != 0) s.db.timeline = e.timeline;
}

// The first kLeadStandbys of a term counts as its opening; later ones only change what the database shows.
void LeadsStandbys(Context& c, const EngineDone& e, const EngineRequest& op) {
  State& s = c.s;
  if (s.phase == Phase::kOpening) {
    Opened(c, e, op);
    s.db.writable = false;
    s.standby_leader.emplace();
  }
  if (!s.standby_leader) return;
  s.standby_leader->shown = op.site;
  s.applied_key = SyncKey(s.set->self.name, op.epoch, op.sync, op.peers);
}

// The freeze of release.prove.
bool ProvesEnd(const State& s, const EngineRequest& op) {
  return s.phase == Phase::kReleasing && s.demotion->failed_early && s.view != nullptr &&
         op.epoch == s.view->epoch && s.tried_open == op.epoch;
}

Position FrozenAt(const State& s, const EngineDone& e, const EngineRequest& op) {
  if (e.offset == 0) return {};
  // A cluster that was never opened belongs to no term, so it outranks none.
  if (s.db.unopened) return {0, e.offset, e.timeline};
  return {s.set->volatile_data ? s.memory.lineage : DataLineage(op.memory), e.offset, e.timeline};
}

void Frozen(Context& c, const EngineDone& e, const EngineRequest& op) {
  State& s = c.s;
  if (ProvesEnd(s, op)) {
    s.demotion->log_end.reset();
    if (s.frozen && e.offset == s.frozen_at.offset) s.demotion->log_end = s.frozen_at;
    s.tried_open = 0;  // asked once
  }
  s.frozen = true;
  AdoptEngineTerm(s, e.term);
  s.frozen_at = FrozenAt(s, e, op);
  s.frozen_since = c.now;
  NoteCaughtUp(s);
  if (s.attempt.ask != 0 && op.epoch == s.attempt.epoch) s.attempt.self_frozen = true;
  if (s.db.state != DbState::kRunning) s.db.state = DbState::kRunning;
  s.db.writable = false;
  s.db.to_replay = e.to_replay;
  AnswerFreezeWaiters(c, true, "");
}

std::optional<Position> CleanEnd(const State& s, const EngineDone& e, const EngineRequest& op) {
  if (op.op != EngineOp::kStop || !e.complete) return std::nullopt;
  return Position{s.memory.lineage, e.offset, e.timeline};
}

void Followed(Context& c, const EngineRequest& op) {
  State& s = c.s;
  // The database was started (or cloned), so the last probe is out of date. Without this update the
  // follow row would fire again at once, forever.
  if (s.db.state != DbState::kRunning) s.db.state = DbState::kStarting;
  s.db.empty = s.db.unopened = false;
  if (op.former_data) s.db.system_id = op.memory.cluster_id;
  // An in-memory engine reports success only once it streams. Record that now: the primary may be gone
  // before the next probe.
  if (c.set().volatile_data && Present(s) && op.epoch == s.view->epoch && !s.frozen && !s.memory.detached) {
    s.memory.lineage = op.epoch;
    s.memory.rolled_back = false;
  }
}

// After a demotion the same process leads the standbys, so in-memory data must not count as gone.
bool RunsOn(const State& s, const EngineDone& e, const EngineRequest& op) {
  return s.set->volatile_data && s.next_site && CleanEnd(s, e, op);
}

void IngestEngineOk(Context& c, const EngineDone& e, const EngineRequest& op) {
  State& s = c.s;
  s.engine_failures = 0;
  switch (op.op) {
    case EngineOp::kBootstrap:
      s.db.empty = false;
      s.db.unopened = true;
      s.db.system_id = e.system_id;
      s.db.state = DbState::kStopped;
      s.db.offset = e.offset;
      break;
    case EngineOp::kFollow:
      Followed(c, op);
      break;
    case EngineOp::kFreeze:
      Frozen(c, e, op);
      break;
    case EngineOp::kPromote:
      s.memory.lineage = op.epoch;
      Opened(c, e, op);
      break;
    case EngineOp::kReopen:
      if (s.memory.lineage == 0 || op.restored) s.memory.lineage = op.epoch;
      if (op.restored && s.restore) s.restore->step = Restore::Step::kOpen;
      Opened(c, e, op);
      break;
    case EngineOp::kSetSync:
      s.applied = op.sync;
      // Use the members of the request: a member's data identity may have changed in the record since.
      s.applied_key = SyncKey(s.set->self.name, op.epoch, op.sync, op.peers);
      s.settled_at = e.offset;
      break;
    case EngineOp::kStop:
    case EngineOp::kKill:
      if (s.demotion) s.demotion->log_end = CleanEnd(s, e, op);
      s.db.state = RunsOn(s, e, op) ? DbState::kRunning : DbState::kStopped;
      s.db.writable = false;
      s.open_epoch = 0;
      break;
    case EngineOp::kLeadStandbys:
      LeadsStandbys(c, e, op);
      break;
    case EngineOp::kUpgrade:
      if (s.handover && s.handover->upgrade) s.handover->upgrade->system_id = e.system_id;
      s.db.upgraded_id = e.system_id;
      s.db.state = DbState::kStopped;
      break;
    case EngineOp::kSwapUpgraded:
      s.db.system_id = op.memory.cluster_id;
      s.db.upgraded_id.clear();
      s.db.state = DbState::kStopped;
      s.frozen = false;
      break;
    case EngineOp::kCheckpoint:
    case EngineOp::kFollowSource:
    case EngineOp::kAskSource:
      break;
    case EngineOp::kRemember:
      if (s.db.empty) AnswerFreezeWaiters(c, true, "");  // without data, saving the promise is the freeze
      break;
  }
  if (op.op == EngineOp::kFreeze || op.op == EngineOp::kRemember || op.op == EngineOp::kPromote ||
      op.op == EngineOp::kReopen || op.op == EngineOp::kLeadStandbys || op.op == EngineOp::kSwapUpgraded) {
    // A demotion waits for this news (X1).
    if (s.saved.site.since != op.memory.site.since) c.out.push_back(Notify{});
    s.saved = op.memory;
  }
}

}  // namespace

void IngestEngine(Context& c, const EngineDone& e) {
  State& s = c.s;
  if (e.id != s.engine.id || s.engine.id == 0) return;
  const EngineRequest op = std::move(s.engine);
  s.engine = EngineRequest{};
  s.engine_done_at = c.now;
  // A source that is away must not delay the operations on the local database.
  if (op.op == EngineOp::kAskSource) return IngestSourceAsked(c, e);
  if (op.op == EngineOp::kFollowSource) return IngestSourceFollowed(c, e, op);
  if (e.ok) {
    IngestEngineOk(c, e, op);
    return;
  }
  // A server that is still replaying its log has not failed.
  const bool replays = op.op == EngineOp::kFreeze && e.to_replay != 0;
  if (!replays) s.engine_failures++;
  Retry(c, &s.engine_retry, replays ? 0 : s.engine_failures - 1);
  switch (op.op) {
    case EngineOp::kFollow:
      s.following_epoch = 0;
      break;
    case EngineOp::kRemember:
      AnswerFreezeWaiters(c, false, e.detail);
      break;
    case EngineOp::kFreeze:
      if (ProvesEnd(s, op)) s.tried_open = 0;
      AnswerFreezeWaiters(c, false, e.detail, e.to_replay);
      if (s.attempt.ask == 0) break;
      s.attempt.replays = replays;
      s.attempt.verdict = "local freeze failed: " + e.detail;
      break;
    case EngineOp::kBootstrap:
    case EngineOp::kPromote:
    case EngineOp::kReopen:
    case EngineOp::kLeadStandbys:
    case EngineOp::kSwapUpgraded:
      // In another phase the operation is left over from an earlier term.
      if (s.phase == Phase::kOpening) s.opening->failure = e.detail;
      break;
    case EngineOp::kSetSync:
      // The new names may be partly in effect, so the database's setting is unknown until it is set again.
      s.applied_key.clear();
      s.settled_at = UINT64_MAX;
      break;
    case EngineOp::kUpgrade:
      if (s.handover && s.handover->upgrade) s.handover->upgrade->failure = e.detail;
      break;
    case EngineOp::kCheckpoint:
      if (s.handover && (c.set().volatile_data || e.refused)) s.handover->problem = e.detail;
      break;
    default:
      break;
  }
}

}  // namespace mainstay::election
