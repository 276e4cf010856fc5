#include "lib/engine/redis/source_survey.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/base/result.h"
#include "lib/engine/redis/data/data_state.h"
#include "lib/engine/redis/info/names.h"

namespace mainstay::engine::redis {
namespace {

using election::SourceState;

constexpr Duration kServerTimeout = std::chrono::seconds(3);
constexpr Duration kSlowPause =
    std::chrono::seconds(15);  // for a server that timed out, while a primary answers
// After a failover a Sentinel drops its connections, and makes them again a second later.
constexpr Duration kSentinelsLinger = std::chrono::seconds(5);

absl::Status AskForeign(SourceSession& session, SourceAnswer* out, MonoTime deadline) {
  std::vector<Command> commands = {{"PUBSUB", "NUMSUB", "__sentinel__:hello"}};
  for (const char* name :
       {"min-replicas-to-write", "replica-read-only", "masteruser", "databases", "tls-replication"})
    commands.push_back({"CONFIG", "GET", name});  // Redis 6.2 takes one at a time
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Reply> replies, session.CallAll(commands, deadline));
  for (const Reply& reply : replies) MAINSTAY_RETURN_IF_ERROR(ToStatus(reply));
  for (size_t i = 1; i < replies.size(); ++i) out->parameters.merge(ReadConfigReply(replies[i]));
  if (replies[0].items.size() != 2 ||
      !absl::SimpleAtoi(out->parameters["min-replicas-to-write"], &out->min_replicas))
    return absl::FailedPreconditionError("it answers PUBSUB NUMSUB or CONFIG GET unlike Redis");
  out->sentinels = replies[0].items[1].integer;
  return absl::OkStatus();
}

auto RankOf(const SourceAnswer& a, const std::string& replid) {
  const ReplicationFacts& r = a.replication();
  const bool related = !replid.empty() && (r.replid == replid || r.replid2 == replid);
  return std::tuple(a.report.state == SourceState::kWritable, a.holder, a.returns, related, r.link_up,
                    r.offset);
}

}  // namespace

bool SourceAnswer::WouldCount() const {
  if (report.state != SourceState::kWritable || replication().good_replicas < 0) return false;
  return replication().good_replicas - static_cast<int64_t>(replication().sites.size()) < min_replicas;
}

absl::StatusOr<SourceAnswer> SourceSurvey::AskOne(const std::string& address, const std::string& cluster_id,
                                                  MonoTime deadline) {
  SourceSession& session = sessions_[address];
  // The users first: a token counts only together with the role and the offset after it.
  const Command list = {"ACL", "LIST"};
  absl::StatusOr<Reply> listed = session.Call(list, deadline);
  if (!session.open() && !absl::IsDeadlineExceeded(listed.status())) {
    MAINSTAY_RETURN_IF_ERROR(session.Connect(options_, address, deadline));
    listed = session.Call(list, deadline);
  }
  MAINSTAY_RETURN_IF_ERROR(listed.status());
  const NamedValues users = ReadAclReply(*listed);
  SourceAnswer out{.address = address, .logins = ReadLogins(users)};
  MAINSTAY_ASSIGN_OR_RETURN(out.info, session.FetchInfo(deadline));
  const bool writable = out.replication().role == Role::kPrimary;
  out.report = {.state = writable ? SourceState::kWritable : SourceState::kClosed,
                .mainstay = users.count(kAgentUser) > 0,
                .offset = ToPosition(out.replication().offset)};
  out.holder = writable;
  if (!out.report.mainstay) {
    MAINSTAY_RETURN_IF_ERROR(AskForeign(session, &out, deadline));
    out.returns = out.parameters["masteruser"] == kReturnPrefix + cluster_id;
  } else if (const std::optional<Shown> shown = ReadShown(users); shown.has_value()) {
    if (shown->cluster_id == cluster_id)
      return absl::FailedPreconditionError("it is a member of this same cluster; correct source.address");
    out.holder = true;
    out.min_replicas = shown->min_replicas;
    out.report.site = shown->site;
    out.forks = ForksOf(out.replication(), shown->replid, shown->forks);
  }
  return out;
}

SourceAnswer SourceSurvey::Ask(const std::string& cluster_id, const std::string& replid, MonoTime deadline) {
  const MonoTime began = BootClock().Now();
  std::vector<std::string> addresses = options_.source.addresses, failures;
  std::stable_partition(addresses.begin(), addresses.end(), [&](const auto& a) { return a == chosen_; });
  SourceAnswer best;
  int writable = 0;
  for (const std::string& address : addresses) {
    const MonoTime asked = BootClock().Now();
    if (best.holder && asked < slow_until_[address]) continue;
    absl::StatusOr<SourceAnswer> one =
        AskOne(address, cluster_id, std::min(deadline, asked + kServerTimeout));
    if (!one.ok()) {
      if (BootClock().Now() > asked + kServerTimeout / 3) slow_until_[address] = asked + kSlowPause;
      failures.push_back(absl::StrCat(address, ": ", one.status().message()));
      const bool silent = absl::IsUnavailable(one.status()) || absl::IsDeadlineExceeded(one.status());
      if (!silent && best.address.empty()) best.report.state = SourceState::kRefusing;
      continue;
    }
    if (one->sentinels > 0) {
      sentinels_ = one->sentinels;
      sentinels_until_ = BootClock().Now() + kSentinelsLinger;
    }
    writable += one->report.state == SourceState::kWritable ? 1 : 0;
    if (best.address.empty() || RankOf(*one, replid) > RankOf(best, replid)) best = *std::move(one);
    // A Mainstay cluster has one holder, so a member that is down need not delay a promotion.
    if (best.report.mainstay && best.holder) break;
  }
  if (best.address.empty()) best.report.problem = absl::StrJoin(failures, "; ");
  chosen_ = best.address;
  best.at = began;
  best.failures = std::move(failures);
  best.writable = writable;
  best.sentinels = began < sentinels_until_ ? sentinels_ : 0;
  return best;
}

}  // namespace mainstay::engine::redis
