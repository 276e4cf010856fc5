// Helpers by which rows change the state and emit actions: phases, lock writes, the holder's permission.
#include <algorithm>

#include "lib/election/core_internal.h"
#include "lib/election/site_token.h"

namespace mainstay::election {

template <typename Part>
static void KeepDuring(uint32_t phases, Phase phase, std::optional<Part>* part) {
  if ((phases & In(phase)) == 0) {
    part->reset();
  } else if (!part->has_value()) {
    part->emplace();
  }
}

void SetPhase(Context& c, Phase phase) {
  State& s = c.s;
  if (s.phase == phase) return;
  s.phase = phase;
  s.phase_since = c.now;
  KeepDuring(kOpeningPhases, phase, &s.opening);
  KeepDuring(In(Phase::kHandover), phase, &s.handover);
  KeepDuring(kDemotionPhases, phase, &s.demotion);
  if (s.probation && (kProbationPhases & In(phase)) == 0) {
    s.probation.reset();
    s.writes.acked_version.clear();  // or join.resume would lead without the rest of the wait
  }
  if (phase != Phase::kPrimary) s.standby_leader.reset();
  if ((kActing & In(phase)) == 0) s.next_site.reset();
}

void Retry(Context& c, MonoTime* at, int failures, Duration at_most) {
  const int shift = std::min(failures, 4);
  *at = c.now + std::min<Duration>(c.set().retry * (1 << shift), at_most);
}

void SendRead(Context& c) {
  State& s = c.s;
  s.store = StoreRequest{s.next_id++, StoreOp::kRead, Purpose::kRenew, c.now, nullptr};
  c.out.push_back(ReadLock{s.store.id});
}

namespace {

// Copies each member's last report (addresses, incarnation, tags) into the record, and adds new members.
void MergeMembers(const Context& c, Record* r) {
  auto merge = [&](const Member& m) {
    if (m.name.empty()) return;
    auto it = std::lower_bound(r->members.begin(), r->members.end(), m.name,
                               [](const Member& a, const Name& n) { return a.name < n; });
    if (it != r->members.end() && it->name == m.name) {
      *it = m;
    } else if (r->members.size() < kMaxMembers) {
      r->members.insert(it, m);
    }
  };
  Member self = c.set().self;
  self.incarnation = c.set().identity;
  if (!c.s.db.data_nonce.empty()) self.data_nonce = c.s.db.data_nonce;
  // A restarted agent knows nothing of TLS until its first probe.
  const Member* recorded = c.s.db.data_nonce.empty() ? r->FindMember(self.name) : nullptr;
  self.db_tls_port = recorded != nullptr ? recorded->db_tls_port : c.s.db.tls_port;
  merge(self);
  for (const Peer& p : c.s.peers) {
    // A member with foreign data is not of this cluster.
    if (!p.report.system_id.empty() && !r->cluster_id.empty() && !OfCluster(*r, p.report.system_id)) continue;
    if (c.now - p.at > c.set().lease) continue;
    merge(ReportedMember(c.s, p.report));
  }
}

}  // namespace

// A member without a data identity cannot acknowledge commits. An agent reports none until its first probe, and a
// candidate's report of an empty member may be older than the record. So only the holder erases one, and only for
// a member that has found no data.
Member ReportedMember(const State& s, const PeerReport& report) {
  Member m = report.self;
  const Member* recorded = s.view->FindMember(m.name);
  if (recorded != nullptr && m.data_nonce.empty() && !(s.lead && report.empty)) {
    m.data_nonce = recorded->data_nonce;
    m.db_tls_port = recorded->db_tls_port;
  }
  return m;
}

Record NextRecord(const Context& c) {
  Record r = *c.s.view;
  r.renewal++;
  r.cluster = c.set().cluster;
  r.lease = c.set().lease;
  if (r.cluster_id.empty()) r.cluster_id = c.s.db.system_id;
  // A primary's epoch also rises without another opening (holder.recreate, primary.raise).
  const bool open = c.s.lead && c.s.open_epoch != 0 && (c.s.open_epoch == r.epoch || c.s.db.writable);
  if (open && !r.start) r.base = c.s.memory.lineage;
  // A hung in-memory database may keep the lock (MustNotKill), so lasting for a lease proves nothing by itself.
  const bool proven = !c.set().volatile_data || c.s.db.verdict == Verdict::kOk;
  if (open && proven && c.now - c.s.opened_at >= LeaseWait(c.s)) r.failed_openings.clear();
  // The configuration changed after the request, and the later change wins.
  if (r.durability_asked.has_value() && r.durability_asked->configured != c.set().durability)
    r.durability_asked.reset();
  MergeMembers(c, &r);
  return r;
}

Record NewTerm(Context& c, Epoch epoch) {
  Record r = NextRecord(c);
  r.epoch = epoch;
  r.voters.clear();
  r.freeze = 0;
  EndTermStart(c.s, &r);
  r.history.push_back(HistoryEntry{r.epoch, r.holder_name, c.s.last_reason, 0});
  if (r.history.size() > kMaxHistory) r.history.erase(r.history.begin());
  c.s.memory.max_epoch = std::max(c.s.memory.max_epoch, epoch);
  c.facts = "epoch " + std::to_string(epoch);
  return r;
}

void Write(Context& c, Record next, Purpose purpose) {
  State& s = c.s;
  if (purpose == Purpose::kAcquire) WithdrawDoubtfulOffer(s, c.now, &next.site);  // X4
  if (s.view != nullptr) {
    const Record& v = *s.view;
    if (next.voters != v.voters || next.freeze != v.freeze || next.durability != v.durability)
      s.writes.sync_uncertain = true;
    Record same = v;
    same.renewal = next.renewal;
    if (same != next || s.lock != LockView::kPresent) next.change = v.change + 1;
  }
  const bool create = s.lock == LockView::kAbsent;
  s.store = StoreRequest{s.next_id++, create ? StoreOp::kCreate : StoreOp::kUpdate, purpose, c.now,
                         std::make_shared<const Record>(next)};
  s.next_renew = c.now + c.set().renew;
  if (create) {
    c.out.push_back(CreateLock{s.store.id, std::move(next)});
  } else {
    c.out.push_back(UpdateLock{s.store.id, std::move(next), s.version});
  }
}

void Acquire(Context& c, Record next, bool in_place) {
  SetPhase(c, Phase::kAcquiring);
  c.s.opening->in_place = in_place;
  c.s.writes.raised_from = 0;
  Write(c, std::move(next), Purpose::kAcquire);
}

void StartEngine(Context& c, EngineRequest op) {
  op.id = c.s.next_id++;
  op.memory = c.s.memory;
  op.site = ShownSite(c.s);
  c.s.engine = op;
  c.out.push_back(std::move(op));
}

void StartEngine(Context& c, EngineOp op, Epoch epoch) {
  EngineRequest request;
  request.op = op;
  request.epoch = epoch;
  StartEngine(c, std::move(request));
}

void StartKill(Context& c) {
  if (c.s.engine.op == EngineOp::kKill && !EngineIdle(c.s)) return;
  StartEngine(c, EngineOp::kKill, c.s.memory.max_epoch);
}

void Remember(Context& c, const Record& r) {
  PersistentState& m = c.s.memory;
  m.max_epoch = std::max(m.max_epoch, r.epoch);
  if (r.epoch < m.record_epoch ||
      (r.epoch == m.record_epoch && r.change <= m.record_change && m.record_change != 0))
    return;
  m.record_epoch = r.epoch;
  m.record_change = r.change;
  m.durability = r.durability;
  m.durability_asked = r.durability_asked;
  m.site = r.site;
  m.upgrade = r.upgrade;
  if (!r.cluster_id.empty()) m.cluster_id = r.cluster_id;
  m.known.clear();
  for (const Member& member : r.members) Insert(&m.known, member.name);
}

void Grant(Context& c, MonoTime sent_at) {
  State& s = c.s;
  // The permission counts from before the request was sent, never from the answer.
  const MonoTime from = InjectedBug(Bug::kRespTime) ? c.now : sent_at;
  s.permit_until = std::max(s.permit_until, from + c.set().validity);
  if (!s.lead || FirstEpochUnsafe(s)) return;
  // This bootstrap is about to give up, and the cluster that exists may have used its epoch.
  if (s.db.empty && s.view->cluster_id.empty() && SecondCluster(c)) return;
  if (s.permit_until > s.fence_asked) {
    s.fence_asked = s.permit_until;
    c.out.push_back(ArmFence{s.permit_until, s.view->epoch});
  }
}

void LoseLead(Context& c) {
  c.s.lead = false;
  c.s.permit_until = MonoTime();
}

void FinishAdminRequest(Context& c, AdminStatus status, std::string message) {
  if (!c.s.admin.has_value()) return;
  c.out.push_back(AnswerAdmin{c.s.admin->id, status, std::move(message)});
  c.s.admin.reset();
}

}  // namespace mainstay::election
