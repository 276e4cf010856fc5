// A replica from which nothing keeps the primary's writes but itself.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "test/unit/election/core_testing.h"

namespace mainstay::election {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;
using ::testing::Not;

// Member b follows a, whose database is open.
State Follower() {
  State s = MakeMember(kGuarded, std::nullopt);
  Record r = *s.view;
  r.members = {{"a", "", "", "", "", 100, false}, {"b", "", "", "", "", 100, false}};
  r.holder = "a_1_x";
  r.holder_name = "a";
  s.view = std::make_shared<const Record>(r);
  s.phase = Phase::kReplica;
  s.memory.cluster_id = s.db.system_id = "7";
  s.saved = s.memory;
  s.db_known = true;
  s.db.state = DbState::kRunning;
  s.following = r.members[0];
  s.following_epoch = r.epoch;
  s.engine_done_at = kNow;
  return s;
}

// The lock is renewed, the primary tells of itself, the own database is seen.
Result Second(State s, MonoTime now, bool streams, bool leads = true) {
  s.seen_at = s.read_at = now;
  Peer a;
  a.report.name = "a";
  a.report.leads = a.report.db_running = leads;
  a.at = now;
  s.peers = {a};
  DbReport report = s.db;
  report.at = now;
  report.streaming_from = streams ? "a" : "";
  if (streams) report.stream_at = now;
  return Step(std::move(s), report, now);
}

TEST(Follow, AgainWhenNothingComesFromALivingPrimary) {
  Result r = Second(Follower(), kNow + seconds(29), false);
  EXPECT_EQ(Decided(r), "");
  r = Second(std::move(r.state), kNow + seconds(31), false);
  EXPECT_THAT(Decided(r), HasSubstr("replica.follow-again: a at "));
  // Each time later, so that what takes long is not restarted for ever.
  EngineDone done;
  done.id = r.state.engine.id;
  done.op = EngineOp::kFollow;
  done.ok = true;
  r = Step(std::move(r.state), done, kNow + seconds(32));
  r = Second(std::move(r.state), kNow + seconds(70), false);
  EXPECT_THAT(Decided(r), Not(HasSubstr("follow")));
  r = Second(std::move(r.state), kNow + seconds(93), false);
  EXPECT_THAT(Decided(r), HasSubstr("replica.follow-again"));
}

TEST(Follow, NotWhileItStreamsOrThePrimaryIsClosed) {
  EXPECT_EQ(Decided(Second(Follower(), kNow + seconds(300), true)), "");
  EXPECT_EQ(Decided(Second(Follower(), kNow + seconds(300), false, false)), "");
  State frozen = Follower();
  frozen.frozen = true;
  EXPECT_THAT(Decided(Second(std::move(frozen), kNow + seconds(300), false)), Not(HasSubstr("follow")));
}

TEST(Follow, AFailedReadIsRepeatedThoughTheWatchRecoversFirst) {
  State s = Follower();
  s.store_failures = 35;
  s.must_read = true;
  s.next_read = kNow + seconds(1);
  const Record record = *s.view;
  Result r = Step(std::move(s), RecordSeen{"8", record}, kNow);
  EXPECT_EQ(r.state.store.id, 0U) << "the backoff holds";
  r = Second(std::move(r.state), kNow + seconds(1), true);
  StoreDone done;
  done.id = r.state.store.id;
  done.outcome = StoreOutcome::kOk;
  done.version = "8";
  done.record = record;
  r = Step(std::move(r.state), done, kNow + seconds(1));
  EXPECT_EQ(r.state.store_failures, 0);
  EXPECT_EQ(r.state.store.id, 0U);
}

TEST(Holder, AChangeOfTheRecordThatFailsAtOnceWaitsForTheBackoff) {
  AdminAsked pause;
  pause.id = "1";
  Result r = Step(MakePrimary(Durability::kAsync, std::nullopt), pause, kNow);
  ASSERT_NE(r.state.store.id, 0U);
  const StoreDone refused{r.state.store.id, StoreOp::kUpdate, StoreOutcome::kUnknown, "", std::nullopt, ""};
  r = Step(std::move(r.state), refused, kNow);
  EXPECT_EQ(r.state.store.id, 0U);
  const MonoTime retry = kNow + r.state.set->retry;
  EXPECT_NE(Step(std::move(r.state), Tick{}, retry).state.store.id, 0U);
}

// `mainstay forget c`, done by the primary.
TEST(Follow, AReplicaAlsoDropsAForgottenPeer) {
  State s = Follower();
  Record before = *s.view;
  before.members.push_back({"c", "", "", "", "", 100, false});
  Record after = *s.view;
  after.change++;
  s.view = std::make_shared<const Record>(before);
  Peer a, c;
  a.report.name = "a";
  c.report.name = "c";
  s.peers = {a, c};
  Result r = Step(std::move(s), RecordSeen{"8", after}, kNow);
  ASSERT_EQ(r.state.version, "8");
  ASSERT_EQ(r.state.peers.size(), 1u);
  EXPECT_EQ(r.state.peers[0].report.name, "a");
  r = Step(std::move(r.state), c.report, kNow + seconds(1));
  EXPECT_EQ(r.state.peers.size(), 2u) << "it is there again";
}

}  // namespace
}  // namespace mainstay::election
