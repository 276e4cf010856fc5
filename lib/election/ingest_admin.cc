// Accepts or refuses administrators' requests; the rows of table.cc carry out the accepted ones.
#include <algorithm>

#include "lib/election/core_internal.h"

namespace mainstay::election {
namespace {

constexpr Duration kRestorePatience = std::chrono::minutes(5);  // until restored data are open
constexpr Duration kMoveTimeout = std::chrono::seconds(45);     // of a promotion or a demotion

Duration LeastTimeout(AdminKind kind) {
  if (kind == AdminKind::kRestore) return kRestorePatience;
  const bool moves = kind == AdminKind::kPromote || kind == AdminKind::kDemote;
  const bool ends_hold = kind == AdminKind::kUndoUpgrade || kind == AdminKind::kFinishUpgrade;
  return moves || ends_hold ? kMoveTimeout : Duration{};
}

// A peer recently reported that it is primary.
bool PrimarySeen(const Context& c) {
  return std::any_of(c.s.peers.begin(), c.s.peers.end(),
                     [&](const Peer& p) { return p.report.leads && PeerFresh(c.s, p, c.now); });
}

// Requests that only the holder can carry out.
std::string RefuseHolderRequest(const Context& c, const AdminAsked& e) {
  const State& s = c.s;
  if (!s.lead || (s.phase != Phase::kPrimary)) {
    if (s.phase == Phase::kOpening)
      return c.set().self.name + " is still opening its database: try again when it is primary";
    const std::string holder = Present(s) && !s.view->release.released ? s.view->holder_name : "";
    return holder.empty() || holder == c.set().self.name
               ? "there is no primary to handle this request; see `mainstay status`"
               : "not the primary: ask " + holder;
  }
  if (e.kind == AdminKind::kSwitchover && !e.target.empty()) {
    const Member* m = s.view->FindMember(e.target);
    if (e.target == c.set().self.name) return e.target + " is the primary already";
    if (m == nullptr) return "no member " + e.target + "; see `mainstay status` for the members";
    if (m->no_failover) return e.target + " is tagged no_failover, or lacks a library; see `mainstay status`";
    if (e.target == s.view->upgrade.held)
      return e.target + " keeps the data from before the upgrade; see `mainstay upgrade --help`";
  }
  // Without persistence, the engine's refusal protects acknowledged writes.
  if (e.ends_transactions && c.set().volatile_data)
    return "--force is for the connection pools of PostgreSQL; leave it out";
  if (e.kind == AdminKind::kRestore && !c.set().database) return "only a database can be restored in place";
  if (e.kind == AdminKind::kRestore && s.view->site.following)
    return "this cluster follows a source: restore there, or promote this one first";
  if (e.kind == AdminKind::kDemote && !c.set().has_source)
    return "there is no source to follow: set source.address on every member";
  if (e.kind == AdminKind::kPromote && s.view->site == Site{})
    return "this cluster has never followed a source";
  if (e.kind == AdminKind::kPromote && e.source_stopped && c.set().volatile_data)
    return "--source-stopped is for PostgreSQL; leave the source running, or add --accept-loss instead";
  if (e.kind == AdminKind::kForget) {
    if (e.target == c.set().self.name) return "the primary cannot be forgotten: switch over first";
    if (s.view->FindMember(e.target) == nullptr) return "no member " + e.target;
    const Peer* p = FindPeer(s, e.target);
    if (p != nullptr && PeerFresh(s, *p, c.now)) return e.target + " is alive: stop its agent first";
  }
  return RefuseUpgradeRequest(c, e);
}

// Fence and unfence never queue behind another request, which may depend on them.
bool HandleFenceRequest(Context& c, const AdminAsked& e) {
  const Name& self = c.set().self.name;
  if (e.kind == AdminKind::kFence) {
    c.s.memory.fenced = true;
    c.out.push_back(
        AnswerAdmin{e.id, AdminStatus::kAccepted, self + " will be stopped and stay stopped until unfenced"});
  } else if (e.kind == AdminKind::kUnfence) {
    c.s.memory.fenced = false;
    c.out.push_back(AnswerAdmin{e.id, AdminStatus::kDone, self + " may run again"});
  }
  return e.kind == AdminKind::kFence || e.kind == AdminKind::kUnfence;
}

// Accepts a request for which this member must take over, unless it never could.
void AskForTakeover(Context& c, const AdminAsked& e, bool accept_loss) {
  State& s = c.s;
  if (s.memory.fenced || c.set().self.no_failover) {
    c.out.push_back(AnswerAdmin{e.id, AdminStatus::kRefused,
                                c.set().self.name + " is fenced, is tagged no_failover or lacks a library: "
                                                    "ask a member that is eligible as primary"});
    return;
  }
  s.forced_until = c.now + LeaseWait(s) * 3;
  s.forced_loss = accept_loss;
  s.admin = PendingAdmin{e, c.now, s.forced_until};
}

}  // namespace

void IngestAdmin(Context& c, const AdminAsked& e) {
  State& s = c.s;
  auto answer = [&](AdminStatus status, std::string text) {
    c.out.push_back(AnswerAdmin{e.id, status, std::move(text)});
  };
  if (HandleFenceRequest(c, e)) return;
  if (s.admin.has_value()) {
    if (s.admin->id == e.id) return;  // the same request again: one answer is coming
    const bool accepts_loss = e.kind == AdminKind::kFailover && e.force;
    if (accepts_loss && s.admin->kind == AdminKind::kFailover && !s.admin->force) {
      // An operator whose failover waits for missing members may repeat it with --accept-loss.
      FinishAdminRequest(c, AdminStatus::kFailed, "superseded by a failover with --accept-loss");
    }
  }
  if (s.admin.has_value()) {
    answer(AdminStatus::kRefused, "busy with request " + s.admin->id + ": try again when it is done");
    return;
  }
  switch (e.kind) {
    case AdminKind::kFailover: {
      if (Present(s) && s.view->cluster_id.empty() && !c.set().volatile_data && s.db.empty) {
        answer(AdminStatus::kRefused,
               "there is no cluster yet, and a failover cannot create one; `mainstay status` shows the "
               "progress, or what the members wait for");
        return;
      }
      const bool alive = Present(s) && !s.view->release.released && c.now - s.seen_at < LeaseWait(s);
      if (s.lead || (alive && s.view->holder_name != c.set().self.name && !e.force)) {
        answer(AdminStatus::kRefused,
               "the primary " + s.view->holder_name +
                   " holds a valid lease: use switchover, or wait until its lease expires");
        return;
      }
      if (Present(s) && !s.view->cluster_id.empty() && !c.set().volatile_data && s.db.empty) {
        answer(AdminStatus::kRefused,
               c.set().self.name + " has no data, so it cannot become primary; see `mainstay status`");
        return;
      }
      if (Present(s) && HasFormerData(s) && !SwapPending(s) && !e.force) {
        answer(AdminStatus::kRefused,
               c.set().self.name +
                   " has data of another major version than the last primary; to discard every "
                   "write since they parted, add --accept-loss");
        return;
      }
      AskForTakeover(c, e, e.force);
      return;
    }
    case AdminKind::kResume:
      // Paused with no primary: only a takeover can record the resume, once the lease has expired.
      if (!s.lead && Present(s) && s.view->paused && !PrimarySeen(c)) {
        AskForTakeover(c, e, false);
        return;
      }
      [[fallthrough]];
    default: {
      std::string refusal = RefuseHolderRequest(c, e);
      if (!refusal.empty()) {
        answer(AdminStatus::kRefused, std::move(refusal));
        return;
      }
      s.admin = PendingAdmin{e, c.now, c.now + std::max(c.set().handover, LeastTimeout(e.kind))};
      if (e.kind != AdminKind::kUndoUpgrade) return;
      s.admin->kind = AdminKind::kSwitchover;
      s.admin->target = s.view->upgrade.held;
      s.admin->undoes = true;
      return;
    }
  }
}

}  // namespace mainstay::election
