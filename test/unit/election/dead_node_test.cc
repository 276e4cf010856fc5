// When unanswered connections to the primary's node begin a takeover, and when they must not.
#include <gtest/gtest.h>

#include "test/unit/election/core_testing.h"

namespace mainstay::election {
namespace {

using std::chrono::milliseconds;

// Replica b. Its primary a was last heard at kNow; c is the other voter.
class DeadNodeTest : public ::testing::Test {
 protected:
  DeadNodeTest() : s_(MakeMember(kGuarded, std::nullopt)) {
    Record r = *s_.view;
    r.holder = "a_1_x";
    r.holder_name = "a";
    r.members = {{"a", "", "", "", "", 100, false},
                 {"b", "", "", "", "", 100, false},
                 {"c", "", "", "", "", 100, false}};
    r.voters = {"b", "c"};
    r.freeze = 2;
    s_.view = std::make_shared<const Record>(r);
    s_.phase = Phase::kReplica;
    s_.seen_at = s_.read_at = s_.db.stream_at = kNow;
    s_.memory.lineage = s_.following_epoch = s_.db.streaming_epoch = 4;
    s_.saved = s_.memory;
    s_.following = r.members[0];
    s_.db_known = true;
    s_.db.state = DbState::kRunning;
    s_.db.streaming_from = "a";
  }

  // Takes an event. The lock is always found unchanged.
  void Take(const Event& event) {
    Result r = Step(std::move(s_), event, now_);
    decided_ += Decided(r);
    s_ = std::move(r.state);
    if (s_.store.id == 0 || s_.store.op != StoreOp::kRead) return;
    r = Step(s_, StoreDone{s_.store.id, StoreOp::kRead, StoreOutcome::kOk, s_.version, *s_.view, ""}, now_);
    decided_ += Decided(r);
    s_ = std::move(r.state);
  }
  void Miss(int times) {
    for (int i = 0; i < times; ++i) {
      const MonoTime sent_at = now_;
      now_ += milliseconds(100);
      Take(NodeProbed{"a", false, sent_at});
    }
  }
  void Report(const Name& name, bool node_silent) {
    PeerReport report;
    report.name = report.self.name = name;
    report.record_epoch = 4;
    report.leads = name == "a";
    report.node_silent = node_silent;
    Take(report);
  }
  bool Suspects() const { return decided_.find("replica.suspect") != std::string::npos; }

  State s_;
  MonoTime now_ = kNow;
  std::string decided_;
};

TEST_F(DeadNodeTest, MissesAreCountedNotTimed) {
  Miss(kNodeProbes - 1);
  now_ += milliseconds(1500);  // this agent stood still
  Report("c", true);
  EXPECT_FALSE(Suspects());
  Miss(1);
  EXPECT_TRUE(Suspects()) << decided_;
}

TEST_F(DeadNodeTest, OneAnswerForgivesAllMisses) {
  Report("c", true);
  Miss(kNodeProbes - 1);
  Take(NodeProbed{"a", true, now_});
  Miss(kNodeProbes - 1);
  EXPECT_FALSE(Suspects());
}

TEST_F(DeadNodeTest, EveryVoterMustAgree) {
  Miss(kNodeProbes);
  EXPECT_FALSE(Suspects()) << "c has not reported";
  Report("c", false);
  EXPECT_FALSE(Suspects()) << "c reaches the node, or is too old to try";
  Report("c", true);
  EXPECT_TRUE(Suspects()) << decided_;
}

TEST_F(DeadNodeTest, AReportOnTheOldConnectionShowsThatOnlyNewOnesFail) {
  Report("c", true);
  Miss(2);
  EXPECT_TRUE(Describe(s_, now_).node_silent);
  Report("a", false);
  Miss(2 * kNodeProbes);
  EXPECT_FALSE(Suspects());
  EXPECT_FALSE(Describe(s_, now_).node_silent);
}

TEST_F(DeadNodeTest, NobodyIsProbedWhereATakeoverCouldLoseWritesOrIsNotWanted) {
  ASSERT_NE(NodeToProbe(s_), nullptr);
  const auto probes_with = [this](void (*change)(Record*)) {
    State s = s_;
    Record r = *s.view;
    change(&r);
    s.view = std::make_shared<const Record>(r);
    return NodeToProbe(s) != nullptr;
  };
  EXPECT_FALSE(probes_with([](Record* r) { r->durability = kAsync; }));
  EXPECT_FALSE(probes_with([](Record* r) { r->voters.clear(); }));
  EXPECT_FALSE(probes_with([](Record* r) { r->paused = true; }));
}

}  // namespace
}  // namespace mainstay::election
