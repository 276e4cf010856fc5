// Three drivers whose storage is slow or paused: slow is not dead. Times are simulated.
#include <gtest/gtest.h>

#include "lib/problem/cluster.h"
#include "test/unit/driver/sim_cluster.h"

namespace mainstay::agent {
namespace {

using election::Name;
using std::chrono::milliseconds;
using std::chrono::seconds;

// The parameter: profile `fast`.
class SlowStorage : public ::testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    c_.StartAll();
    ASSERT_TRUE(c_.WaitConverged(3, seconds(60))) << c_.Dump();
    c_.Load(seconds(2));
    first_ = c_.Primary();
    epoch_ = c_.driver(first_).state().view->epoch;
    for (const Name& name : c_.names())
      if (name != first_) standbys_.push_back(name);
  }
  // A primary's probe commits, so it fails without storage. A standby's only reads.
  void Pause(const Name& name, bool paused) {
    c_.node(name).storage_worker->Hang(paused);
    if (name == first_) c_.world().Hang(name, paused);
  }
  void ExpectSameTerm() {
    EXPECT_TRUE(c_.world().Running(first_)) << c_.Dump();
    EXPECT_TRUE(c_.driver(first_).state().lead) << c_.Dump();
    EXPECT_EQ(c_.driver(first_).state().view->epoch, epoch_) << c_.Dump();
    EXPECT_EQ(c_.node(first_).fence->kills(), 0);
  }
  bool Warns(const Name& name, const problem::Kind& kind) {
    return problem::Has(c_.driver(name).board().Get()->problems, kind);
  }

  SimCluster c_{{.fast = GetParam()}};
  Name first_;
  std::vector<Name> standbys_;
  election::Epoch epoch_ = 0;
};
INSTANTIATE_TEST_SUITE_P(Profiles, SlowStorage, ::testing::Bool());

TEST_P(SlowStorage, APauseOfAllVolumesIsWaitedOutAndReported) {
  for (const Name& name : c_.names()) Pause(name, true);
  c_.loop().RunFor(seconds(25));
  ExpectSameTerm();
  EXPECT_STREQ(c_.driver(first_).state().last_reason, "primary.slow-storage");
  for (const Name& name : c_.names()) EXPECT_TRUE(Warns(name, problem::kSlowStorage)) << name;
  for (const Name& name : standbys_) Pause(name, false);
  c_.loop().RunFor(seconds(2));  // volumes do not return at the same moment
  Pause(first_, false);
  c_.loop().RunFor(seconds(35));
  ExpectSameTerm();
  for (const Name& name : c_.names()) EXPECT_FALSE(Warns(name, problem::kSlowStorage)) << name;
}

TEST_P(SlowStorage, AStalledPrimaryIsReplacedAsFastAsAHungOne) {
  SimCluster other({.fast = GetParam()});
  other.StartAll();
  ASSERT_TRUE(other.WaitConverged(3, seconds(60)));
  other.Load(seconds(2));
  const Name hung = other.Primary();
  other.world().Hang(hung, true);
  const auto usual = other.WaitPrimary(seconds(30), hung);
  Pause(first_, true);
  const auto took = c_.WaitPrimary(seconds(30), first_);
  ASSERT_TRUE(took.has_value() && usual.has_value()) << c_.Dump();
  EXPECT_LE(*took, *usual + milliseconds(20));
}

TEST_P(SlowStorage, ASlowVolumeDoesNotExcuseAStuckServerForEver) {
  for (const Name& name : c_.names()) c_.node(name).storage_worker->set_latency(milliseconds(700));
  c_.world().Hang(first_, true);
  c_.loop().RunFor(seconds(10));
  ExpectSameTerm();
  EXPECT_TRUE(c_.WaitPrimary(seconds(10), first_).has_value()) << c_.Dump();
}

TEST_P(SlowStorage, APromotionOnASlowVolumeIsNotGivenUp) {
  for (const Name& name : c_.names()) c_.node(name).storage_worker->set_latency(milliseconds(400));
  c_.loop().RunFor(seconds(15));
  c_.KillNode(first_);
  Name next;
  ASSERT_TRUE(c_.loop().RunUntilTrue(seconds(30), [&] {
    for (const Name& name : standbys_) {
      const election::EngineRequest& op = c_.driver(name).state().engine;
      if (op.id != 0 && op.op == election::EngineOp::kPromote) next = name;
    }
    return !next.empty();
  }));
  // The probe that follows the freeze is still ahead of the promotion.
  const int ran = c_.node(next).engine_worker->ran();
  ASSERT_TRUE(c_.loop().RunUntilTrue(seconds(1), [&] { return c_.node(next).engine_worker->ran() > ran; }));
  c_.node(next).engine_worker->Hang(true);
  c_.loop().RunFor(seconds(30));
  ASSERT_EQ(c_.driver(next).state().phase, election::Phase::kOpening) << c_.Dump();
  c_.node(next).engine_worker->Hang(false);
  c_.loop().RunFor(seconds(1));
  EXPECT_EQ(c_.Primary(), next) << c_.Dump();
  EXPECT_EQ(c_.node(next).fence->kills(), 0);
}

TEST_P(SlowStorage, APrimaryThatAnswersOutlastsItsAgentsDiskWork) {
  c_.node(first_).engine_worker->Hang(true);
  c_.Load(seconds(20));
  ExpectSameTerm();
  EXPECT_FALSE(Warns(first_, problem::kOperationHangs));
  c_.loop().RunFor(seconds(45));
  ExpectSameTerm();
  EXPECT_TRUE(Warns(first_, problem::kOperationHangs));
}

TEST_P(SlowStorage, AChangeOfTheSyncSetMayOutlastTheLease) {
  c_.KillNode(standbys_[0]);
  const election::State& state = c_.driver(first_).state();
  ASSERT_TRUE(c_.loop().RunUntilTrue(
      seconds(30), [&] { return state.engine.id != 0 && state.engine.op == election::EngineOp::kSetSync; }));
  const uint64_t id = state.engine.id;
  c_.node(first_).engine_worker->Hang(true);
  c_.loop().RunFor(seconds(20));
  EXPECT_EQ(state.engine.id, id) << "it was given up";
  c_.node(first_).engine_worker->Hang(false);
  c_.loop().RunFor(seconds(5));
  ExpectSameTerm();
  EXPECT_EQ(state.view->voters, std::vector<Name>{standbys_[1]});
}

}  // namespace
}  // namespace mainstay::agent
