#include "lib/engine/redis/source_link.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/election/successor_text.h"
#include "lib/engine/redis/info/history.h"
#include "lib/engine/redis/info/names.h"
#include "lib/engine/redis/source_check.h"

namespace mainstay::engine::redis {
namespace {

using election::SourceState;

constexpr Duration kFindTimeout = std::chrono::seconds(10);  // no probe runs meanwhile
constexpr Duration kLinkTimeout = std::chrono::seconds(10);
constexpr Duration kCopyPastStopInterval = std::chrono::minutes(10);  // each copy costs the source a fork

std::string ProcessAndHistory(const SourceAnswer& source) {
  return absl::StrCat(source.info.server->run_id, " ", source.replication().replid);
}

}  // namespace

absl::Status SourceLink::Attach(const Info& info, MonoTime deadline) {
  // An earlier agent's relay may have had the same port.
  if (relay_.Is(info.replication->primary_host, info.replication->primary_port) &&
      link_.password() == relay_.password())
    return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const HostPort relay, relay_.Listen());
  MAINSTAY_RETURN_IF_ERROR(link_.SetLogin(kRelayUser, relay_.password(), deadline));
  return link_.ConnectTo({.host = relay.host, .port = relay.port}, deadline);
}

absl::Status SourceLink::Release(MonoTime deadline) {
  relay_.Silence();
  changes_ = -1;
  last_write_ms_ = 0;
  return users_.SetPart({}, deadline);
}

absl::StatusOr<SourceAnswer> SourceLink::Find(MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(SourceAnswer source,
                            watch_.Fresh(canceller_, std::min(deadline, BootClock().Now() + kFindTimeout)));
  if (source.address.empty()) {
    const bool refuses = source.report.state == SourceState::kRefusing;
    return absl::UnavailableError(absl::StrCat("the source ", refuses ? "refuses" : "does not answer", " (",
                                               source.report.problem, "); run `mainstay source check`"));
  }
  if (source.report.mainstay && !source.holder)
    return absl::UnavailableError("only replicas of the source answer; see `mainstay status` there");
  if (source.WouldCount()) return absl::FailedPreconditionError(kWouldCount);
  return source;
}

bool SourceLink::Streams(const Info& info, const std::string& address) const {
  const SourceRelay::State relay = relay_.state();
  const ReplicationFacts& r = *info.replication;
  return relay.step == SourceRelay::Step::kRelays && relay.address == address && r.link_up && !r.syncing &&
         relay_.Is(r.primary_host, r.primary_port) && !info.persistence.value_or(PersistenceFacts{}).loading;
}

absl::StatusOr<CommandNames> SourceLink::KnownCommands(MonoTime deadline) {
  // The whole answer to COMMAND nests too deeply for hiredis from Redis 7 on, and 6.2 has no COMMAND LIST.
  absl::StatusOr<Reply> listed = server_.Ask({"COMMAND", "LIST"}, deadline);
  if (RedisCode(listed.status()) == "ERR") listed = server_.Ask({"COMMAND"}, deadline);
  MAINSTAY_RETURN_IF_ERROR(listed.status());
  CommandNames out;
  for (const Reply& command : listed->items)
    out.insert(absl::AsciiStrToLower(command.items.empty() ? command.text : command.items[0].text));
  return out;
}

absl::StatusOr<Info> SourceLink::Stream(SourceRelay::Order order, MonoTime deadline) {
  const bool copies = !order.copy_run_id.empty();
  MAINSTAY_ASSIGN_OR_RETURN(order.known, KnownCommands(std::min(deadline, BootClock().Now() + kLinkTimeout)));
  relay_.Follow(order);
  // The source may have to finish another snapshot first.
  const MonoTime until = copies ? deadline : std::min(deadline, BootClock().Now() + kLinkTimeout);
  for (;;) {
    // Before INFO, or that could still be of the link that the order has ended.
    const SourceRelay::State relay = relay_.state();
    if (relay.step == SourceRelay::Step::kSilent) {
      return absl::Status(
          absl::IsOutOfRange(relay.failure) ? absl::StatusCode::kOutOfRange : absl::StatusCode::kUnavailable,
          absl::StrCat("no stream from ", order.address, ": ", relay.failure.message()));
    }
    MAINSTAY_ASSIGN_OR_RETURN(Info info, server_.FetchInfo(deadline));
    if (!info.replication.has_value()) return absl::InternalError("INFO tells no role");
    if (relay.step == SourceRelay::Step::kRelays && Streams(info, order.address)) return info;
    if (copies) {
      const bool loading = info.persistence.value_or(PersistenceFacts{}).loading;
      board_.SetActivity(
          loading ? "full resync from the source: loading"
                  : absl::StrCat("full resync from the source: ", info.replication->sync_read, " bytes"),
          loading ? election::DbState::kStarting : election::DbState::kRunning);
    }
    const absl::Status slept = canceller_.Sleep(std::chrono::milliseconds(copies ? 20 : 2), until);
    if (absl::IsDeadlineExceeded(slept))
      return absl::DeadlineExceededError(absl::StrCat("no stream from ", order.address, " in time"));
    MAINSTAY_RETURN_IF_ERROR(slept);
  }
}

absl::StatusOr<Info> SourceLink::Copy(const SourceAnswer& source, const std::string& site_id,
                                      MonoTime deadline) {
  DataWork work{"database.clone", absl::StrCat("from the source at ", source.address), false, {}, {}};
  const MonoTime began = BootClock().Now();
  if (options_.told) options_.told(work);
  absl::StatusOr<Info> info = Stream(
      {source.address, site_id, source.info.server->run_id, source.replication().replid, {}}, deadline);
  if (!info.ok()) relay_.Silence();
  board_.SetActivity("");
  work.status = info.status();
  work.ended = true;
  work.took = BootClock().Now() - began;
  if (options_.told) options_.told(work);
  return info;
}

// A server that started from an append-only file has a new id and no offset, so the data state must tell.
ReplicationFacts SourceLink::OwnHistory(const Info& info) const {
  if (info.server->run_id == data_.run_id || data_.replids.empty()) return *info.replication;
  return {.replid = data_.replids.back(),
          .offset = static_cast<int64_t>(std::max<uint64_t>(position_.AssessSaved(info).position, 1) - 1)};
}

absl::Status SourceLink::Diverged(const Info& own, const SourceAnswer& source,
                                  election::SourceFindings* findings) {
  const ReplicationFacts history = OwnHistory(own);
  const std::optional<int64_t> shared = SharedOffset(history, source.replication(), source.forks);
  findings->harmless = shared == history.offset;
  if (!findings->harmless && source.report.state != SourceState::kWritable) {
    return absl::UnavailableError(
        "the source accepts no writes, and this cluster cannot stream from it yet: it lacks writes that are "
        "here");
  }
  findings->diverged = true;
  findings->own_end = ToPosition(history.offset);
  findings->shared = shared.has_value() ? ToPosition(*shared) : 0;
  // A replica that takes over was running while the stream still flowed. Uptime comes in whole seconds.
  const MonoTime heard_at = relay_.state().heard_at;
  findings->amnesic = !shared.has_value() || heard_at.is_past() ||
                      std::chrono::seconds(source.info.server->uptime - 1) <= BootClock().Now() - heard_at;
  judged_ = ProcessAndHistory(source);
  if (findings->harmless)
    return absl::UnavailableError(
        "the source cannot resume the stream where this cluster is, so it is copied again");
  return absl::FailedPreconditionError(absl::StrCat(
      shared.has_value() ? absl::StrCat("the source lacks the last ", history.offset - *shared,
                                        " bytes of this cluster's stream")
                         : "the source has another history than this cluster, as after a restart",
      " (keys: ", own.keys.value_or(0), " here, ", source.info.keys.value_or(0),
      " there), so these data are kept. To go on with them, stop the source and run `mainstay promote "
      "--accept-loss`; to replace them with the source's, run `mainstay demote --accept-loss`"));
}

// Only a snapshot can bring the effect of the command before which the relay has stopped.
absl::Status SourceLink::CopyPastStop(const absl::Status& stop, const Info& own, const SourceAnswer& source,
                                      election::SourceFindings* findings) {
  const std::string why = absl::StrCat("the source cannot be followed: ", stop.message());
  if (BootClock().Now() < next_copy_past_stop_) {
    return absl::FailedPreconditionError(absl::StrCat(
        why,
        ". It is copied again every ten minutes; keep its clients from such commands, or undo the renaming"));
  }
  Log(LogLevel::kWarn, "redis", why);
  return Diverged(own, source, findings);
}

absl::Status SourceLink::Discard(const election::EngineRequest& op, const Info& own,
                                 const SourceAnswer& source, MonoTime deadline) {
  if (std::exchange(judged_, "") != ProcessAndHistory(source))
    return absl::AbortedError("the source has changed since this cluster was allowed to discard");
  const ReplicationFacts history = OwnHistory(own);
  const std::optional<int64_t> shared = SharedOffset(history, source.replication(), source.forks);
  if (absl::IsUnimplemented(relay_.state().failure))
    next_copy_past_stop_ = BootClock().Now() + kCopyPastStopInterval;
  // The members keep the old data until the copy is complete, and then get it under the new term.
  MAINSTAY_RETURN_IF_ERROR(users_.KeepReplicationUser(0, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const Info copied, Copy(source, op.site.id, deadline));
  if (shared != history.offset) {
    Loss loss{.found_ms = UnixMillis(),
              .epoch = data_.term,
              .leader = "the source",
              .keys_here = own.keys,
              .keys_there = source.info.keys};
    if (shared.has_value()) loss.bytes = static_cast<uint64_t>(history.offset - *shared);
    board_.AddLoss(std::move(loss));
  }
  return position_.Commit(copied, [&](DataState* data) { data->epoch = data->following = op.epoch; });
}

absl::Status SourceLink::Follow(const election::EngineRequest& op, election::SourceFindings* findings,
                                MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(SourceAnswer source, Find(deadline));
  const MonoTime soon = std::min(deadline, BootClock().Now() + kLinkTimeout);
  MAINSTAY_ASSIGN_OR_RETURN(Info own, server_.Ready(soon));
  if (!own.server.has_value() || own.replication->role != Role::kReplica)
    return absl::FailedPreconditionError("this server is a primary, but the cluster follows a source");
  if (Streams(own, source.address) && !op.discard) return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(Attach(own, soon));
  if (relay_.state().step !=
      SourceRelay::Step::kSilent) {  // nothing may arrive after the source has answered
    relay_.Silence();
    MAINSTAY_RETURN_IF_ERROR(link_.Drain(soon).status());
    MAINSTAY_ASSIGN_OR_RETURN(own, server_.Ready(soon));
    MAINSTAY_ASSIGN_OR_RETURN(source, Find(deadline));
  }
  findings->source = source.report;
  // A server flushes its data before it finds that it cannot read a snapshot.
  const ServerVersion here = LocalServerOf(own).version, there = LocalServerOf(source.info).version;
  if (!CanReplicate(here, there)) {
    return absl::FailedPreconditionError(absl::StrCat(here.ToString(), " here cannot read the data of ",
                                                      there.ToString(),
                                                      " at the source; upgrade this cluster"));
  }
  if (op.discard) return Discard(op, own, source, deadline);
  if (const absl::Status stop = relay_.state().failure; absl::IsUnimplemented(stop))
    return CopyPastStop(stop, own, source, findings);
  const ReplicationFacts history = OwnHistory(own);
  if (CanResume(source.replication(), history.replid, history.offset)) {
    const absl::StatusOr<Info> streams = Stream({source.address, op.site.id, "", "", {}}, deadline);
    if (streams.ok()) return position_.Commit(*streams, nullptr);
    if (!absl::IsOutOfRange(streams.status())) return streams.status();
  }
  return Diverged(own, source, findings);
}

void SourceLink::ReadLeader(const Info& info, election::DbReport* report, MonoTime deadline) {
  const ReplicationFacts& r = *info.replication;
  report->source.streaming = Streams(info, relay_.state().address);
  const int64_t changes = info.persistence.value_or(PersistenceFacts{}).changes_since_save;
  if (const int64_t before = std::exchange(changes_, changes);
      before >= 0 && before != changes && changes > 0)
    last_write_ms_ = UnixMillis();
  absl::Status kept = report->source.streaming ? position_.Commit(info, nullptr) : absl::OkStatus();
  if (SitePart part = *users_.part(); part.admits_return && ToPosition(r.offset) != part.site.end) {
    part.admits_return = false;  // the source has been promoted
    kept.Update(users_.SetPart(part, deadline));
  }
  if (!kept.ok())
    Log(LogLevel::kWarn, "redis", "the standby leader's state could not be kept", {{"error", kept}});
}

void SourceLink::Report(election::DbReport* report) {
  if (!options_.source.configured()) return;
  watch_.Set(data_.cluster_id, data_.replids.empty() ? "" : data_.replids.back());
  const SourceAnswer source = watch_.Last();
  // The next probe may bring the other site's claim.
  if (users_.part() && election::Offers(users_.part()->site) && source.report.state == SourceState::kClosed)
    watch_.Soon();
  if (source.WouldCount()) relay_.Silence();
  // A former primary of the source may go on sending, but nothing new.
  const bool moved = source.holder && source.address != relay_.state().address;
  const bool streaming = report->source.streaming && !moved && !source.WouldCount();
  report->source = source.report;
  report->source.streaming = streaming;
  if (source.report.state == SourceState::kClosed && !source.report.mainstay && WasClosed(source))
    report->source.problem =
        "a promotion has closed the source, but did not finish. Run `mainstay promote` again";
  if (source.writable > 1)
    report->source.problem =
        "Several servers of source.address accept writes, and this cluster gets those of one";
  KeepWayBack(source, report);
  board_.SetSourceAddress(source.address.empty() ? absl::StrJoin(options_.source.addresses, ",")
                                                 : source.address);
}

}  // namespace mainstay::engine::redis
