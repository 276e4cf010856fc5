#include "agent/driver/journal.h"

#include <utility>

#include "agent/driver/engine_runner.h"
#include "lib/base/log.h"
#include "lib/base/strings.h"
#include "lib/base/wall_clock.h"

namespace mainstay::agent {

using audit::Stage;

audit::LeaseFacts Journal::Lease(const election::State& state) const {
  audit::LeaseFacts lease;
  lease.lock = lock_;
  if (state.view != nullptr) lease.holder = state.view->holder;
  lease.resource_version = state.version;
  return lease;
}

void Journal::Close(const char* why) {
  for (Pair* pair : {&lock_pair_, &engine_pair_}) Abandon(pair, why);
  AgentJournal::Close(why);
}

// ---- decisions ----

void Journal::Decide(const election::Decision& decision, election::Epoch epoch) {
  last_row_ = decision.row;
  instruments_->decisions.Add({decision.row});
  Keep({decision.row, decision.sentence, Cut(decision.facts, 1024), epoch, UnixMillis()});
  Log(LogLevel::kInfo, "election", decision.sentence,
      {{"row", decision.row}, {"facts", decision.facts}, {"epoch", epoch}});
  audit::Event event = Event(Stage::kCompleted, "decision", decision.sentence);
  if (!decision.facts.empty()) {
    event.msg += " (";
    event.msg += decision.facts;
    event.msg += ")";
  }
  audit::RoleState standing;
  standing.role = ToString(role_);
  standing.epoch = epoch;
  event.before = standing;
  Write(event);
}

// ---- archive, role and admin events ----

void Journal::Archive(const ArchiveEvent& news, election::Epoch epoch) {
  Note(news.action, news.text, epoch);
  audit::Event event = Event(news.ok ? Stage::kCompleted : Stage::kFailed, news.action, news.text);
  event.reason.clear();
  Write(event);
}

void Journal::Role(election::Role role, election::Epoch epoch) {
  if (role == role_) return;
  instruments_->role_changes.Add({ToString(role_), ToString(role), last_row_});
  instruments_->last_transition.Set(static_cast<double>(UnixMillis()) / 1000.0);
  audit::Event event =
      Event(Stage::kCompleted, "role.change",
            std::string("This member is ") + ToString(role) + " now, it was " + ToString(role_));
  audit::RoleState before;
  before.role = ToString(role_);
  before.epoch = role_epoch_;
  audit::RoleState after;
  after.role = ToString(role);
  after.epoch = epoch;
  event.before = before;
  event.after = after;
  role_ = role;
  role_epoch_ = epoch;
  Write(event);
  Log(LogLevel::kInfo, "role", "changed", {{"role", ToString(role)}, {"epoch", epoch}});
}

void Journal::AdminEnded(const std::string& verb, const std::string& id, election::AdminStatus status,
                         const std::string& message) {
  instruments_->admin_calls.Add({verb, rpc::ToString(status)});
  const bool good = status == election::AdminStatus::kDone || status == election::AdminStatus::kAccepted;
  Log(good ? LogLevel::kInfo : LogLevel::kWarn, "admin", message,
      {{"verb", verb}, {"id", id}, {"status", rpc::ToString(status)}});
}

}  // namespace mainstay::agent
