#include "agent/driver/view.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "agent/driver/status_warnings.h"
#include "lib/election/core.h"
#include "lib/problem/cluster.h"

namespace mainstay::agent {

using election::Name;
using election::Phase;
using election::Role;
using election::State;

namespace {

rpc::LockHealth Health(const State& s) {
  if (s.store_failures > 0) return rpc::LockHealth::kUnreachable;
  switch (s.lock) {
    case election::LockView::kUnread:
      return rpc::LockHealth::kUnknown;
    case election::LockView::kPresent:
      return rpc::LockHealth::kOk;
    case election::LockView::kAbsent:
      return rpc::LockHealth::kMissing;
    case election::LockView::kDamaged:
      return rpc::LockHealth::kUnreadable;
  }
  return rpc::LockHealth::kUnknown;
}

Name Leader(const State& s, MonoTime now) {
  if (s.lead && now < s.permit_until && s.phase == Phase::kPrimary) return s.set->self.name;
  for (const election::Peer& p : s.peers) {
    if (p.report.leads && now - p.at < s.set->suspicion) return p.report.name;
  }
  // No member currently claims to be primary: use the record's holder until its lease expires.
  if (s.view != nullptr && s.lock == election::LockView::kPresent && !s.view->release.released &&
      now - s.seen_at < s.view->lease) {
    return s.view->holder_name;
  }
  return "";
}

rpc::MemberView Self(const State& s, const engine::Details& details, const ViewExtras& extras,
                     const rpc::StatusView& view, MonoTime now) {
  rpc::MemberView m;
  m.name = s.set->self.name;
  m.role = extras.role;
  m.state = view.database.state;
  m.timeline = s.db.timeline;
  m.offset = s.db.offset;
  m.priority = s.set->self.priority;
  m.no_failover = s.set->self.no_failover;
  m.heard_at = now;
  m.peer_address = s.set->self.peer_address;
  m.db_address = s.set->self.db_address;
  m.former_data = election::HasFormerData(s);
  m.detail = !details.activity.empty()                ? details.activity
             : AwaitsFirstCopy(details, extras, view) ? "waits for the import's first copy"
                                                      : Sentence(extras.failure);
  return m;
}

rpc::MemberView Other(const State& s, const Name& name, MonoTime now) {
  rpc::MemberView m;
  m.name = name;
  for (const election::Peer& p : s.peers) {
    if (p.report.name != name) continue;
    const election::PeerReport& r = p.report;
    m.heard_at = p.at;
    m.former_data = s.view != nullptr && !r.system_id.empty() && r.system_id == s.view->upgrade.former_id;
    m.timeline = r.position.timeline;
    m.offset = r.position.offset;
    m.priority = r.self.priority;
    m.no_failover = r.self.no_failover;
    m.peer_address = r.self.peer_address;
    m.db_address = r.self.db_address;
    m.sentinel_port = r.sentinel_port;
    m.opening = r.opening;
    if (now - p.at >= s.set->suspicion) {
      m.detail = "silent";
      continue;  // its report is too old to show a state
    }
    m.state = r.db_running ? election::DbState::kRunning : election::DbState::kStopped;
    m.role = !r.leads ? Role::kReplica : SiteOf(s).following ? Role::kStandbyLeader : Role::kPrimary;
    if (r.empty) m.detail = "no data yet";
  }
  return m;
}

void FillFromRecord(const State& s, rpc::MemberView* m) {
  if (s.view == nullptr) return;
  m->voter = s.view->HasVoter(m->name);
  m->held = m->former_data && m->name == s.view->upgrade.held;
  if (m->held && m->detail.empty())
    m->detail = "keeps the data of version " + std::to_string(s.view->upgrade.from);
  const election::Member* member = s.view->FindMember(m->name);
  if (member == nullptr) return;
  m->in_record = true;
  m->db_tls_port = member->db_tls_port;
  if (m->heard_at.is_past()) {
    m->priority = member->priority;
    m->no_failover = member->no_failover;
    m->peer_address = member->peer_address;
    m->db_address = member->db_address;
    m->detail = "unreachable";
  }
}

void FillMembers(const State& s, const engine::Details& details, const ViewExtras& extras, MonoTime now,
                 rpc::StatusView* v) {
  std::set<Name> names = {s.set->self.name};
  for (const Name& name : s.set->expected) names.insert(name);
  for (const election::Peer& p : s.peers) names.insert(p.report.name);
  if (s.view != nullptr) {
    for (const election::Member& m : s.view->members) names.insert(m.name);
  }
  uint64_t head = 0;
  for (const Name& name : names) {
    rpc::MemberView m = name == s.set->self.name ? Self(s, details, extras, *v, now) : Other(s, name, now);
    FillFromRecord(s, &m);
    // Being named in the server's settings is not enough: the server itself must list it as synchronous.
    m.sync = s.lead &&
             std::find(s.applied.names.begin(), s.applied.names.end(), name) != s.applied.names.end() &&
             std::any_of(details.replicas.begin(), details.replicas.end(),
                         [&name](const auto& replica) { return replica.name == name && replica.sync; });
    for (const auto& replica : details.replicas) {
      // Of two connections, a plain one counts.
      if (replica.name == name && replica.tls) m.link_tls = *replica.tls && m.link_tls.value_or(true);
    }
    if (name == v->leader && !m.former_data) head = m.offset;
    v->members.push_back(std::move(m));
  }
  // The primary knows its standbys' positions better than their last report does.
  for (rpc::MemberView& m : v->members) {
    for (const election::Standby& standby : s.db.standbys) {
      if (s.lead && standby.name == m.name && standby.streaming)
        m.offset = std::max(m.offset, standby.flushed);
    }
    if (head != 0 && m.offset != 0 && !m.former_data) m.lag_bytes = m.offset >= head ? 0 : head - m.offset;
  }
}

// What a takeover needs (lib/election/takeover_decision.cc), as far as the primary sees it.
std::string FailoverObstacle(const State& s, const rpc::StatusView& v) {
  if (v.paused) return "automatic failover is paused";
  const bool sync = v.durability.in_force != election::Durability::kAsync;
  int32_t ready = 0;
  bool eligible = false;
  for (const rpc::MemberView& m : v.members) {
    const bool streams = std::any_of(s.db.standbys.begin(), s.db.standbys.end(), [&](const auto& standby) {
      return standby.name == m.name && standby.streaming;
    });
    if (!streams || m.state != election::DbState::kRunning || (sync && !m.voter)) continue;
    ++ready;
    eligible = eligible || !m.no_failover;
  }
  if (ready == 0) return std::string("no ") + (sync ? "synchronous " : "") + "replica streams and answers";
  if (sync && ready < v.durability.freeze) {
    return "only " + std::to_string(ready) + " of the " + std::to_string(v.durability.freeze) +
           " replicas that must confirm it stream and answer";
  }
  return eligible ? "" : "the replicas that stream have tags.no_failover, or lack a library";
}

std::optional<rpc::SourceView> Source(const State& s, const engine::Details& details) {
  const election::Site& site = SiteOf(s);
  if (!s.set->has_source && !site.following) return std::nullopt;
  const election::SourceReport& source = s.db.source;
  // A source that is not Mainstay gets no token. It has been promoted once the log has grown.
  const bool awaits_other = !source.mainstay && source.state == election::SourceState::kClosed &&
                            !site.superseded && s.db.offset <= site.end;
  rpc::SourceView out{
      .address = details.source_address,
      .following = site.following,
      .handed_over = site.following && site.end != 0 && (!site.successor.empty() || awaits_other),
      .state = source.state,
      .streaming = source.streaming,
      .promoted = !site.following && s.view != nullptr && site.since == s.view->epoch,
      .archive = source.archive,
      .archived_ms = source.archived_ms};
  // After a fork the positions are of two logs.
  const bool same_log = source.streaming || !s.db.streaming_from.empty();
  if (site.following && source.offset != 0 && same_log)
    out.lag_bytes = source.offset - std::min(source.offset, s.db.offset - s.db.to_replay);
  return out;
}

// An operation can take an hour, without a probe. Only a probe may declare the server running, though.
election::DbState ShownState(const State& s, const engine::Details& details) {
  if (s.engine.id == 0 || !details.state.has_value()) return s.db.state;
  return s.db.state == election::DbState::kRunning ? *details.state : election::DbState::kStarting;
}

rpc::DatabaseView Database(const State& s, const engine::Details& details, const ViewExtras& extras) {
  rpc::DatabaseView db;
  db.state = ShownState(s, details);
  db.writable = s.db.writable;
  db.refuses_writes = s.db.writable && problem::HasCritical(details.problems);
  db.former_data = election::HasFormerData(s);
  db.verdict = s.db.verdict;
  db.empty = s.db.empty;
  db.system_id = s.db.system_id;
  db.version = details.version;
  db.offset = s.db.offset;
  db.replay_offset = details.replay_offset;
  db.lost_bytes = details.lost_bytes;
  db.timeline = s.db.timeline;
  db.ports_closed = s.db.ports_closed;
  // Readiness, load balancers and the coordinator take a replica that streams for one that serves.
  if (!s.db.ports_closed) db.streaming_from = s.db.streaming_from;
  db.activity = details.activity;
  if (s.db.ports_closed && db.activity.empty()) db.activity = "ports closed while clients move";
  db.pending_restart = details.pending_restart;
  db.start_unix_ms = details.start_unix_ms;
  db.replayed_unix_ms = details.replayed_unix_ms;
  db.replay_paused = details.replay_paused;
  db.lacks_library = details.lacks_library;
  db.former_timelines = extras.former_timelines;
  for (const auto& r : details.replicas)
    db.replicas.push_back({r.name, r.state, r.flushed, r.replayed, r.sync});
  for (const auto& p : details.pools) db.pools.push_back({p.name, p.state, p.clients, p.waiting});
  db.probed_at = s.db.at;
  return db;
}

// If a primary's volume stalls, its archiver hangs and its last state ages. That says nothing about the
// archive, which the next primary continues.
void FillBackups(const State& s, const ViewExtras& extras, rpc::StatusView* v) {
  const bool hangs = extras.engine_stuck || s.db.verdict == election::Verdict::kHung;
  const bool superseded = !s.lead && (hangs || (!v->leader.empty() && v->leader != v->member));
  const bool dumps = !superseded || !(hangs || s.db.writable);  // a healthy standby makes them
  v->backup_jobs = extras.backups.jobs;
  if (!superseded) v->archive = extras.backups.archive;
  if (dumps) v->dumps = extras.backups.dumps;
  for (const problem::Problem& p : extras.backups.problems) {
    if (p.kind->topic == problem::Topic::kDump ? dumps : !superseded) v->problems.push_back(p);
  }
}

}  // namespace

std::string Sentence(const OperationFailure& failure) {
  if (failure.times == 0) return "";
  static const std::map<std::string, std::string> kWords = {
      {"found", "creating the cluster"},
      {"follow", "following the primary"},
      {"follow_source", "following the source"},
      {"lead_standbys", "running the database as the standby leader"},
      {"promote", "the promotion to primary"},
      {"reopen", "opening the database as primary"},
      {"upgrade", "the upgrade of the data"},
      {"swap_upgraded", "putting the upgraded data in place"},
      {"freeze", "a freeze for a failover"}};
  const auto word = kWords.find(failure.operation);
  const std::string times = failure.times == 1 ? "" : " " + std::to_string(failure.times) + " times";
  return (word == kWords.end() ? failure.operation : word->second) + " failed" + times + ": " +
         failure.detail;
}

bool AwaitsFirstCopy(const engine::Details& details, const ViewExtras& extras, const rpc::StatusView& view) {
  return extras.imports && extras.failure.operation == "found" &&
         (problem::Has(details.problems, problem::kImportCopying) ||
          (!view.leader.empty() && view.leader != view.member));
}

rpc::StatusView BuildView(const State& s, const Journal& journal, const engine::Details& details,
                          const ViewExtras& extras, MonoTime now) {
  rpc::StatusView v;
  v.cluster = s.set->cluster;
  v.member = s.set->self.name;
  v.identity = s.set->identity;
  v.engine = extras.engine;
  v.agent_version = extras.agent_version;
  v.node = extras.node;
  v.zone = extras.zone;
  v.config_revision = extras.config_revision;
  v.config_pending = extras.config_pending;
  v.role = extras.role;
  v.phase = election::ToString(s.phase);
  v.epoch = s.view != nullptr ? s.view->epoch : s.memory.max_epoch;
  v.leader = Leader(s, now);
  v.lock.where = extras.lock;
  v.lock.health = Health(s);
  v.lock.problem = s.lock == election::LockView::kDamaged ? s.lock_problem
                   : s.store_failures > 0                 ? extras.store_problem
                                                          : "";
  v.lock.version = s.version;
  if (s.view != nullptr) v.lock.record_changed_at = s.seen_at;
  if (s.lead) v.lock.permitted_until = s.permit_until;
  v.lock.renewal = s.view != nullptr ? s.view->renewal : 0;
  v.database = Database(s, details, extras);
  v.durability.configured = s.set->durability;
  v.durability.requested = election::WantedDurability(s);
  v.durability.in_force = s.view != nullptr ? s.view->durability : s.memory.durability;
  v.durability.sync_count = s.set->sync_count;
  if (s.view != nullptr) {
    v.durability.voters = s.view->voters;
    v.durability.freeze = s.view->freeze;
    v.paused = s.view->paused;
    v.pending = s.view->pending;
    v.history = s.view->history;
  }
  if (s.lead) v.durability.sync = s.applied;
  v.fenced = s.memory.fenced;
  v.shim_connected = extras.shim.connected;
  v.losses = extras.losses;
  v.source = Source(s, details);
  v.silence = extras.silence;
  v.failing = extras.failure.operation;
  v.failing_times = extras.failure.times;
  v.disk_total = extras.room.total;
  v.disk_free = extras.room.free;
  v.decisions.assign(journal.decisions().begin(), journal.decisions().end());
  v.started_at = extras.started_at;
  FillMembers(s, details, extras, now, &v);
  if (v.role == Role::kPrimary || v.role == Role::kStandbyLeader)
    v.failover_obstacle = FailoverObstacle(s, v);
  FillWarnings(s, details, extras, now, &v);
  FillBackups(s, extras, &v);
  FillUpgrade(s, extras.upgrade, extras.backups, now, &v);
  return v;
}

void ShowImport(const State& s, const engine::ImportStatus& status, rpc::StatusView* view) {
  view->source = {.address = status.address,
                  .following = status.closed,
                  .state = status.source,
                  .streaming = status.streaming,
                  .lag_bytes = status.lag_bytes,
                  .logical = true};
  const auto keeps_slots = [&s](const election::Peer& p) {
    return !p.report.self.no_failover && p.report.logical_slots.value_or(UINT32_MAX) >= s.db.logical_slots;
  };
  const bool counted = s.db.at > status.opened_at;  // an earlier probe may not have seen the cutover's slots
  if (status.returns && s.db.writable && !s.db.standbys.empty() &&
      (!counted || std::none_of(s.peers.begin(), s.peers.end(), keeps_slots))) {
    problem::Add(
        &view->problems, problem::kImportSlotsUncopied,
        "No standby has a usable copy of every logical slot yet, so a switchover or failover now could "
        "end the rollback to the source. Wait until this risk is gone.");
  }
  if (!status.closed) return;
  if (view->role == Role::kPrimary) view->role = Role::kStandbyLeader;
  for (rpc::MemberView& m : view->members) {
    if (m.role == Role::kPrimary) m.role = Role::kStandbyLeader;
  }
}

std::string ViewKey(const State& s, const ViewExtras& extras, uint64_t decisions) {
  std::string key;
  key.reserve(128);
  auto add = [&key](uint64_t n) {
    key += std::to_string(n);
    key += ' ';
  };
  add(static_cast<uint64_t>(s.phase));
  add(static_cast<uint64_t>(extras.role));
  add(static_cast<uint64_t>(s.lock));
  add(static_cast<uint64_t>(s.db.state));
  add(static_cast<uint64_t>(s.db.verdict));
  add(static_cast<uint64_t>(s.db.restarted_at.nanos()));  // no probe sees that stop, but its warnings are new
  add((s.db.writable ? 1 : 0) + (s.db.empty ? 2 : 0) + (s.lead ? 4 : 0) + (s.memory.fenced ? 8 : 0) +
      (extras.shim.connected ? 16 : 0) + (extras.engine_stuck ? 32 : 0) + (s.store_failures > 0 ? 64 : 0) +
      (s.view != nullptr && s.view->paused ? 128 : 0));
  add(decisions);
  add((extras.upgrade.rehearsing ? 1 : 0) + (extras.imports ? 2 : 0));
  add(s.db.logical_slots);
  add(static_cast<uint64_t>(s.db.source.state) + (s.db.source.streaming ? 8 : 0));
  if (s.view != nullptr) {
    add(static_cast<uint64_t>(s.view->epoch));
    add(static_cast<uint64_t>(s.view->change));
  }
  for (const election::Peer& p : s.peers)
    add((p.report.leads ? 1 : 0) + (p.report.db_running ? 2 : 0) + (p.report.empty ? 4 : 0));
  add(s.db.ports_closed ? 1 : 0);
  key += s.db.streaming_from;
  return key;
}

}  // namespace mainstay::agent
