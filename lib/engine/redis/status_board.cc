#include "lib/engine/redis/status_board.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "lib/engine/host_port.h"
#include "lib/problem/cluster.h"
#include "lib/problem/redis.h"

namespace mainstay::engine::redis {

void StatusBoard::SetMembers(const std::vector<election::Member>& members) {
  const std::lock_guard<std::mutex> guard(mutex_);
  members_ = members;
}

std::vector<election::Member> StatusBoard::Members() const {
  const std::lock_guard<std::mutex> guard(mutex_);
  return members_;
}

bool StatusBoard::Alone() const {
  const std::lock_guard<std::mutex> guard(mutex_);
  return std::all_of(members_.begin(), members_.end(),
                     [this](const election::Member& m) { return m.name == self_; });
}

// Redis reports its replicas by address only.
election::Name StatusBoard::NameOf(const std::string& host, int64_t port) const {
  const std::lock_guard<std::mutex> guard(mutex_);
  for (const election::Member& m : members_) {
    const std::optional<HostPort> at = ParseHostPort(m.db_address);
    if (at.has_value() && at->host == host && at->port == port) return m.name;
  }
  return "";
}

void StatusBoard::SetActivity(std::string activity, std::optional<election::DbState> state) {
  const std::lock_guard<std::mutex> guard(mutex_);
  activity_ = std::move(activity);
  state_ = state;
}

void StatusBoard::SetDetails(Details details, int64_t started) {
  const std::lock_guard<std::mutex> guard(mutex_);
  // Uptime comes in whole seconds; keep the start time from jittering between probes.
  const bool same = std::abs(started - details_.start_unix_ms) < 2000;
  details.start_unix_ms = same ? details_.start_unix_ms : started;
  details_ = std::move(details);
}

void StatusBoard::SetSourceAddress(std::string address) {
  const std::lock_guard<std::mutex> guard(mutex_);
  source_address_ = std::move(address);
}

void StatusBoard::SetPendingRestart(std::vector<std::string> names) {
  const std::lock_guard<std::mutex> guard(mutex_);
  pending_restart_ = std::move(names);
}

problem::List StatusBoard::AllProblems() const {
  problem::List out;
  problem::AddAll(&out, problem::kServerRefusesSetting, guard_.Problems());
  problem::AddAll(&out, problem::kRedisHarmfulSetting, guard_.Harmful());
  problem::Append(&out, Problems());
  if (Alone())
    std::erase_if(out, [](const problem::Problem& p) { return p.kind == &problem::kRedisUnreachable; });
  return out;
}

std::vector<std::string> StatusBoard::Refused() const {
  return problem::Warnings(
      problem::Only({&problem::kServerRefusesSetting, &problem::kRedisUsers}, AllProblems()));
}

problem::List StatusBoard::SettingProblems() const {
  return problem::Only({&problem::kServerRefusesSetting, &problem::kRedisUsers,
                        &problem::kRedisHarmfulSetting, &problem::kRedisUnreachable, &problem::kRedisExposed},
                       AllProblems());
}

Details StatusBoard::Read() const {
  problem::List problems = AllProblems();
  const std::lock_guard<std::mutex> guard(mutex_);
  Details out = details_;
  out.problems = std::move(problems);
  losses_.Fill(&out);
  out.activity = activity_;
  out.state = state_;
  out.source_address = source_address_;
  out.pending_restart = pending_restart_;
  return out;
}

}  // namespace mainstay::engine::redis
