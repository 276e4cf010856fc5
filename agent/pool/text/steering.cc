#include "agent/pool/text/steering.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "lib/base/strings.h"
#include "lib/election/record.h"
#include "lib/engine/postgres/sql/pool_protocol.h"

namespace mainstay::pool {
namespace {

// Leaving a standby for dead ends its transactions, so one that reports keep busy gets more time.
bool MayAnswer(const Server& s, MonoTime now) {
  return s.link == Server::Link::kAnswers && now < s.silent_at + std::chrono::seconds(2);
}

}  // namespace

const Server* Steering::FindPrimary(const std::vector<Server>& servers, MonoTime now) const {
  // A former primary may answer until it is fenced. But a cluster that was created again begins with epoch 1.
  const int64_t least = target_ && now < primary_at_ + kLongOutage ? target_->epoch : 0;
  const auto rank = [&](const Server& s) {
    return std::pair(s.epoch, target_ && s.address == target_->address);
  };
  const Server* best = nullptr;
  for (const Server& s : servers) {
    if (s.Answers(now) && s.writable && s.epoch >= least && (best == nullptr || rank(s) > rank(*best)))
      best = &s;
  }
  return best;
}

Decision Steering::Follow(const Server& primary, MonoTime now) {
  const bool same = target_ && target_->member == primary.member;
  target_ = primary;
  primary_at_ = now;
  if (absl::StartsWith(primary.hold, engine::postgres::kHoldPause)) {
    if (std::exchange(pause_, primary.hold) != primary.hold) pause_began_ = now;
    pause_seen_ = now;
  } else if (!same || !primary.hold.empty() || now >= pause_seen_ + kHoldLingers) {
    pause_.clear();
  }
  if (!pause_.empty() && now >= pause_began_ + kMaxHold) return {.target = target_, .pause = false};
  return {.target = target_,
          .pause = !pause_.empty(),
          .hold = primary.hold,
          .urgent = !pause_.empty() || !primary.hold.empty()};
}

Decision Steering::Decide(const std::vector<Server>& servers, MonoTime now) {
  bool refused = false;
  for (const Server& s : servers) {
    const bool refuses = s.link == Server::Link::kRefuses;
    if (refuses || s.Answers(now)) anybody_at_ = now;
    refused = refused || (refuses && (!target_ || s.address == target_->address));
  }
  refused_since_ = refused ? std::min(refused_since_, now) : MonoTime::Never();
  if (!pause_.empty() && now < refused_since_ + kMaxHold) refused = false;
  if (const Server* primary = FindPrimary(servers, now)) return Follow(*primary, now);
  pause_seen_ = MonoTime();  // the server has stopped, so the next one need not wait
  const Duration outage = now - primary_at_;
  Decision out{.target = target_, .urgent = outage < kLongOutage};
  if (target_ || outage >= kCutOffAfter) out.pause = !refused;
  out.maybe_slow = std::any_of(servers.begin(), servers.end(), [&](const Server& s) {
    return target_ && s.address == target_->address && s.link == Server::Link::kAnswers && s.writable;
  });
  out.stranded = !refused && (pause_.empty() ? outage >= kLongOutage || now - anybody_at_ >= kCutOffAfter
                                             : outage >= kLongPlannedOutage);
  return out;
}

ReplicaSteering::ReplicaSteering(const std::string& name, MonoTime now) : primary_(now), began_(now) {
  if (!absl::SimpleAtoi(name.substr(name.find_last_not_of("0123456789") + 1), &ordinal_))
    ordinal_ = static_cast<uint32_t>(Fnv1a64(name));
}

const Server* ReplicaSteering::ChooseStandby(const std::vector<Server>& servers, bool has_primary,
                                             MonoTime now) {
  const auto is_standby = [&](const Server& s) {
    return MayAnswer(s, now) && !s.writable && !s.no_load_balance;
  };
  // Without a primary no standby can fall behind.
  for (const Server& s : servers)
    if (is_standby(s) && (s.streams || (!has_primary && streamed_at_.contains(s.member))))
      streamed_at_[s.member] = now;
  if (has_primary)
    std::erase_if(streamed_at_, [&](const auto& entry) { return now >= entry.second + kStaleAfter; });
  seen_primary_ = seen_primary_ || has_primary;
  const bool any_will_do = !seen_primary_ && streamed_at_.empty();
  std::map<std::string, const Server*> usable;  // a member may answer at two addresses
  for (const Server& s : servers)
    if (is_standby(s) && (any_will_do || streamed_at_.contains(s.member))) usable.emplace(s.member, &s);
  if (usable.empty()) return nullptr;
  return std::next(usable.begin(), static_cast<ptrdiff_t>(ordinal_ % usable.size()))->second;
}

Decision ReplicaSteering::Decide(const std::vector<Server>& servers, MonoTime now) {
  if (now < began_ + kFirstLook) return {};
  Decision out = primary_.Decide(servers, now);
  const bool has_primary =
      std::ranges::any_of(servers, [&](const Server& s) { return s.Answers(now) && s.writable; });
  if (const Server* standby = ChooseStandby(servers, has_primary, now)) {
    out = {.target = *standby, .pause = false, .hold = out.hold, .urgent = out.urgent};
  } else if (!has_primary && used_ && !used_->writable) {
    out.target = used_;
    out.pause = true;
  }
  for (const Server& s : servers)
    if (MayAnswer(s, now)) out.spared.push_back(s.endpoint);
  used_ = out.target;
  return out;
}

std::set<std::string> AddressesToWatch(const std::vector<std::string>& configured,
                                       const std::vector<Server>& servers, MonoTime now) {
  std::set<std::string> out(configured.begin(), configured.end()), reached;
  const auto rank = [&](const Server& s) { return std::tuple(s.Answers(now), s.epoch, s.writable); };
  const Server* best = nullptr;
  for (const Server& s : servers) {
    if (s.Answers(now) && out.contains(s.address)) reached.insert(s.member);
    if (!s.members.empty() && (best == nullptr || rank(s) > rank(*best))) best = &s;
  }
  // Whatever the list says: it may be older than the primary's address.
  for (const Server& s : servers)
    if (s.Answers(now) && s.writable && !reached.contains(s.member)) out.insert(s.address);
  if (best == nullptr) return out;
  for (const absl::string_view entry : absl::StrSplit(best->members, ' ')) {
    const std::pair<std::string, std::string> member = absl::StrSplit(entry, absl::MaxSplits('=', 1));
    // libpq would take these characters for a list or a unix socket.
    const bool valid =
        engine::ParseHostPort(member.second) && member.second.find_first_of(",/@") == std::string::npos;
    if (valid && !reached.contains(member.first) && out.size() < 2 * election::kMaxMembers)
      out.insert(member.second);
  }
  return out;
}

}  // namespace mainstay::pool
