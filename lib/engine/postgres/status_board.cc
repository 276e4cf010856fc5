#include "lib/engine/postgres/status_board.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/log.h"

namespace mainstay::engine::postgres {

void StatusBoard::SetActivity(std::string activity) {
  const std::lock_guard<std::mutex> guard(mutex_);
  activity_ = std::move(activity);
}

void StatusBoard::SetProblem(std::string problem) {
  const std::lock_guard<std::mutex> guard(mutex_);
  problem_ = std::move(problem);
}

void StatusBoard::SetDataProblem(std::string problem) {
  const std::lock_guard<std::mutex> guard(mutex_);
  if (problem == data_problem_) return;
  data_problem_ = std::move(problem);
  if (!data_problem_.empty()) Log(LogLevel::kError, "postgres", data_problem_);
}

Details StatusBoard::Read(const SettingsGuard& settings) {
  const std::lock_guard<std::mutex> guard(mutex_);
  Details out = details_;
  losses_.Fill(&out);
  for (const std::string* text : {&data_problem_, &full_disks_, &activity_, &problem_, &account_problem_})
    if (out.activity.empty()) out.activity = *text;
  if (out.activity.empty() && BootClock().Now() < slot_note_until_) out.activity = slot_note_;
  out.problems = settings.Problems();
  for (const std::string* text :
       {&data_problem_, &full_disks_, &problem_, &account_problem_, &password_problem_})
    if (!text->empty()) out.problems.push_back(*text);
  for (const auto& [topic, problems] : problems_)
    out.problems.insert(out.problems.end(), problems.begin(), problems.end());
  for (std::string& failure : failures_.Warnings(BootClock().Now()))
    out.problems.push_back(std::move(failure));
  out.refuses_writes = refuses_writes_;
  out.server_certificate = server_certificate_;
  out.source_address = source_address_;
  out.problems.insert(out.problems.end(), upcoming_problems_.begin(), upcoming_problems_.end());
  if (!failover_drops_.empty() && BootClock().Now() < slot_note_until_)
    out.risks.push_back(
        absl::StrCat("a failover or switchover drops the logical slots ", failover_drops_,
                     ": their consumers must start over (docs/POSTGRES.md, Replication slots)"));
  return out;
}

void StatusBoard::SetFullDisks(std::string problem) {
  const std::lock_guard<std::mutex> guard(mutex_);
  full_disks_ = std::move(problem);
}

void StatusBoard::SetRefusesWrites(bool refuses) {
  const std::lock_guard<std::mutex> guard(mutex_);
  refuses_writes_ = refuses;
}

void StatusBoard::SetAccountProblem(std::string problem) {
  const std::lock_guard<std::mutex> guard(mutex_);
  account_problem_ = std::move(problem);
}

void StatusBoard::SetPasswordProblem(std::string problem) {
  const std::lock_guard<std::mutex> guard(mutex_);
  password_problem_ = std::move(problem);
}

void StatusBoard::SetSourceAddress(std::string address) {
  const std::lock_guard<std::mutex> guard(mutex_);
  source_address_ = std::move(address);
}

void StatusBoard::SetRisks(std::vector<std::string> problems, std::string server_certificate) {
  const std::lock_guard<std::mutex> guard(mutex_);
  upcoming_problems_ = std::move(problems);
  server_certificate_ = std::move(server_certificate);
}

void StatusBoard::SetSlotNote(std::string note, MonoTime until) {
  const std::lock_guard<std::mutex> guard(mutex_);
  failover_drops_.clear();  // of this member's time as primary
  slot_note_ = std::move(note);
  slot_note_until_ = until;
}

void StatusBoard::SetFailoverDrops(const std::string& names, MonoTime until) {
  const std::lock_guard<std::mutex> guard(mutex_);
  failover_drops_ = names;
  slot_note_ = absl::StrCat("a failover drops logical slots: ", names);
  slot_note_until_ = until;
}

void StatusBoard::SetDetails(Details details) {
  const std::lock_guard<std::mutex> guard(mutex_);
  details_ = std::move(details);
}

void StatusBoard::SetReplicas(std::vector<Details::Replica> replicas) {
  const std::lock_guard<std::mutex> guard(mutex_);
  details_.replicas = std::move(replicas);
}

void StatusBoard::SetProblems(Topic topic, std::vector<std::string> problems) {
  const std::lock_guard<std::mutex> guard(mutex_);
  problems_[topic] = std::move(problems);
}

void StatusBoard::Track(absl::string_view what, const absl::Status& outcome) {
  const std::lock_guard<std::mutex> guard(mutex_);
  failures_.Track(what, outcome, BootClock().Now());
}

void StatusBoard::ForgetServer() {
  const std::lock_guard<std::mutex> guard(mutex_);
  details_.replicas.clear();
  problems_.erase(Topic::kClients);
  refuses_writes_ = false;
  failures_.Clear();
}

std::vector<std::string> StatusBoard::PendingRestart() {
  const std::lock_guard<std::mutex> guard(mutex_);
  return details_.pending_restart;
}

}  // namespace mainstay::engine::postgres
