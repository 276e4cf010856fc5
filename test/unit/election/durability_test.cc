// Which durability people want: what was said last, by the configuration or by `mainstay durability`.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/election/core_internal.h"
#include "test/unit/election/core_testing.h"

namespace mainstay::election {
namespace {

using ::testing::HasSubstr;

TEST(Durability, LatestDurabilityChangeWins) {
  EXPECT_EQ(WantedDurability(MakeMember(kGuarded, std::nullopt)), kGuarded);
  EXPECT_EQ(WantedDurability(MakeMember(kGuarded, DurabilityRequest{kStrict, kGuarded})), kStrict);
  EXPECT_EQ(WantedDurability(MakeMember(kAsync, DurabilityRequest{kStrict, kGuarded})), kAsync)
      << "configured since";
}

TEST(Durability, AChangedConfigurationCountsAtOnceAndForGood) {
  State s = MakePrimary(kGuarded, DurabilityRequest{kAsync, kGuarded});
  s.next_renew = kNow;
  Result r = Step(s, DurabilityConfigured{kStrict}, kNow);
  EXPECT_EQ(WantedDurability(r.state), kStrict);
  ASSERT_NE(Written(r), nullptr);
  EXPECT_FALSE(Written(r)->durability_asked.has_value());
}

AdminAsked Ask(Durability d) {
  AdminAsked a;
  a.id = "request-1";
  a.kind = AdminKind::kSetDurability;
  a.durability = d;
  return a;
}

TEST(Durability, WhatIsAskedForGoesIntoTheRecordBeforeItCounts) {
  Result r = Step(MakePrimary(kGuarded, std::nullopt), Ask(kStrict), kNow);
  ASSERT_NE(Written(r), nullptr);
  EXPECT_EQ(Written(r)->durability_asked, (DurabilityRequest{kStrict, kGuarded}));
  EXPECT_EQ(Written(r)->durability, kGuarded) << "in force when the databases follow";
  EXPECT_EQ(WantedDurability(r.state), kGuarded) << "not known to be recorded yet";
  StoreDone done;
  done.id = r.state.store.id;
  done.op = StoreOp::kUpdate;
  done.outcome = StoreOutcome::kOk;
  done.version = "8";
  r = Step(std::move(r.state), done, kNow);
  EXPECT_EQ(WantedDurability(r.state), kStrict);
  EXPECT_EQ(r.state.memory.durability_asked, (DurabilityRequest{kStrict, kGuarded}))
      << "should the record be lost";
}

// Else the status would promise a failover to a member that does not know its data's term.
TEST(Durability, AStandbyThatStrictCommitsWaitForVotesOnlyOnceItKnowsThatItStreams) {
  State s = MakePrimary(kStrict, std::nullopt);
  Record record = *s.view;
  record.durability = kStrict;
  record.members.push_back({.name = "z", .data_nonce = "z1"});
  s.view = std::make_shared<const Record>(record);
  s.applied = {{"z"}, 1};
  s.standbys = {{.name = "z", .streaming = true}};
  EXPECT_NE(NextSyncStep(s, kNow).kind, SyncStep::kRecord);
  s.peers = {{.at = kNow}};
  PeerReport& report = s.peers[0].report;
  report.name = "z";
  report.can_vote = true;
  report.record_epoch = record.epoch;
  EXPECT_THAT(NextSyncStep(s, kNow).voters, ::testing::ElementsAre("z"));
}

TEST(Durability, AskingForTheConfiguredOneEndsTheRequest) {
  const Result r = Step(MakePrimary(kGuarded, DurabilityRequest{kAsync, kGuarded}), Ask(kGuarded), kNow);
  ASSERT_NE(Written(r), nullptr);
  EXPECT_FALSE(Written(r)->durability_asked.has_value());
}

// Unknown is neither success nor failure: what is in the record will come into force, under whoever leads.
TEST(Durability, ALateRequestIsAnsweredByWhetherItIsRecorded) {
  State s = MakePrimary(kGuarded, DurabilityRequest{kStrict, kGuarded});
  s.admin = PendingAdmin{Ask(kStrict), kNow, kNow};
  s.engine.id = 5;  // the database is still being told
  s.engine.op = EngineOp::kSetSync;
  Result r = Step(s, Tick{}, kNow);
  ASSERT_NE(Answered(r), nullptr);
  EXPECT_EQ(Answered(r)->status, AdminStatus::kAccepted);
  s = MakePrimary(kGuarded, std::nullopt);
  s.admin = PendingAdmin{Ask(kStrict), kNow, kNow};
  s.store.id = 5;  // the lock's store does not answer
  r = Step(s, Tick{}, kNow);
  ASSERT_NE(Answered(r), nullptr);
  EXPECT_EQ(Answered(r)->status, AdminStatus::kFailed);
  EXPECT_THAT(Answered(r)->message, HasSubstr("mainstay status"));
}

TEST(Durability, ItIsRememberedWithoutTheRecord) {
  election::PersistentState m;
  m.durability_asked = DurabilityRequest{kAsync, kStrict};
  std::string problem;
  EXPECT_EQ(DecodePersistentState(EncodePersistentState(m), &problem), m) << problem;
  EXPECT_THAT(EncodePersistentState(election::PersistentState{}), testing::Not(HasSubstr("asked")))
      << "as older members write it";
  EXPECT_FALSE(DecodePersistentState(R"({"durability_asked":1})", &problem).has_value());
}

}  // namespace
}  // namespace mainstay::election
