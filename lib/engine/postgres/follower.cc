#include "lib/engine/postgres/follower.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/problem/postgres.h"

namespace mainstay::engine::postgres {

using std::chrono::seconds;

Follower::Follower(const Instance& instance, const SettingsGuard& guard, ControlSession& control,
                   ConfStore& conf, WalPosition& wal, PrimaryClient& leader, ReplicationSlots& slots,
                   Postmaster& postmaster, Detacher& detacher, ReplayUnblocker& unblocker)
    : options_(instance.options),
      dir_(instance.dir),
      canceller_(instance.canceller),
      shim_(instance.shim),
      board_(instance.board),
      binaries_(instance.binaries),
      guard_(guard),
      control_(control),
      conf_(conf),
      wal_(wal),
      leader_(leader),
      slots_(slots),
      postmaster_(postmaster),
      detacher_(detacher),
      unblocker_(unblocker),
      comparer_(instance),
      rewinder_(instance, control, conf, leader, postmaster, unblocker),
      cloner_(instance, guard, conf, wal, leader, postmaster) {}

absl::Status Follower::Attach(const Target& target, MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(dir_.ForgetUnopened());
  MAINSTAY_RETURN_IF_ERROR(slots_.DropStale(deadline));
  std::string nonce = dir_.Nonce();
  MAINSTAY_RETURN_IF_ERROR(StandbySlots::Unproven(dir_.path(), nonce));
  if (nonce.empty()) {
    MAINSTAY_ASSIGN_OR_RETURN(nonce, dir_.GenerateNonce(dir_.path()));
  }
  MAINSTAY_ASSIGN_OR_RETURN(const RoleState role, leader_.RoleFor(target, nonce));
  postmaster_.ForgetClosed();
  MAINSTAY_RETURN_IF_ERROR(conf_.SetRole(role));
  return conf_.Reload(deadline);
}

// Starts cloned or rewound data, which need the primary's stream to become consistent.
absl::Status Follower::StartAttached(const Target& target, MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(dir_.ForgetUnopened());
  std::string nonce = dir_.Nonce();
  if (nonce.empty()) {
    MAINSTAY_ASSIGN_OR_RETURN(nonce, dir_.GenerateNonce(dir_.path()));
  }
  MAINSTAY_ASSIGN_OR_RETURN(const RoleState role, leader_.RoleFor(target, nonce));
  MAINSTAY_RETURN_IF_ERROR(conf_.SetRole(role));
  MAINSTAY_RETURN_IF_ERROR(dir_.SetStandbySignal(true));
  slots_.InheritArchiveSlot(target.member, deadline);
  MAINSTAY_ASSIGN_OR_RETURN(const uint32_t starts,
                            postmaster_.StartAs(shim::StartKind::kStandby, 0, deadline));
  board_.SetActivity("starting");
  const absl::Status status = postmaster_.WaitAccepting(
      options_.socket_dir, starts, std::min(deadline, BootClock().Now() + std::chrono::seconds(20)));
  board_.SetActivity("");
  if (status.ok()) {
    fresh_failures_ = 0;
    return Remove(dir_.path() + kFreshFile);
  }
  if (!absl::IsDeadlineExceeded(status)) {
    fresh_failures_++;
    return status;
  }
  // There is much to replay; later probes report when the server is up.
  fresh_failures_++;
  return absl::OkStatus();
}

// Counts each loss once, however often the rewind is retried.
void Follower::CountLost(const election::Name& leader, const Position& at, const Ancestry& ancestry) {
  if (lost_at_ == std::make_pair(at.timeline, at.offset)) return;
  lost_at_ = {at.timeline, at.offset};
  // As when all members were stopped at once: the standbys missed the last probe and the last checkpoint.
  if (ancestry.harmless) {
    Log(LogLevel::kInfo, "postgres",
        "nothing is lost: the WAL that the primary lacks holds no write of a client",
        {{"bytes", ancestry.beyond}, {"leader", leader}});
    return;
  }
  Loss loss;
  loss.found_ms = UnixMillis();
  loss.leader = leader;
  loss.bytes = ancestry.beyond;
  board_.AddLoss(std::move(loss));
}

absl::Status Follower::GiveUpWal(const Target& target, const PrimaryInfo& facts, const Position& at,
                                 const Ancestry& ancestry) {
  const bool restored = LeftByRestore(facts.lineage, at.timeline);
  // The election stops asking after the next change of the primary, so note for which data it has asked.
  const std::string note = dir_.In("mainstay.kept"), end = absl::StrCat(at.timeline, " ", at.offset, "\n");
  const bool noted = ReadFile(note, 2 * end.size()).value_or("") == end;
  // A later timeline than the primary's comes from a promotion by hand, whose writes Mainstay never promised.
  if ((target.keep_diverged || noted) && !ancestry.harmless && !restored &&
      at.timeline <= facts.lineage.current) {
    const std::string text = absl::StrCat(
        "this member has writes that the primary ", target.member.name, " has lost (", ancestry.why,
        "), as when a primary's volume comes back as an older snapshot. They exist nowhere else, so this "
        "member "
        "keeps them and does not follow. Copy what you need from its database, then run `mainstay reinit ",
        options_.member, "`");
    board_.Set(problem::kHasLostWrites, text);
    if (!noted) MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(note, end, {.mode = 0600}));
    return absl::FailedPreconditionError(
        absl::StrCat("these data are kept, because ", target.member.name, " has lost writes that they have"));
  }
  if (ancestry.abandoned) MAINSTAY_RETURN_IF_ERROR(dir_.Set(Marker::kAbandoned, true));
  if (!restored) CountLost(target.member.name, at, ancestry);
  return absl::OkStatus();
}

absl::StatusOr<Ancestry> Follower::Compare(Connection* session, const Target& target,
                                           const PrimaryInfo& facts, Position* at, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(*at, wal_.OfStandby(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(at->timeline, wal_.TimelineAt(at->offset, deadline));
  // Read the primary's position after ours, because ours grows while we stream from it.
  MAINSTAY_ASSIGN_OR_RETURN(const uint64_t end, PrimaryClient::End(session, deadline));
  return comparer_.CompareLogs(session, target, facts, end, *at, deadline);
}

// A standby leader's log is not the last word: it may still get what this member has from the source, and its
// timeline changes without a new epoch.
absl::Status Follower::AwaitStandbyLeader(Connection* session, const Target& target, const PrimaryInfo& facts,
                                          const Position& at, MonoTime deadline) {
  if (!facts.in_recovery) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const PrimaryInfo now, leader_.Ask(session, target, deadline));
  const bool behind = at.offset > facts.end && at.timeline >= facts.timeline;
  if (!behind && now.timeline == facts.timeline) return absl::OkStatus();
  if (!behind) return absl::UnavailableError("the standby leader has just changed its timeline");
  return absl::UnavailableError(
      absl::StrCat("the standby leader ", target.member.name,
                   " has less of the source's WAL than this member, which waits "
                   "for it. To discard the writes in that WAL, run `mainstay reinit ",
                   options_.member, "`"));
}

absl::Status Follower::Discard(Connection* session, const Target& target, const PrimaryInfo& facts,
                               const Position& at, const Ancestry& ancestry, MonoTime deadline) {
  if (ancestry.log_gone) return CloneInstead(session, target, facts, ancestry.why, deadline);
  MAINSTAY_RETURN_IF_ERROR(GiveUpWal(target, facts, at, ancestry));
  return Rejoin(session, target, facts, ancestry, deadline);
}

// A server that has the history of a later timeline than its upstream's refuses to stream, also if that timeline
// was abandoned before it got any of its WAL. Only a restart makes it forget.
absl::StatusOr<bool> Follower::StopToForgetTimeline(const PrimaryInfo& facts, MonoTime deadline) {
  const std::string history = dir_.In(HistoryPath(facts.timeline + 1));
  if (!Exists(history)) return false;
  MAINSTAY_RETURN_IF_ERROR(postmaster_.StopClean(std::min(deadline, BootClock().Now() + seconds(30))));
  MAINSTAY_ASSIGN_OR_RETURN(const ControlData control, binaries_.ReadControlData(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Position end, wal_.OnDisk(control, deadline));
  if (end.timeline > facts.timeline)
    return absl::UnavailableError("the timeline changed during the comparison");
  MAINSTAY_RETURN_IF_ERROR(Remove(history));
  return true;
}

absl::Status Follower::FollowRunning(Connection* session, const Target& target, const PrimaryInfo& facts,
                                     MonoTime deadline) {
  const bool same = conf_.role_known() && conf_.role().leader == target.member.name &&
                    !conf_.role().primary_conninfo.empty();
  bool attached = !conf_.role().primary_conninfo.empty();
  if (!attached) {
    MAINSTAY_ASSIGN_OR_RETURN(attached, detacher_.StillAttached(deadline));
  }
  if (!same && attached) {
    // Stop streaming from the former primary first: no WAL may arrive after the comparison.
    MAINSTAY_RETURN_IF_ERROR(conf_.SetRole(StandbyRole(conf_.role().epoch)));
    MAINSTAY_RETURN_IF_ERROR(conf_.Reload(deadline));
    MAINSTAY_RETURN_IF_ERROR(
        detacher_.Detach(std::min(deadline, BootClock().Now() + std::chrono::seconds(5))));
  }
  Position at;
  Ancestry ancestry;
  for (int look = 1;; ++look) {
    MAINSTAY_ASSIGN_OR_RETURN(ancestry, Compare(session, target, facts, &at, deadline));
    // A standby still streaming from this primary may be exactly at the end of a removed segment: check
    // twice.
    if (!ancestry.log_gone || !same || look == 2) break;
    MAINSTAY_RETURN_IF_ERROR(canceller_.Sleep(std::chrono::seconds(2), deadline));
  }
  if (!ancestry.ancestor) {
    MAINSTAY_RETURN_IF_ERROR(AwaitStandbyLeader(session, target, facts, at, deadline));
    return Discard(session, target, facts, at, ancestry, deadline);
  }
  MAINSTAY_RETURN_IF_ERROR(Remove(dir_.path() + kFreshFile));
  if (facts.in_recovery) {
    MAINSTAY_ASSIGN_OR_RETURN(const bool stopped, StopToForgetTimeline(facts, deadline));
    if (stopped) return FollowStopped(session, target, facts, deadline);
  }
  MAINSTAY_RETURN_IF_ERROR(leader_.EnsureSlot(session, target, deadline));
  // Commits of a new term wait for this standby. Within a term, a pause is the administrator's business.
  if (!same || conf_.role().epoch != target.epoch)
    MAINSTAY_RETURN_IF_ERROR(control_.Sql("SELECT pg_catalog.pg_wal_replay_resume()", {}, deadline).status());
  MAINSTAY_RETURN_IF_ERROR(Attach(target, deadline));
  return unblocker_.AwaitStream(facts.timeline, deadline);
}

absl::Status Follower::FollowStopped(Connection* session, const Target& target, const PrimaryInfo& facts,
                                     MonoTime deadline) {
  if (Exists(dir_.path() + kFreshFile)) {
    if (fresh_failures_ >= 2 || comparer_.StreamIsGone(session, facts, deadline))
      return Clone(session, target, facts, deadline);
    MAINSTAY_RETURN_IF_ERROR(leader_.EnsureSlot(session, target, deadline));
    return StartAttached(target, deadline);
  }
  board_.SetActivity("starting to find the end of the local WAL");
  const absl::Status started = postmaster_.StartDetached(
      Postmaster::ClosedFrom(std::min(deadline, BootClock().Now() + guard_.Active().start_timeout)));
  board_.SetActivity("");
  if (absl::IsDeadlineExceeded(started) && postmaster_.StillStarting())
    return FollowClosed(session, target, facts, deadline);
  if (absl::IsInternal(started) || absl::IsFailedPrecondition(started)) {
    Log(LogLevel::kError, "postgres", "the database does not start as a standby", {{"error", started}});
  }
  MAINSTAY_RETURN_IF_ERROR(started);
  return FollowRunning(session, target, facts, deadline);
}

absl::Status Follower::FollowClosed(Connection* session, const Target& target, const PrimaryInfo& facts,
                                    MonoTime deadline) {
  const bool on_its_way = !conf_.role().primary && conf_.role().leader == target.member.name &&
                          conf_.role().epoch == target.epoch && !conf_.role().primary_conninfo.empty();
  if (on_its_way) return absl::OkStatus();  // already streaming; probes report when it accepts connections
  if (!conf_.role().primary_conninfo.empty() || conf_.role().primary) {
    MAINSTAY_RETURN_IF_ERROR(postmaster_.StopClean(std::min(deadline, BootClock().Now() + seconds(30))));
    return FollowStopped(session, target, facts, deadline);
  }
  MAINSTAY_ASSIGN_OR_RETURN(const ControlData control, binaries_.ReadControlData(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Position at, wal_.OnDisk(control, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const uint64_t end, PrimaryClient::End(session, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Ancestry ancestry,
                            comparer_.CompareLogs(session, target, facts, end, at, deadline));
  if (!ancestry.ancestor) MAINSTAY_RETURN_IF_ERROR(AwaitStandbyLeader(session, target, facts, at, deadline));
  if (ancestry.log_gone) return CloneInstead(session, target, facts, ancestry.why, deadline);
  if (ancestry.ancestor) {
    MAINSTAY_RETURN_IF_ERROR(postmaster_.StopClean(std::min(deadline, BootClock().Now() + seconds(30))));
    MAINSTAY_RETURN_IF_ERROR(leader_.EnsureSlot(session, target, deadline));
    return StartAttached(target, deadline);
  }
  MAINSTAY_RETURN_IF_ERROR(GiveUpWal(target, facts, at, ancestry));
  if (!ancestry.rewindable) return CloneInstead(session, target, facts, ancestry.why, deadline);
  const absl::Status replayed = rewinder_.AwaitReplayedOnDisk(
      at.offset, std::min(deadline, BootClock().Now() + guard_.Active().start_timeout));
  if (absl::IsDeadlineExceeded(replayed)) return CloneInstead(session, target, facts, ancestry.why, deadline);
  MAINSTAY_RETURN_IF_ERROR(replayed);
  return Rewind(session, target, facts, deadline);
}

absl::Status Follower::Foreign(const std::string& cluster_id) {
  if (cluster_id.empty() || dir_.Empty()) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const std::string own, dir_.SystemId());
  if (own == cluster_id || dir_.Unopened()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "the data in ", dir_.path(), " have system identifier ", own, ", the cluster has ", cluster_id,
      ": they belong to another cluster. Move the directory away to clone again, such as to ", dir_.path(),
      ".aside"));
}

absl::Status Follower::Follow(Target target, MonoTime deadline) {
  const election::Member& leader = target.member;
  if (leader.name == options_.member) return absl::InvalidArgumentError("a member cannot follow itself");
  if (absl::Status usable = dir_.CheckData(); !usable.ok()) {
    last_target_ = target;  // for a reinit
    return usable;
  }
  MAINSTAY_RETURN_IF_ERROR(Foreign(target.cluster_id));
  MAINSTAY_RETURN_IF_ERROR(binaries_.CheckVersions(deadline));
  last_target_ = target;
  MAINSTAY_ASSIGN_OR_RETURN(shim::State state, shim_.GetState(deadline));
  if (!state.running()) MAINSTAY_RETURN_IF_ERROR(dir_.CheckUnused());
  if (state.running()) unblocker_.Continue(deadline);
  MAINSTAY_ASSIGN_OR_RETURN(const std::unique_ptr<Connection> session, leader_.Connect(leader, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(PrimaryInfo facts, leader_.AwaitOpen(session.get(), target, deadline));
  MAINSTAY_RETURN_IF_ERROR(Foreign(facts.system_id));
  target.following = facts.in_recovery;
  // These data were bootstrapped here but never opened, and another member created the real cluster. They
  // hold nothing.
  const bool stray = dir_.Unopened() && dir_.SystemId().value_or("") != facts.system_id;
  if (dir_.Empty() || dir_.Has(Marker::kRewinding) || stray) {
    MAINSTAY_RETURN_IF_ERROR(postmaster_.StopIfRunning(deadline));
    return Clone(session.get(), target, facts, deadline);
  }
  // Only now that the primary has answered: a restart takes this member out of a failover for a while.
  MAINSTAY_RETURN_IF_ERROR(postmaster_.CloseIfLockedOut());
  MAINSTAY_RETURN_IF_ERROR(postmaster_.StopIfHung(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(state, shim_.GetState(deadline));
  if (state.running()) {
    const absl::Status open = postmaster_.AwaitStandby(state.starts, deadline);
    if (absl::IsDeadlineExceeded(open) && postmaster_.StillStarting())
      return FollowClosed(session.get(), target, facts, deadline);
    MAINSTAY_RETURN_IF_ERROR(open);
    MAINSTAY_ASSIGN_OR_RETURN(const bool standby, control_.InRecovery(deadline));
    if (standby) return FollowRunning(session.get(), target, facts, deadline);
    // The database still runs as a primary, so stop it before it follows.
    MAINSTAY_RETURN_IF_ERROR(
        postmaster_.StopClean(std::min(deadline, BootClock().Now() + std::chrono::seconds(15))));
  }
  return FollowStopped(session.get(), target, facts, deadline);
}

}  // namespace mainstay::engine::postgres
