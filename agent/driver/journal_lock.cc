// Logs and audits the acquisition, renewal, release and loss of the lock (lease), with their metrics.
#include "agent/driver/journal.h"

#include <utility>

#include "agent/driver/engine_runner.h"
#include "lib/base/log.h"

namespace mainstay::agent {

using audit::Outcome;
using audit::Stage;
using election::StoreOp;
using election::StoreOutcome;

void Journal::LockSent(const election::State& state, const election::Record& next) {
  if (state.store.purpose == election::Purpose::kRenew) return;
  const bool acquire = state.store.purpose == election::Purpose::kAcquire;
  audit::Event event =
      Event(Stage::kStarted, acquire ? "lease.acquire" : "lease.release",
            acquire ? "Take the lock under epoch " + std::to_string(next.epoch) : "Give the lock up");
  event.lease = Lease(state);
  audit::RoleState before;
  before.role = ToString(role_);
  before.epoch = state.view == nullptr ? 0 : state.view->epoch;
  event.before = before;
  Begin(&lock_pair_, state.store.id, std::move(event));
}

void Journal::LockLost(const election::State& state) {
  audit::Event event = Event(Stage::kFailed, "lease.lost", "The permission to write ended");
  if (state.view != nullptr && state.view->holder != state.set->identity)
    event.msg += state.view->holder.empty() ? ": nobody holds the lock"
                                            : ": " + state.view->holder + " holds the lock";
  event.lease = Lease(state);
  audit::RoleState before;
  before.role = ToString(role_);
  before.epoch = role_epoch_;
  event.before = before;
  Write(event);
  Log(LogLevel::kWarn, "store", "the permission to write ended", {{"row", last_row_}});
}

// Logs each change of the data's lineage, because it decides which member may become primary.
void Journal::History(const DataHistory& before, const election::State& state) {
  const election::PersistentState& m = state.memory;
  if (DataHistory(m) == before) return;
  Log(LogLevel::kInfo, "election", "the data's lineage changed",
      {{"epoch", m.lineage},
       {"before", before.lineage},
       {"held", m.held},
       {"rolled_back", m.rolled_back},
       {"offset", state.db.offset}});
}

void Journal::LockDone(const election::State& before, const election::StoreDone& done, Duration took) {
  instruments_->lock_requests.Add({ToString(done.op), ToString(done.outcome)});
  if (done.id != before.store.id || before.store.id == 0) return;
  const bool ok = done.outcome == StoreOutcome::kOk;
  if (done.op == StoreOp::kRead) {
    if (!ok && done.outcome != StoreOutcome::kNotFound) {
      static LogLimiter limiter(std::chrono::seconds(5));
      if (uint64_t held = 0; limiter.Allow(BootClock().Now(), &held)) {
        Log(LogLevel::kWarn, "store", "the lock could not be read",
            {{"outcome", ToString(done.outcome)},
             {"problem", done.problem},
             {"took", took},
             {"suppressed", held}});
      }
    }
    return;
  }
  if (before.store.purpose == election::Purpose::kRenew) {
    instruments_->renew_seconds.Observe(took);
    if (!ok) instruments_->renew_failures.Add({ToString(done.outcome)});
    if (ok && !reported_renew_failed_) return;
    if (ok == !reported_renew_failed_) return;  // already reported
    reported_renew_failed_ = !ok;
    audit::Event event = Event(ok ? Stage::kCompleted : Stage::kFailed, "lease.renew",
                               ok ? "The lock is renewed again" : "The lock could not be renewed");
    if (!ok) event.error = audit::Problem{ToString(done.outcome), done.problem};
    if (done.outcome == StoreOutcome::kUnknown) event.outcome = Outcome::kUnknown;
    event.lease = Lease(before);
    event.took = took;
    Write(event);
    Log(ok ? LogLevel::kInfo : LogLevel::kWarn, "store",
        ok ? "the lock is renewed again" : "the lock could not be renewed",
        {{"outcome", ToString(done.outcome)}, {"problem", done.problem}, {"took", took}});
    return;
  }
  const bool acquire = before.store.purpose == election::Purpose::kAcquire;
  if (acquire && ok) instruments_->transitions.Increment();
  audit::Event event =
      Event(ok ? Stage::kCompleted : Stage::kFailed, acquire ? "lease.acquire" : "lease.release",
            std::string(acquire ? "Take the lock: " : "Give the lock up: ") + ToString(done.outcome));
  if (done.outcome == StoreOutcome::kUnknown) event.outcome = Outcome::kUnknown;
  if (!ok) event.error = audit::Problem{ToString(done.outcome), done.problem};
  event.lease = Lease(before);
  event.took = took;
  audit::RoleState after;
  after.role = ToString(role_);
  after.epoch = before.store.record == nullptr ? 0 : before.store.record->epoch;
  event.after = after;
  lock_pair_.of == done.id ? End(&lock_pair_, std::move(event)) : Write(event);
  Log(ok ? LogLevel::kInfo : LogLevel::kWarn, "store",
      acquire ? "lock acquisition finished" : "lock release finished",
      {{"outcome", ToString(done.outcome)}, {"problem", done.problem}, {"took", took}});
}

}  // namespace mainstay::agent
