#include "lib/engine/redis/status_board.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "lib/engine/host_port.h"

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

void StatusBoard::SetActivity(std::string activity) {
  const std::lock_guard<std::mutex> guard(mutex_);
  activity_ = std::move(activity);
}

void StatusBoard::SetDetails(Details details, int64_t started) {
  const std::lock_guard<std::mutex> guard(mutex_);
  // Uptime comes in whole seconds; keep the start time from jittering between probes.
  const bool same = std::abs(started - details_.start_unix_ms) < 2000;
  details.start_unix_ms = same ? details_.start_unix_ms : started;
  details_ = std::move(details);
}

void StatusBoard::SetServerProblems(std::vector<std::string> problems) {
  const std::lock_guard<std::mutex> guard(mutex_);
  details_.problems = std::move(problems);
}

void StatusBoard::SetSourceAddress(std::string address) {
  const std::lock_guard<std::mutex> guard(mutex_);
  source_address_ = std::move(address);
}

void StatusBoard::SetPendingRestart(std::vector<std::string> names) {
  const std::lock_guard<std::mutex> guard(mutex_);
  pending_restart_ = std::move(names);
}

void StatusBoard::SetUserProblems(std::vector<std::string> refused, std::string unreachable,
                                  std::string exposed) {
  const std::lock_guard<std::mutex> guard(mutex_);
  user_problems_ = std::move(refused);
  unreachable_ = std::move(unreachable);
  exposed_ = std::move(exposed);
}

void StatusBoard::SetPriorData(std::string warning) {
  const std::lock_guard<std::mutex> guard(mutex_);
  prior_data_ = std::move(warning);
}

void StatusBoard::SetOldFolders(std::vector<std::string> warnings) {
  const std::lock_guard<std::mutex> guard(mutex_);
  old_folders_ = std::move(warnings);
}

std::vector<std::string> StatusBoard::Refused() const {
  std::vector<std::string> out = guard_.Problems();
  const std::lock_guard<std::mutex> guard(mutex_);
  out.insert(out.end(), user_problems_.begin(), user_problems_.end());
  return out;
}

std::vector<std::string> StatusBoard::Problems() const {
  std::vector<std::string> out = Refused();
  const std::vector<std::string> harmful = guard_.Harmful();
  out.insert(out.end(), harmful.begin(), harmful.end());
  const bool others = !Alone();
  const std::lock_guard<std::mutex> guard(mutex_);
  if (others && !unreachable_.empty()) out.push_back(unreachable_);
  if (!exposed_.empty()) out.push_back(exposed_);
  return out;
}

Details StatusBoard::Read() const {
  std::vector<std::string> problems = Problems();
  const std::lock_guard<std::mutex> guard(mutex_);
  Details out = details_;
  out.problems.insert(out.problems.begin(), problems.begin(), problems.end());
  if (!prior_data_.empty()) out.problems.push_back(prior_data_);
  out.problems.insert(out.problems.end(), old_folders_.begin(), old_folders_.end());
  losses_.Fill(&out);
  out.activity = activity_;
  out.source_address = source_address_;
  out.pending_restart = pending_restart_;
  return out;
}

}  // namespace mainstay::engine::redis
