// The facts for `mainstay promote` and `mainstay demote`; lib/election/source_proof.cc judges them. A Redis stream
// has no record of a clean shutdown. So the proof for a source that is not Mainstay is that it runs on as a replica
// of this cluster with the same offset, and Close brings that about.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/redis/info/history.h"
#include "lib/engine/redis/info/names.h"
#include "lib/engine/redis/passwords.h"
#include "lib/engine/redis/source_check.h"
#include "lib/engine/redis/source_link.h"

namespace mainstay::engine::redis {
namespace {

using election::SourceState;

constexpr Duration kSourcePause = std::chrono::seconds(5);  // ends by itself if this agent dies
constexpr Duration kCatchUp = std::chrono::seconds(1);
constexpr Duration kMembersCatchUp = std::chrono::milliseconds(500);
constexpr Duration kSourceStep = std::chrono::seconds(2);

MonoTime Within(Duration time) { return BootClock().Now() + time; }

bool SameStream(const ReplicationFacts& a, const ReplicationFacts& b) {
  return a.offset == b.offset && SharedOffset(a, b) == a.offset;
}

absl::Status AllDone(SourceSession& session, const std::vector<Command>& commands) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Reply> replies, session.CallAll(commands, Within(kSourceStep)));
  for (const Reply& reply : replies) MAINSTAY_RETURN_IF_ERROR(ToStatus(reply));
  return absl::OkStatus();
}

}  // namespace

// Returns the local INFO once the server has the source's offset, or at `until`.
absl::StatusOr<Info> SourceLink::CatchUp(const ReplicationFacts& source, MonoTime until, MonoTime deadline) {
  for (;;) {
    MAINSTAY_ASSIGN_OR_RETURN(Info own, server_.Ready(deadline));
    if (own.replication->offset >= source.offset || BootClock().Now() >= until) return own;
    MAINSTAY_RETURN_IF_ERROR(canceller_.Sleep(std::chrono::milliseconds(1), deadline));
  }
}

std::string SourceLink::ReturnAddress() const {
  return options_.source.return_address.empty() ? options_.db_address : options_.source.return_address;
}

// Only this cluster knows that user. The address shows that no Sentinel has sent the source elsewhere since.
bool SourceLink::WasClosed(const SourceAnswer& source) const {
  const ReplicationFacts& there = source.replication();
  if (!source.returns) return false;
  return ParseHostPort(ReturnAddress()) ==
             HostPort{there.primary_host, static_cast<uint16_t>(there.primary_port)} ||
         !board_.NameOf(there.primary_host, there.primary_port).empty();
}

bool SourceLink::FollowsUs(const SourceAnswer& source, const Info& own) const {
  const std::vector<std::string>& sites = own.replication->sites;
  if (source.report.mainstay)
    return std::count(sites.begin(), sites.end(), FormatSiteHost(source.report.site.id)) > 0;
  // A standby leader does not let it in yet.
  return WasClosed(source) && (source.replication().link_up || own.replication->role == Role::kReplica);
}

// A restart resets the source's counter, but it resumes from its saved data, which still lack those commands.
void SourceLink::CountRejected(const SourceAnswer& source) {
  if (!source.info.stats || !source.info.server || source.at < rejected_.at) return;
  const StatsFacts& stats = *source.info.stats;
  int64_t before_restart = rejected_.before_restart;
  if (source.info.server->run_id != rejected_.run_id) {
    before_restart += rejected_.count;
  } else if (stats.commands < rejected_.commands) {
    before_restart = 0;
  }
  rejected_ = {stats.replication_errors, before_restart, source.info.server->run_id, stats.commands,
               source.at};
}

// Of a source that is not Mainstay, after the promotion. A replica skips what it rejects, and keeps the offset.
std::string SourceLink::WhyNoWayBack(const SourceAnswer& source) const {
  const ServerVersion there = LocalServerOf(source.info).version, &here = server_.version();
  if (!CanReplicate(there, here)) {
    return absl::StrCat(
        there.ToString(), " cannot follow ", here.ToString(),
        ", so the source is not let in, and keeps its last data. Stop it, and remove the section source");
  }
  if (const int64_t rejected = rejected_.count + rejected_.before_restart; rejected > 0) {
    return absl::StrCat(
        "the source has rejected ", rejected,
        " replicated commands, so its data may differ; see CRITICAL in its log. Restart it "
        "without its data, unless those commands do not matter; then run CONFIG RESETSTAT there");
  }
  return "";
}

void SourceLink::KeepWayBack(const SourceAnswer& source, election::DbReport* report) {
  std::optional<HostPort> return_to;
  if (!source.address.empty() && !source.report.mainstay && server_.version().major != 0) {
    const bool can_read = CanReplicate(LocalServerOf(source.info).version, server_.version());
    users_.AllowReturn(can_read);
    // Also on a replica, which may be the next primary.
    if (source.report.state == SourceState::kClosed && (report->writable || WasClosed(source)))
      CountRejected(source);
    if (report->writable && source.report.state == SourceState::kClosed) {
      std::string& problem = report->source.problem;
      problem = WhyNoWayBack(source);
      if (problem.empty() && !(WasClosed(source) && source.replication().link_up))
        problem = "the source does not stream from this cluster; see its log, and source.return_address";
      // Without an address of its own, the source still asks the member that was the primary before.
      if (can_read && WasClosed(source) && options_.source.return_address.empty())
        return_to = ParseHostPort(options_.db_address);
    }
  }
  if (report->writable && source.report.mainstay && source.report.state == SourceState::kClosed &&
      !data_.replids.empty() && source.replication().replid != data_.replids.back())
    report->source.problem = "the other site does not follow this cluster; see `mainstay status` there";
  watch_.ReturnTo(std::move(return_to));
}

// `leaving`: the applications are to move from here to the source.
std::string SourceLink::OtherPasswords(const SourceAnswer& source, bool leaving) const {
  const absl::StatusOr<Logins> here = ConfiguredLogins(guard_.Active());
  if (!here.ok()) return absl::StrCat("redis.users_file: ", here.status().message());
  const LoginGaps gaps = leaving ? CompareLogins(*here, source.logins) : CompareLogins(source.logins, *here);
  if (gaps.other_password.empty()) return "";
  return absl::StrCat(
      "these users have a password ",
      leaving ? "here that does not work at the source: " : "at the source that does not work here: ",
      absl::StrJoin(gaps.other_password, ", "), ". Give them the same passwords on both sides");
}

std::string SourceLink::WhyNotClosable(const SourceAnswer& source, const Info& own) const {
  if (source.writable > 1) return "several servers of source.address accept writes; leave only one primary";
  if (!Streams(own, source.address)) {
    return "the source accepts writes, and this cluster does not stream from it; see `mainstay status`. To "
           "open "
           "without its writes, stop it and add --accept-loss";
  }
  return "";
}

// The source's clients wait meanwhile. If anything is wrong afterwards, the source is opened again.
absl::Status SourceLink::ClosePaused(SourceSession& session, SourceAnswer* source, MonoTime deadline) {
  const std::optional<HostPort> here = ParseHostPort(ReturnAddress());
  if (!here.has_value()) return absl::InvalidArgumentError("source.return_address: expected host:port");
  const std::string user = kReturnPrefix + data_.cluster_id;
  MAINSTAY_ASSIGN_OR_RETURN(const std::string password,
                            DerivePassword(options_.replication_password_file, kReturnPrefix));
  MAINSTAY_ASSIGN_OR_RETURN(const Reply former,
                            session.Call({"CONFIG", "GET", "masterauth"}, Within(kSourceStep)));
  MAINSTAY_ASSIGN_OR_RETURN(const Info paused, session.FetchInfo(Within(kSourceStep)));
  if (paused.server->run_id != source->info.server->run_id || paused.replication->role != Role::kPrimary)
    return absl::AbortedError("the source has just restarted or failed over; try again");
  MAINSTAY_ASSIGN_OR_RETURN(const Info own, CatchUp(*paused.replication, Within(kCatchUp), deadline));
  if (SharedOffset(*own.replication, *paused.replication) != paused.replication->offset)
    return absl::AbortedError(
        "this cluster has not caught up in a second; try again when `mainstay status` shows no lag");
  // If this member dies before it opens, the next one needs all of it. One that is slower is no reason to give up.
  if (const absl::Status all =
          peers_.AwaitReplicas(ToPosition(own.replication->offset), Within(kMembersCatchUp));
      !all.ok())
    Log(LogLevel::kWarn, "redis", "not every replica has caught up", {{"error", all}});
  const auto close = [&]() -> absl::Status {
    MAINSTAY_RETURN_IF_ERROR(
        AllDone(session, {{"CONFIG", "SET", "masteruser", user}, {"CONFIG", "SET", "masterauth", password}}));
    MAINSTAY_RETURN_IF_ERROR(AllDone(session, {{"REPLICAOF", here->host, absl::StrCat(here->port)}}));
    // The pause may have been lifted, and it does not stop the stream's PINGs. Only this offset is final.
    MAINSTAY_ASSIGN_OR_RETURN(Info closed, session.FetchInfo(Within(kSourceStep)));
    MAINSTAY_ASSIGN_OR_RETURN(const Info last, CatchUp(*closed.replication, Within(kCatchUp), deadline));
    if (closed.replication->role != Role::kReplica || !SameStream(*last.replication, *closed.replication))
      return absl::AbortedError("the end of the source's stream has not arrived; try again");
    source->info = std::move(closed);
    return absl::OkStatus();
  };
  absl::Status closed = close();
  if (closed.ok()) {
    source->returns = true;
    source->report.state = SourceState::kClosed;
    source->report.offset = ToPosition(source->replication().offset);
    return closed;
  }
  absl::Status undone =
      session.open() ? absl::OkStatus() : session.Connect(options_, source->address, Within(kSourceStep));
  undone.Update(AllDone(session, {{"REPLICAOF", "NO", "ONE"},
                                  {"CONFIG", "SET", "masteruser", source->parameters["masteruser"]},
                                  {"CONFIG", "SET", "masterauth", ReadConfigReply(former)["masterauth"]}}));
  if (undone.ok()) return closed;
  return absl::UnknownError(absl::StrCat("the source may be closed now (", closed.message(), "; ",
                                         undone.message(),
                                         "). Run `mainstay promote` again, or REPLICAOF NO ONE there"));
}

absl::Status SourceLink::Close(SourceAnswer* source, MonoTime deadline) {
  // Until this cluster is open, the source must not be able to copy it over its own data.
  SitePart part = *users_.part();
  part.admits_return = false;
  MAINSTAY_RETURN_IF_ERROR(users_.SetPart(part, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Info own, server_.Ready(deadline));
  peers_.DialReplicas(*own.replication, deadline);
  SourceSession session;
  MAINSTAY_RETURN_IF_ERROR(session.Connect(options_, source->address, Within(kSourceStep)));
  absl::Status closed = AllDone(
      session, {{"CLIENT", "PAUSE", absl::StrCat(kSourcePause / std::chrono::milliseconds(1)), "WRITE"}});
  if (closed.ok()) closed = ClosePaused(session, source, deadline);
  peers_.HangUp();
  std::vector<Command> rest = {{"CLIENT", "UNPAUSE"}};
  if (closed.ok() && !source->info.server->config_file.empty()) rest.push_back({"CONFIG", "REWRITE"});
  if (const absl::Status tidied = AllDone(session, rest); !tidied.ok()) {
    Log(LogLevel::kWarn, "redis",
        "the source's pause was not ended, or its configuration file not rewritten: a restart may open it "
        "again",
        {{"error", tidied}});
  }
  if (closed.ok())
    Log(LogLevel::kInfo, "redis", "made the source a replica of this cluster", {{"source", source->address}});
  watch_.Soon();
  return closed;
}

absl::Status SourceLink::Ask(const election::EngineRequest& op, election::SourceFindings* findings,
                             MonoTime deadline) {
  // An address that is silent must leave time for the rest.
  MAINSTAY_ASSIGN_OR_RETURN(SourceAnswer source,
                            watch_.Fresh(canceller_, Within((deadline - BootClock().Now()) / 2)));
  MAINSTAY_ASSIGN_OR_RETURN(Info own, server_.Ready(deadline));
  if (!own.server.has_value()) return absl::InternalError("INFO names no server");
  const bool leads = users_.LeadsStandbys(), answers = !source.address.empty();
  if (answers) findings->obstacle = OtherPasswords(source, !leads);
  if (answers && !leads && !source.report.mainstay && source.report.state == SourceState::kClosed &&
      findings->obstacle.empty()) {
    CountRejected(source);
    findings->obstacle = WhyNoWayBack(source);
  }
  if (answers && leads && !source.report.mainstay) {
    if (source.sentinels > 0) {
      findings->obstacle =
          "Sentinels watch the source, and would open it again or promote one of its replicas; "
          "stop all of them and any operator, and wait five seconds";
    } else if (source.parameters["replica-read-only"] != "yes") {
      findings->obstacle =
          "the source would accept writes even as a replica; set replica-read-only yes there";
    } else if (findings->obstacle.empty() && source.report.state == SourceState::kWritable) {
      findings->obstacle = WhyNotClosable(source, own);
      findings->closable = findings->obstacle.empty();
    }
  }
  if (findings->closable && op.close_source) MAINSTAY_RETURN_IF_ERROR(Close(&source, deadline));
  if (leads && source.report.state == SourceState::kClosed) {
    // If it cannot stream, the findings say what is missing, and the status says why.
    election::SourceFindings unused;
    const bool flows =
        Streams(own, source.address) ||
        (OwnHistory(own).offset < source.replication().offset && Follow(op, &unused, deadline).ok());
    MAINSTAY_ASSIGN_OR_RETURN(
        own, CatchUp(source.replication(), Within(flows ? 2 * kCatchUp : Duration()), deadline));
    findings->complete = SameStream(OwnHistory(own), source.replication());
  }
  findings->source = source.report;
  findings->own_end = ToPosition(OwnHistory(own).offset);
  findings->follows_us = answers && FollowsUs(source, own);
  findings->last_write_ms = last_write_ms_;
  return absl::OkStatus();
}

}  // namespace mainstay::engine::redis
