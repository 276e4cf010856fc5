// Restarts the database automatically when a setting still needs that (due_restart.h).
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "agent/driver/driver.h"

namespace mainstay::agent {

using election::Phase;

void Driver::CheckDueRestart(const engine::Details& details, MonoTime now) {
  if (!running_) return;
  DueRestart::Facts facts;
  const bool setting = !details.restart_due.empty();
  facts.due = setting ? details.restart_due : details.restart_for;
  facts.replay_waits = details.replay_waits;
  const bool settled = state_.phase == Phase::kPrimary || state_.phase == Phase::kReplica;
  facts.possible = settled && !state_.admin.has_value() && !state_.shutdown && !state_.memory.fenced &&
                   !leaving_ && !pod_ending_ && extras_.shim.connected && state_.view != nullptr &&
                   !state_.view->paused && !election::HasFormerData(state_) &&
                   state_.db.verdict == election::Verdict::kOk;
  if (!facts.due.empty() && facts.possible) {
    facts.others_well = UnhealthyMembers().empty();
    for (const election::Member& m : state_.view->members)
      facts.turn += !state_.lead && m.name != state_.view->holder_name && m.name < state_.set->self.name;
  }
  if (!due_restart_.ShouldRestart(facts, now)) return;
  election::Decision why;
  why.row = "restart_due";
  why.sentence =
      !setting ? "restart the standby's database: it loads the copies of the primary's logical slots only at "
                 "startup"
      : state_.lead
          ? "restart the database in its role: its settings could not be lowered while it was a standby"
          : "restart the database in its role: its settings had been raised to the primary's, and lower ones "
            "are configured";
  why.facts = facts.due;
  journal_.Decide(why, EpochNow());
  rpc::AdminCommand command;
  command.id = absl::StrCat("restart-due-", now.nanos());
  command.verb = rpc::AdminVerb::kRestart;
  command.target = state_.set->self.name;
  command.deadline = now + std::chrono::minutes(2);
  command.actor = "mainstay";
  command.reason = facts.due;
  Submit(command, [](const rpc::AdminAnswer&) {});  // AdminRequests reports how it ended
}

}  // namespace mainstay::agent
