// The standby leader of a cluster that follows an outside source: copies the source, streams from it, and finds
// the facts by which the election judges a promotion or a demotion (source_findings.cc). To the Follower the
// source is a primary like any other; but what it lacks is discarded only on the election's word.
//
// Thread rules: the engine's worker thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_SOURCE_FOLLOWER_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_SOURCE_FOLLOWER_H_

#include <string>

#include "lib/engine/postgres/follower.h"
#include "lib/engine/postgres/source_link.h"
#include "lib/engine/postgres/source_watch.h"

namespace mainstay::engine::postgres {

class SourceFollower {
 public:
  SourceFollower(const Instance& instance, const SettingsGuard& guard, ControlSession& control,
                 ConfStore& conf, WalPosition& wal, PrimaryClient& leader, Postmaster& postmaster,
                 Detacher& detacher, Follower& follower);

  // As in Engine. The role must be loaded (ConfStore::LoadRole).
  absl::StatusOr<std::string> Clone(MonoTime deadline);
  absl::StatusOr<LogEnd> Lead(const election::EngineRequest& op, MonoTime deadline);
  absl::Status Follow(const election::EngineRequest& op, election::SourceFindings* findings,
                      MonoTime deadline);
  absl::Status Ask(const election::EngineRequest& op, election::SourceFindings* findings, MonoTime deadline);

  // Before a standby leader stops: ends the stream and lets the members catch up. Returns where the log ends.
  absl::StatusOr<Position> Drain(MonoTime deadline);
  // With each probe, after `report->source.streaming` is set.
  void Report(election::DbReport* report);
  // Names the configured users whose password the promotion would replace; "" if there is none.
  absl::StatusOr<std::string> ForeignPasswords(MonoTime deadline);
  // Why a foreign source could not replay this cluster's WAL; "" if it could, or is not known.
  absl::StatusOr<std::string> LowerLimits(MonoTime deadline);

 private:
  // source_follower.cc
  absl::StatusOr<Target> Find(const election::EngineRequest& op, SourceAnswer* answer, MonoTime deadline);
  absl::Status ReadSettings(Target* target, MonoTime deadline);
  absl::Status Start(const election::EngineRequest& op, MonoTime deadline);
  absl::Status Detach(MonoTime deadline);
  absl::StatusOr<bool> Streams(const std::string& address, MonoTime deadline);
  absl::StatusOr<Ancestry> Compare(const Target& target, const PrimaryInfo& facts, Position* at,
                                   MonoTime deadline);
  // source_findings.cc
  absl::StatusOr<Position> CatchUp(const election::EngineRequest& op, SourceAnswer* answer,
                                   MonoTime deadline);
  absl::StatusOr<bool> FollowsUs(const SourceAnswer& answer, MonoTime deadline);

  const Instance instance_;
  const SettingsGuard& guard_;
  ControlSession& control_;
  ConfStore& conf_;
  WalPosition& wal_;
  PrimaryClient& leader_;
  Postmaster& postmaster_;
  Detacher& detacher_;
  Follower& follower_;
  SourceLink link_;
  SourceWatch watch_;
};

inline constexpr char kWaitsForAny[] =
    "the source's synchronous_standby_names has a *, so this cluster would count as its synchronous standby; "
    "name its standbys there instead";

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_SOURCE_FOLLOWER_H_
