// Applies events to the state, mainly the results of lock reads, writes and watches. Nothing here decides who
// is primary; the rows of table.cc do.
#include <algorithm>

#include "lib/election/core_internal.h"

namespace mainstay::election {
namespace {

bool Older(const Record& a, const Record& b) {
  return a.epoch < b.epoch || (a.epoch == b.epoch && a.renewal < b.renewal);
}

void SeeAbsent(Context& c) {
  State& s = c.s;
  s.read_at = c.now;
  s.must_read = false;
  if (s.lock == LockView::kAbsent) return;
  s.lock = LockView::kAbsent;
  s.version.clear();
  s.writes.acked_version.clear();
  s.seen_at = c.now;
}

void SeeDamaged(Context& c, const std::string& version, std::string problem) {
  State& s = c.s;
  s.read_at = c.now;
  // A damaged record is reread periodically (lock.look): a stale answer heals by itself, an edit does not.
  s.must_read = false;
  s.next_read = c.now + c.set().renew;
  if (s.lock == LockView::kDamaged && s.version == version) return;
  s.lock = LockView::kDamaged;
  s.version = version;
  s.lock_problem = std::move(problem);
  s.seen_at = c.now;
}

// Whether the record belongs to another cluster. The data's own identifier overrides the persistent state: an
// agent that died just after cloning a reinitialized cluster still remembers the former one.
bool OtherCluster(const State& s, const Record& r) {
  if (s.memory.cluster_id.empty() || r.cluster_id.empty() || r.cluster_id == s.memory.cluster_id)
    return false;
  // An upgrade that this member has not seen yet.
  const std::string& former = r.upgrade.former_id;
  if (!former.empty() && (former == s.memory.cluster_id || former == s.db.system_id)) return false;
  // A record from before one that it has seen. If a later one lacks it, the upgraded data are left as they are.
  const std::string& known = s.memory.upgrade.former_id;
  if (!known.empty() && r.epoch < s.memory.record_epoch && OfCluster(r, known)) return false;
  return !s.db_known || s.db.empty || s.db.system_id != r.cluster_id;
}

// In `async`, the lock was deleted while this member was apart, and the others have upgraded since. Its epoch may be the
// higher one, but former data must not open again (U2). After an undo it would know of the upgraded data.
bool MissedUpgrade(const State& s, const Record& r) {
  const PersistentState& m = s.memory;
  return r.durability == Durability::kAsync && m.durability == Durability::kAsync &&
         r.epoch < m.record_epoch && !s.lead && r.upgrade.step == Upgrade::Step::kDone &&
         !m.cluster_id.empty() && r.upgrade.former_id == m.cluster_id && r.cluster_id != m.upgrade.former_id;
}

// Why a well-formed record contradicts this member's persistent state; "" if it does not.
std::string RecordContradiction(const State& s, const Record& r) {
  const PersistentState& m = s.memory;
  // A member without data worth keeping joins whichever cluster exists.
  if (NoDataToKeep(s) || MissedUpgrade(s, r)) return "";
  if (OtherCluster(s, r))
    return "the record belongs to cluster id " + r.cluster_id + ", this member's data to " + m.cluster_id;
  if (r.epoch < m.record_epoch || (r.epoch == m.record_epoch && r.change < m.record_change))
    return "the record is older (epoch " + std::to_string(r.epoch) + " change " + std::to_string(r.change) +
           ") than what was seen (epoch " + std::to_string(m.record_epoch) + " change " +
           std::to_string(m.record_change) + ")";
  return "";
}

// Another member keeps writing a record that is older than what was seen, under the same epoch: it took that
// epoch again from an old record that was put back. Each write restarts the wait for a takeover, so this member
// would stay out forever. A promise of the next epoch makes the holder raise its own (primary.raise).
void RefuseReusedEpoch(State& s, const std::string& version, const Record& r) {
  PersistentState& m = s.memory;
  const bool written = s.lock == LockView::kDamaged && version != s.version;  // not just one stale answer
  if (!written || s.foreign || r.holder_name == s.set->self.name) return;
  if (r.epoch != m.record_epoch || r.change >= m.record_change || m.promised > r.epoch) return;
  m.promised = r.epoch + 1;
  m.promised_to.clear();
  m.max_epoch = std::max(m.max_epoch, m.promised);
}

// Until they report again.
void DropForgottenPeers(State& s, const Record& next) {
  std::erase_if(s.peers, [&](const Peer& p) {
    return s.view->FindMember(p.report.name) != nullptr && next.FindMember(p.report.name) == nullptr;
  });
}

void See(Context& c, const std::string& version, const Record& record, bool read) {
  State& s = c.s;
  if (s.lock == LockView::kPresent && version == s.version) {
    if (read) {
      s.read_at = c.now;
      s.must_read = false;
    }
    return;
  }
  if (record.holder != s.set->identity && version != s.version)
    s.writes.unresolved_epoch = 0;  // a late write of mine cannot land any more
  const bool older = s.view != nullptr && s.lock == LockView::kPresent && Older(record, *s.view);
  std::string doubt = RecordContradiction(s, record);
  if (!read && (older || !doubt.empty() || s.lead)) {
    // A watch may be late or stale, so read the lock. A holder trusts only its own writes and reads.
    const bool own_echo = s.lead && record.holder == s.set->identity && !StoreIdle(s);
    if (!(s.lead && older) && !own_echo) s.must_read = true;
    return;
  }
  if (older && s.lead &&
      s.writes.conflicts < 3) {  // a stale answer must not end a term: the next compare-and-swap decides
    s.must_read = false;
    return;
  }
  // Probation needs an unbroken hold, and an older record breaks it. So does a holder's own late create, which can
  // land once the lock is deleted: going on under it would lower the epoch.
  const bool own_former = s.lead && doubt.empty() && record.holder == s.set->identity && s.view != nullptr &&
                          record.epoch < s.view->epoch;
  if (own_former || (older && (s.lead || s.phase == Phase::kProbation)))
    doubt = "this holder's record was replaced by an older one";
  if (older && doubt.empty() && !NoDataToKeep(s)) doubt = "the record is older than what was seen";
  s.foreign = OtherCluster(s, record);
  if (!doubt.empty()) {
    RefuseReusedEpoch(s, version, record);
    // A probation outlasts only a lease that is no longer than the one it knows.
    if (record.epoch < s.memory.record_epoch && record.lease <= LeaseWait(s)) s.lower_epoch_version = version;
    SeeDamaged(c, version, std::move(doubt));
    return;
  }
  if (NoDataToKeep(s) || MissedUpgrade(s, record)) {
    s.foreign = false;
    s.memory.record_epoch = 0;
    s.memory.record_change = 0;
  }
  // The primary changed or has opened its database: a failed attempt to follow it may succeed now.
  if (s.view == nullptr || s.view->epoch != record.epoch || s.view->base != record.base ||
      s.view->cluster_id != record.cluster_id) {
    s.engine_failures = 0;
    s.engine_retry = std::min(s.engine_retry, c.now);
  }
  s.read_at = read ? c.now : s.read_at;
  s.must_read = false;
  s.lock = LockView::kPresent;
  s.lock_problem.clear();
  s.version = version;
  if (s.view != nullptr) DropForgottenPeers(s, record);
  s.view = std::make_shared<const Record>(record);
  s.seen_at = c.now;
  // A release ends the failsafe promise not to take over.
  if (record.release.released) s.promised_until = MonoTime();
  // A chosen successor skips the backoff left from the previous failover.
  // Backoff from its own next attempt still applies.
  if (Chosen(s)) s.next_attempt = std::min(s.next_attempt, c.now);
  if (InjectedBug(Bug::kReadGrant) && record.holder == s.set->identity) {
    s.lead = true;
    Grant(c, c.now);
  }
  Remember(c, record);
}

void Acknowledged(Context& c, const StoreRequest& req, const std::string& version) {
  State& s = c.s;
  s.version = version;
  s.writes.acked_version = version;
  s.view = req.record;
  s.lock = LockView::kPresent;
  s.lock_problem.clear();
  s.seen_at = c.now;
  s.must_read = false;
  s.store_failures = 0;
  s.writes.conflicts = 0;
  s.writes.sync_uncertain = false;
  Remember(c, *req.record);
  switch (req.purpose) {
    case Purpose::kRelease:
      LoseLead(c);
      return;
    case Purpose::kAcquire:
      // The acknowledgement came after the permission ended and the database was killed. The record names
      // this member, but it becomes primary only through join.resume.
      if (s.phase == Phase::kStepdown || s.phase == Phase::kReplica || s.phase == Phase::kFenced) return;
      s.memory.held = req.record->epoch;
      s.writes.unresolved_epoch = 0;
      // R4: a member that creates a missing record acts only after holding it for L without a break. The
      // lost-record path needs no such wait, because every known member is frozen for this candidate alone.
      if (s.probation) {
        s.probation->until = c.now + LeaseWait(s);
      } else {
        s.lead = true;
      }
      break;
    case Purpose::kRenew:
      if (s.probation && c.now >= s.probation->until && s.phase == Phase::kProbation) {
        s.probation.reset();
        s.writes.raised_from = 0;
        s.lead = true;
      }
      break;
  }
  s.renewed_at = req.sent_at;
  Grant(c, req.sent_at);
}

void IngestStore(Context& c, StoreDone e) {
  State& s = c.s;
  if (e.id != s.store.id || s.store.id == 0) return;
  const StoreRequest req = std::move(s.store);
  s.store = StoreRequest{};
  switch (e.outcome) {
    case StoreOutcome::kOk:
      if (req.op == StoreOp::kRead) {
        s.store_failures = 0;
        if (e.record.has_value()) See(c, e.version, *e.record, true);
      } else {
        Acknowledged(c, req, e.version);
      }
      return;
    case StoreOutcome::kNotFound:
      s.store_failures = 0;
      SeeAbsent(c);
      return;
    case StoreOutcome::kUnreadable:
      s.store_failures = 0;
      SeeDamaged(c, e.version, e.problem);
      return;
    case StoreOutcome::kConflict:
      s.store_failures = 0;
      s.writes.conflicts++;
      s.must_read = true;
      s.next_read = c.now;
      return;
    case StoreOutcome::kUnknown:
      s.store_failures++;
      if (req.op != StoreOp::kRead) {
        if (req.purpose == Purpose::kAcquire && req.op == StoreOp::kUpdate && !ReplacesLowerEpoch(s))
          s.writes.unresolved_epoch = req.record->epoch;
        if (req.purpose != Purpose::kRenew || !s.lead) s.must_read = true;
      }
      // Capped at client-go's RetryPeriod: a longer backoff would prolong the outage after the store is back.
      Retry(c, &s.next_read, s.store_failures - 1, std::chrono::seconds(2));
      s.next_renew = std::min(s.next_renew, s.next_read);
      return;
  }
}

void IngestSeen(Context& c, const RecordSeen& e) {
  State& s = c.s;
  if (s.lock == LockView::kUnread) return;  // wait for the first read
  if (e.record.has_value()) {
    See(c, e.version, *e.record, false);
  } else if (e.version != s.version) {
    s.must_read = true;  // deleted or damaged: confirm by a read
    s.next_read = std::min(s.next_read, c.now);
  }
}

// An agent can die after it armed the shim for a new epoch and before it saved that epoch. Such a deadline does
// not show that the saved term is unbroken, even if an old record of that term is put back.
void IngestFence(State& s, const FenceArmed& e) {
  PersistentState& m = s.memory;
  m.max_epoch = std::max(m.max_epoch, e.epoch);  // the shim refuses lower ones
  if (s.lead || e.epoch <= m.held) {
    s.fence_until = std::max(s.fence_until, e.until);
  } else if (m.lineage > 0 &&
             e.epoch > m.promised) {  // if its record is lost, nobody else may get that epoch
    m.promised = e.epoch;
    m.promised_to.clear();
  }
}

}  // namespace

void Ingest(Context& c, const Event& event) {
  struct Visitor {
    Context& c;
    void operator()(const Tick&) {}
    void operator()(const StoreDone& e) { IngestStore(c, e); }
    void operator()(const RecordSeen& e) { IngestSeen(c, e); }
    void operator()(const DbReport& e) { IngestDb(c, e); }
    void operator()(const EngineDone& e) { IngestEngine(c, e); }
    void operator()(const FenceArmed& e) { IngestFence(c.s, e); }
    void operator()(const PeerReport& e) { IngestPeer(c, e); }
    void operator()(const FreezeAsked& e) { IngestFreezeAsked(c, e); }
    void operator()(const FreezeAnswered& e) { IngestFreezeAnswered(c, e); }
    void operator()(const PromiseAsked& e) { IngestPromiseAsked(c, e); }
    void operator()(const PromiseAnswered& e) { IngestPromiseAnswered(c, e); }
    void operator()(const NodeProbed& e) { IngestNodeProbed(c, e); }
    void operator()(const AdminAsked& e) { IngestAdmin(c, e); }
    void operator()(const TagsChanged& e) {
      auto set = std::make_shared<Settings>(*c.s.set);
      set->self.priority = e.priority;
      set->self.no_failover = e.no_failover;
      c.s.set = std::move(set);
    }
    void operator()(const DurabilityConfigured& e) {
      auto set = std::make_shared<Settings>(*c.s.set);
      set->durability = e.durability;
      c.s.set = std::move(set);
    }
    void operator()(const ShutdownAsked& e) { c.s.shutdown = !e.withdrawn; }
  };
  std::visit(Visitor{c}, event);
}

}  // namespace mainstay::election
