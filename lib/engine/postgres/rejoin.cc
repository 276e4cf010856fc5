// Rejoins a member whose data diverged from the primary's, such as an old primary after a failover: runs
// pg_rewind if that can find the divergence point, and otherwise clones. Also implements `mainstay reinit`.
#include <algorithm>
#include <functional>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/follower.h"
#include "lib/engine/postgres/sql/conninfo.h"
#include "lib/problem/postgres.h"

namespace mainstay::engine::postgres {

absl::Status Follower::Rejoin(Connection* session, const Target& target, PrimaryInfo facts,
                              const Ancestry& ancestry, MonoTime deadline) {
  if (!ancestry.rewindable) return CloneInstead(session, target, facts, ancestry.why, deadline);
  Log(LogLevel::kWarn, "postgres", "the local data diverged from the primary's: rewinding",
      {{"why", ancestry.why}, {"leader", target.member.name}});
  const absl::Status replayed =
      rewinder_.AwaitReplayed(std::min(deadline, BootClock().Now() + std::chrono::minutes(5)));
  if (absl::IsCancelled(replayed)) return replayed;
  return Rewind(session, target, std::move(facts), deadline);
}

absl::Status Follower::Rewind(Connection* session, const Target& target, PrimaryInfo facts,
                              MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(
      postmaster_.StopClean(std::min(deadline, BootClock().Now() + std::chrono::seconds(30))));
  MAINSTAY_RETURN_IF_ERROR(leader_.AwaitCheckpoint(
      session, target, &facts, std::min(deadline, BootClock().Now() + std::chrono::minutes(10))));
  MAINSTAY_ASSIGN_OR_RETURN(const bool rewindable, TablespacesCanBeRewound(session, dir_.path(), deadline));
  if (!rewindable) {
    return CloneInstead(session, target, facts, "copies of other members lie in a tablespace's folder",
                        deadline);
  }
  std::string reason;
  // The primary has no free client connection, which pg_rewind needs: retry for longer.
  const bool full = session->walsender();
  for (int attempt = 1; attempt <= (full ? 20 : 3); ++attempt) {
    board_.SetActivity(absl::StrCat("rewinding to ", target.member.name, ", attempt ", attempt));
    bool touched = false;
    const absl::Status status = RunAudited("database.rewind", target,
                                           [&] { return rewinder_.RewindOnce(target, &touched, deadline); });
    board_.SetActivity("");
    if (status.ok()) {
      Log(LogLevel::kInfo, "postgres", "rewound", {{"leader", target.member.name}, {"attempt", attempt}});
      MAINSTAY_RETURN_IF_ERROR(leader_.EnsureSlot(session, target, deadline));
      return StartAttached(target, deadline);
    }
    if (absl::IsCancelled(status) || absl::IsDeadlineExceeded(status)) return status;
    reason = std::string(status.message());
    if (touched || absl::IsFailedPrecondition(status)) break;
    MAINSTAY_RETURN_IF_ERROR(canceller_.Sleep(std::chrono::milliseconds(full ? 1000 : 300), deadline));
  }
  return CloneInstead(session, target, facts, reason, deadline);
}

// The primary's data are authoritative. The local data stay beside the clone until it streams.
absl::Status Follower::CloneInstead(Connection* session, Target target, const PrimaryInfo& facts,
                                    const std::string& why, MonoTime deadline) {
  const auto later = [&](const std::string& until) {
    board_.Set(problem::kCannotRejoin,
               absl::StrCat("cannot follow ", target.member.name, " (", why, "); will clone again ", until));
    return absl::UnavailableError(absl::StrCat("these data cannot follow ", target.member.name, ": ", why,
                                               "; will clone again ", until));
  };
  const auto left =
      std::chrono::duration_cast<std::chrono::seconds>(clone_backoff_.due_at() - BootClock().Now());
  if (left.count() > 0)
    return later(absl::StrCat("in ", left.count(), " s, because the last clone never started streaming"));
  // Clone one member at a time: the first is back sooner, and the others serve reads meanwhile. The lock is
  // held until this session ends.
  MAINSTAY_ASSIGN_OR_RETURN(
      const Rows turn,
      session->Query("SELECT pg_catalog.pg_try_advisory_lock(1835101555, 1668050798)", {}, deadline));
  if (!turn.truth(0, 0)) return later("once another member's clone is complete");
  Log(LogLevel::kWarn, "postgres", "these data cannot follow the primary: cloning again",
      {{"why", why}, {"leader", target.member.name}});
  target.why = why;
  absl::Status status = Clone(session, target, facts, deadline);
  // Back off only after a clone that ran; one that was impossible or cancelled cost nothing.
  if (status.ok() || absl::IsInternal(status)) clone_backoff_.Failed(BootClock().Now());
  return status;
}

absl::Status Follower::RunAudited(const char* action, const Target& target,
                                  const std::function<absl::Status()>& work) {
  DataWork news;
  news.action = action;
  news.detail = absl::StrCat("from ", target.member.name, " at ", target.member.db_address,
                             target.why.empty() ? "" : ", because ", target.why);
  const MonoTime began = BootClock().Now();
  if (options_.told) options_.told(news);
  news.ended = true;
  news.status = work();
  news.took = BootClock().Now() - began;
  if (options_.told) options_.told(news);
  return news.status;
}

absl::Status Follower::CloneOnly(Connection* session, const Target& target, const PrimaryInfo& facts,
                                 MonoTime deadline) {
  return RunAudited("database.clone", target,
                    [&] { return cloner_.CloneInto(session, target, facts, deadline); });
}

absl::Status Follower::Restore(const Target& target, const WalFit& present, const Ancestry& lost,
                               MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(binaries_.CheckVersions(deadline));
  const auto say = [&](const std::string& doing) {
    board_.SetActivity(doing);
    return !canceller_.cancelled() && BootClock().Now() < deadline;
  };
  MAINSTAY_RETURN_IF_ERROR(RunAudited("database.clone", target, [&] {
    return cloner_.RestoreInto(target, {.major = binaries_.checked_major(), .replaces = present, .say = say},
                               deadline);
  }));
  if (present.kind == WalFit::Kind::kForked)
    CountLost(target.member.name, {present.local, present.lineage.current}, lost);
  return absl::OkStatus();
}

absl::Status Follower::Clone(Connection* session, const Target& target, const PrimaryInfo& facts,
                             MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(CloneOnly(session, target, facts, deadline));
  fresh_failures_ = 0;
  return StartAttached(target, deadline);
}

absl::Status Follower::Reinit(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (state.running()) {
    absl::StatusOr<bool> standby = control_.InRecovery(deadline);
    if (SqlState(standby.status()) == kCannotConnectNow) standby = dir_.HasStandbySignal();
    MAINSTAY_RETURN_IF_ERROR(standby.status());
    if (!*standby)
      return absl::FailedPreconditionError("this member is the primary: switch over first, then reinit it");
  } else if (conf_.role().primary && !dir_.Empty()) {
    return absl::FailedPreconditionError(
        "these data were last the primary's: let the member follow another one first, then reinit it");
  }
  // Unusable files need no such check.
  const bool useless = !dir_.CheckData().ok() && !last_target_.member.name.empty();
  if (const absl::Status possible = useless ? absl::OkStatus() : CanClone(deadline); !possible.ok()) {
    return absl::Status(possible.code(),
                        absl::StrCat("reinit not started, the existing data are kept: ", possible.message()));
  }
  // From here on it counts as empty; the old data stay until the new ones stream.
  MAINSTAY_RETURN_IF_ERROR(dir_.Set(Marker::kReinit, true));
  return postmaster_.StopClean(deadline);
}

// Checks against the primary that this member followed last.
absl::Status Follower::CanClone(MonoTime deadline) {
  Target target = last_target_;
  if (target.member.name.empty()) {
    target.member.name = conf_.role().leader;
    target.member.db_address = AddressIn(conf_.role().primary_conninfo);
    target.epoch = conf_.role().epoch;
  }
  if (target.member.name.empty())
    return absl::UnavailableError("no primary is known to clone from; run `mainstay why` for the reason");
  MAINSTAY_ASSIGN_OR_RETURN(const std::unique_ptr<Connection> session,
                            leader_.Connect(target.member, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const PrimaryInfo facts, leader_.Ask(session.get(), target, deadline));
  const absl::Status status = cloner_.PlanClone(session.get(), facts.system_id, deadline).status();
  if (!absl::IsResourceExhausted(status)) return status;
  return absl::ResourceExhaustedError(absl::StrCat(
      status.message(),
      ". Free disk space, or delete the local data first (this member then has none until the clone ends): "
      "`mainstay fence ",
      options_.member, "`, remove ", dir_.path(), ", `mainstay unfence ", options_.member, "`"));
}

void Follower::Streaming(MonoTime deadline) {
  clone_backoff_.Reset();  // the last clone succeeded
  cloner_.RemoveFormerData(deadline);
}

}  // namespace mainstay::engine::postgres
