// The cluster plan and the facts as text: they come back as they were, and damage is told.
#include "lib/rabbitmq/cluster/plan/cluster_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/rabbitmq/cluster/plan/facts.h"

namespace mainstay::rabbitmq::cluster {
namespace {

ClusterPlan Full() {
  ClusterPlan m;
  m.epoch = 12;
  m.cluster_id = "rabbitmq-cluster-id-x";
  m.bootstrap = Bootstrap{"n1", "d1", "nonce", true};
  m.members = {{"n1", "rabbit@h1", "d1", "run1", MemberState::kMember},
               {"n2", "rabbit@h2", "d2", "", MemberState::kJoining}};
  m.forgotten = {{"n9", "d9"}};
  m.repair = Repair{"n2", "d2", RepairStep::kSync};
  m.token = Token{"n1", "d1", "run1", "w", TokenPhase::kReturned};
  m.removal = Removal{"n3", "d3", RemovalStep::kShrink};
  m.force_boot = NamedDisk{"n1", "d1"};
  m.rebalance_due = true;
  return m;
}

TEST(ClusterPlanText, ComesBackAsItWas) {
  for (const ClusterPlan& m : {Full(), ClusterPlan{}}) {
    const auto back = DecodeClusterPlan(EncodeClusterPlan(m));
    ASSERT_TRUE(back.ok()) << back.status();
    EXPECT_EQ(*back, m);
  }
}

// Format 1 opens in every later version: mend the code, not these texts.
TEST(ClusterPlanText, TheReleasedTextsAreRead) {
  const auto of_4de502a = DecodeClusterPlan(
      R"({"v":1,"epoch":12,"cluster_id":"rabbitmq-cluster-id-x","rebalance_due":true,)"
      R"("members":[{"name":"n1","node":"rabbit@h1","disk":"d1","start":"run1","state":"member"},)"
      R"({"name":"n2","node":"rabbit@h2","disk":"d2","start":"","state":"joining"}],)"
      R"("forgotten":[{"name":"n9","disk":"d9"}],"founding":{"name":"n1","disk":"d1","nonce":"nonce",)"
      R"("confirmed":true},"repair":{"name":"n2","disk":"d2","step":"sync"},"token":{"name":"n1",)"
      R"("disk":"d1","start":"run1","wish":"w","phase":"returned"},"removal":{"name":"n3","disk":"d3",)"
      R"("step":"shrink"},"force_boot":{"name":"n1","disk":"d1"},"check":"aa112b879760ee93"})");
  ASSERT_TRUE(of_4de502a.ok()) << of_4de502a.status();
  EXPECT_EQ(*of_4de502a, Full());

  const std::string text =
      R"({"v":1,"epoch":12,"cluster_id":"rabbitmq-cluster-id-x","rebalance_due":true,)"
      R"("members":[{"name":"n1","node":"rabbit@h1","disk":"d1","start":"run1","state":"member"},)"
      R"({"name":"n2","node":"rabbit@h2","disk":"d2","start":"","state":"joining"}],)"
      R"("forgotten":[{"name":"n9","disk":"d9"}],"founding":{"name":"n1","disk":"d1","nonce":"nonce",)"
      R"("confirmed":true},"repair":{"name":"n2","disk":"d2","step":"sync"},"token":{"name":"n1",)"
      R"("disk":"d1","start":"run1","wish":"w","phase":"returned"},"removal":{"name":"n3","disk":"d3",)"
      R"("step":"shrink","id":"r1","accept_loss":true},"force_boot":{"name":"n1","disk":"d1"},)"
      R"("check":"26f65fcccc549e17"})";
  ClusterPlan plan = Full();
  plan.removal = Removal{"n3", "d3", RemovalStep::kShrink, "r1", true};
  const auto of_09a8e5b7 = DecodeClusterPlan(text);
  ASSERT_TRUE(of_09a8e5b7.ok()) << of_09a8e5b7.status();
  EXPECT_EQ(*of_09a8e5b7, plan);
  EXPECT_EQ(EncodeClusterPlan(plan), text);
}

TEST(ClusterPlanText, TheReleasedStepsKeepTheirNames) {
  const auto names = [](auto... steps) { return std::vector<std::string>{ToString(steps)...}; };
  EXPECT_THAT(names(RepairStep::kForget, RepairStep::kJoin, RepairStep::kGrow, RepairStep::kSync,
                    RepairStep::kRebalance),
              testing::ElementsAre("forget", "join", "grow", "sync", "rebalance"));
  EXPECT_THAT(names(TokenPhase::kGranted, TokenPhase::kReturned, TokenPhase::kRebalance),
              testing::ElementsAre("granted", "returned", "rebalance"));
  EXPECT_THAT(names(RemovalStep::kDrain, RemovalStep::kShrink, RemovalStep::kStop, RemovalStep::kForget),
              testing::ElementsAre("drain", "shrink", "stop", "forget"));
}

TEST(ClusterPlanText, AnEditByHandIsSeen) {
  std::string text = EncodeClusterPlan(Full());
  text.replace(text.find("\"epoch\":12"), 10, "\"epoch\":13");
  const auto back = DecodeClusterPlan(text);
  ASSERT_FALSE(back.ok());
  EXPECT_EQ(back.status().code(), absl::StatusCode::kDataLoss);
  EXPECT_NE(back.status().message().find("edited by hand"), std::string::npos) << back.status();
}

TEST(ClusterPlanText, EmptyOrCutTextIsDamage) {
  const std::string text = EncodeClusterPlan(Full());
  for (size_t n : {size_t{0}, size_t{1}, text.size() / 2, text.size() - 1})
    EXPECT_FALSE(DecodeClusterPlan(text.substr(0, n)).ok()) << n;
}

TEST(FactsText, ComeBackAsTheyWere) {
  MemberFacts f;
  f.name = "n1";
  f.node = "rabbit@h1";
  f.disk = "d";
  f.begun = DataOrigin::kJoin;
  f.marker = "C";
  f.at_shutdown = {"rabbit@h1"};
  f.broker = Broker::kPaused;
  f.start = "run";
  f.nodes = {"rabbit@h1", "rabbit@h2"};
  f.running = {"rabbit@h1"};
  f.partitions = {"rabbit@h2"};
  f.draining = f.alarm = f.critical_known = true;
  f.request_id = "w";
  f.restart_kind = RestartKind::kDrain;
  f.critical = {"q"};
  f.seen_bootstrap = "nonce";
  const auto back = DecodeFacts(EncodeFacts(f));
  ASSERT_TRUE(back.ok()) << back.status();
  EXPECT_EQ(*back, f);
}

// While members are updated one after the other.
TEST(FactsText, AnOlderAgentsRequestIsARestart) {
  MemberFacts f;
  f.request_id = "w";
  std::string text = EncodeFacts(f);
  const std::string kind = R"("wish_kind":"restart",)";
  ASSERT_NE(text.find(kind), std::string::npos) << text;
  text.erase(text.find(kind), kind.size());
  const auto back = DecodeFacts(text);
  ASSERT_TRUE(back.ok()) << back.status();
  EXPECT_TRUE(back->wants(RestartKind::kRestart));
}

TEST(FactsText, AnUnknownWordIsAnErrorNotAGuess) {
  std::string text = EncodeFacts(MemberFacts{});
  text.replace(text.find("unknown"), 7, "flying");
  EXPECT_EQ(DecodeFacts(text).status().code(), absl::StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace mainstay::rabbitmq::cluster
