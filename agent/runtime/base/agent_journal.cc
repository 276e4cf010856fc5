#include "agent/runtime/base/agent_journal.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "lib/base/log.h"
#include "lib/base/strings.h"
#include "lib/base/wall_clock.h"

namespace mainstay::agent {

using audit::Outcome;
using audit::Stage;

const char* ToString(election::Role role) {
  switch (role) {
    case election::Role::kUnknown:
      return "unknown";
    case election::Role::kReplica:
      return "replica";
    case election::Role::kPrimary:
      return "primary";
    case election::Role::kFenced:
      return "fenced";
    case election::Role::kStandbyLeader:
      return "standby_leader";
  }
  return "?";
}

audit::Event AgentJournal::Event(Stage stage, const char* action, std::string msg) const {
  audit::Event event;
  event.stage = stage;
  event.action = action;
  event.msg = std::move(msg);
  event.reason = last_row_;
  switch (stage) {
    case Stage::kStarted:
      event.outcome = Outcome::kUnknown;
      break;
    case Stage::kCompleted:
      event.outcome = Outcome::kSuccess;
      break;
    case Stage::kFailed:
      event.outcome = Outcome::kFailure;
      event.level = "warn";
      break;
  }
  return event;
}

void AgentJournal::Write(const audit::Event& event) {
  if (log_ != nullptr) log_->Write(event);
}

void AgentJournal::Begin(Pair* pair, uint64_t of, audit::Event event) {
  Abandon(pair, "superseded");
  pair->of = of;
  pair->began = BootClock().Now();
  pair->event = std::move(event);
  if (log_ != nullptr) pair->event.id = log_->Write(pair->event);
}

void AgentJournal::End(Pair* pair, audit::Event event) {
  event.id = pair->event.id;
  *pair = Pair();
  Write(event);
}

void AgentJournal::Abandon(Pair* pair, const char* why) {
  if (!pair->open()) return;
  audit::Event event = std::move(pair->event);
  event.stage = Stage::kFailed;
  event.outcome = Outcome::kUnknown;
  event.level = "warn";
  event.error = audit::Problem{"ABANDONED", why};
  event.took = BootClock().Now() - pair->began;
  *pair = Pair();
  Write(event);
}

void AgentJournal::Note(const std::string& row, const std::string& sentence, election::Epoch epoch) {
  Keep({row, Cut(sentence, 1024), "", epoch, UnixMillis()});
}

void AgentJournal::Keep(rpc::DecisionView decision) {
  ++decided_;
  decisions_.push_back(std::move(decision));
  if (decisions_.size() > rpc::kMaxDecisions) decisions_.pop_front();
}

void AgentJournal::ConfigReloaded(const std::string& lines, bool ok) {
  const std::string changes(absl::StripTrailingAsciiWhitespace(lines));
  Log(ok ? LogLevel::kInfo : LogLevel::kError, "config",
      ok ? "configuration read again" : "configuration rejected; correct the file and reload",
      {{"changes", changes.empty() ? "none" : changes}});
  audit::Event event = Event(ok ? Stage::kCompleted : Stage::kFailed, "config.change",
                             changes.empty() ? "Nothing changed" : changes);
  event.reason = "admin-request";
  event.actor.type = "system";
  Write(event);
}

void AgentJournal::Lifecycle(const char* action, Stage stage, const std::string& msg) {
  audit::Event event = Event(stage, action, msg);
  event.actor.type = "system";
  Pair& pair = life_pairs_[action];
  if (stage == Stage::kStarted) {
    Begin(&pair, 0, std::move(event));
  } else {
    if (pair.open()) event.took = BootClock().Now() - pair.began;
    End(&pair, std::move(event));
  }
  Log(LogLevel::kInfo, "agent", msg);
}

void AgentJournal::Exited(const DatabaseExit& exit, election::Epoch epoch) {
  const char* how = exit.kind == ExitKind::kUnasked  ? "The database exited unexpectedly"
                    : exit.kind == ExitKind::kFenced ? "The deadline passed: the shim killed the database"
                                                     : "The database ended as asked";
  Log(exit.kind == ExitKind::kAsked ? LogLevel::kInfo : LogLevel::kWarn, "shim", how,
      {{"detail", exit.detail}});
  audit::Event event = Event(exit.kind == ExitKind::kUnasked ? Stage::kFailed : Stage::kCompleted,
                             exit.kind == ExitKind::kFenced ? "fence.kill" : "database.exit",
                             std::string(how) + (exit.detail.empty() ? "" : ": " + exit.detail));
  event.reason = exit.kind == ExitKind::kUnasked  ? "database-died"
                 : exit.kind == ExitKind::kFenced ? "deadline"
                                                  : last_row_;
  audit::RoleState before;
  before.role = ToString(role_);
  before.epoch = epoch;
  event.before = before;
  if (exit.kind == ExitKind::kFenced) event.took = exit.latency;
  Write(event);
}

void AgentJournal::ShimChanged(const ShimFacts& facts, bool other_shim) {
  Log(facts.connected ? LogLevel::kInfo : LogLevel::kWarn, "shim",
      facts.connected ? "connected" : "connection lost; the shim still enforces its deadline",
      {{"database_runs", facts.running}, {"another_shim", other_shim}});
  audit::Event event = Event(facts.connected ? Stage::kCompleted : Stage::kFailed,
                             facts.connected ? "shim.connected" : "shim.lost",
                             !facts.connected ? "The shim does not answer: it holds its deadline by itself"
                             : other_shim ? "The shim was restarted: its previous database process is gone"
                                          : "The shim answers");
  event.reason = "";
  event.actor.type = "system";
  Write(event);
}

void AgentJournal::Close(const char* why) {
  for (auto& [action, pair] : life_pairs_) Abandon(&pair, why);
}

}  // namespace mainstay::agent
