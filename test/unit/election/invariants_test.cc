// Each local invariant fires on a state that breaks it, and none on what a damaged input leads to.
#include "lib/election/invariants.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>
#include <set>

#include "test/unit/election/core_testing.h"

namespace mainstay::election {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;

std::string Violated(const State& s, const std::vector<Action>& actions = {}) {
  const char* violated = ViolatedInvariant(s, actions, kNow);
  return violated == nullptr ? "" : violated;
}

TEST(Invariants, EachCanFire) {
  const std::pair<const char*, void (*)(State&)> cases[] = {
      {"do not fit", [](State& s) { s.opening.emplace(); }},
      {"do not fit", [](State& s) { s.handover.emplace(); }},
      {"do not fit", [](State& s) { s.probation.emplace(); }},
      {"do not fit", [](State& s) { s.phase = Phase::kStepdown; }},
      {"phase without the lock", [](State& s) { s.phase = Phase::kReplica; }},
      {"lasts longer", [](State& s) { s.permit_until = kNow + seconds(8); }},
      {"lasts longer", [](State& s) { s.fence_asked = kNow + seconds(8); }},
      {"without a permission", [](State& s) { s.permit_until = kNow; }},
      {"without a permission", [](State& s) { s.lead = false; }},
      {"not its own", [](State& s) { s.lock = LockView::kDamaged; }},
      {"not its own", [](State& s) { s.view = std::make_shared<const Record>(); }},
      {"not its own", [](State& s) { s.view.reset(); }},
      {"without having opened", [](State& s) { s.open_epoch = 0; }},
      {"may have landed",
       [](State& s) {
         s.store = {1, StoreOp::kUpdate, Purpose::kRelease, kNow, s.view};
       }},
      {"would create",
       [](State& s) {
         s = MakeMember(kGuarded, std::nullopt);
         s.store = {1, StoreOp::kCreate, Purpose::kRelease, kNow, s.view};
       }},
  };
  for (const auto& [expected, damage] : cases) {
    State s = MakePrimary(kGuarded, std::nullopt);
    ASSERT_EQ(Violated(s), "");
    damage(s);
    EXPECT_THAT(Violated(s), HasSubstr(expected));
  }
}

TEST(Invariants, AnOpeningNeedsTheLockAndTheFence) {
  for (const EngineOp op : {EngineOp::kPromote, EngineOp::kReopen}) {
    EngineRequest request;
    request.op = op;
    State s = MakePrimary(kGuarded, std::nullopt);
    EXPECT_EQ(Violated(s, {request}), "");
    s.fence_until = kNow;
    EXPECT_THAT(Violated(s, {request}), HasSubstr("opens its database"));
    s = MakeMember(kGuarded, std::nullopt);
    s.fence_until = kNow + seconds(5);
    EXPECT_THAT(Violated(s, {request}), HasSubstr("opens its database"));
  }
}

// Every event that a broken lock, peer, database or configuration could send next. Answers fit their requests.
std::vector<Event> OddEvents(const State& s) {
  std::vector<Event> events = {Tick{},
                               ShutdownAsked{s.shutdown},
                               TagsChanged{0, !s.set->self.no_failover},
                               DurabilityConfigured{kAsync},
                               FenceArmed{s.fence_asked, 0},
                               FreezeAsked{1, "c", s.memory.max_epoch + 1, Cause::kLost},
                               PromiseAnswered{s.promises.ask, "c", 4, true},
                               RecordSeen{"", std::nullopt, ""}};
  const Record own = *MakeMember(kAsync, std::nullopt).view;
  Record edited = own, foreign = own;
  edited.epoch = s.memory.max_epoch + 1;
  edited.voters = {"b", "nobody"};
  edited.release.released = true;
  foreign.holder = foreign.holder_name = "c";
  foreign.epoch = s.memory.max_epoch;
  const std::string version = std::to_string(s.next_id);
  for (const Record& r : {own, edited, foreign, Record{}}) {
    events.emplace_back(StoreDone{s.store.id, s.store.op, StoreOutcome::kOk, version, r, ""});
    events.emplace_back(RecordSeen{version, r, ""});
  }
  for (const auto outcome :
       {StoreOutcome::kConflict, StoreOutcome::kNotFound, StoreOutcome::kUnknown, StoreOutcome::kUnreadable})
    events.emplace_back(StoreDone{s.store.id, s.store.op, outcome, version, std::nullopt, ""});
  for (const bool yes : {false, true}) {
    EngineDone done;
    done.id = s.engine.id;
    done.ok = done.complete = yes;
    done.offset = 1000;
    events.insert(events.end(), 3, done);
    for (const DbState state : {DbState::kRunning, DbState::kDead}) {
      DbReport report = s.db;
      report.at = MonoTime::Never();
      report.state = state;
      report.writable = yes;
      events.emplace_back(report);
    }
  }
  for (const AdminKind kind :
       {AdminKind::kFailover, AdminKind::kRestore, s.memory.fenced ? AdminKind::kUnfence : AdminKind::kFence})
    events.emplace_back(AdminAsked{version, kind, "", true, kAsync});
  return events;
}

// The simulation has no election without a database, and its inputs are those of a plausible world.
TEST(Invariants, HoldUnderArbitraryInput) {
  std::minstd_rand random(1);
  std::set<Phase> reached;
  for (int run = 0; run < 150; ++run) {
    State s = MakePrimary(run % 2 == 0 ? kAsync : kGuarded, std::nullopt);
    auto set = std::make_shared<Settings>(*s.set);
    set->database = run % 3 != 0;
    set->volatile_data = run % 3 == 1;
    s.set = set;
    s.memory.promised = run % 5;  // above max_epoch, as in an edited file
    MonoTime now = kNow;
    for (int step = 0; step < 100; ++step) {
      now += std::chrono::milliseconds(random() % 20 == 0 ? 6000 : 10);
      const std::vector<Event> events = OddEvents(s);
      const Output out = StepInPlace(&s, events[random() % events.size()], now);
      ASSERT_STREQ(ViolatedInvariant(s, out.actions, now), nullptr) << "run " << run << ", step " << step;
      reached.insert(s.phase);
    }
  }
  EXPECT_EQ(reached.size(), kPhases - 1U) << "all but joining";
}

}  // namespace
}  // namespace mainstay::election
