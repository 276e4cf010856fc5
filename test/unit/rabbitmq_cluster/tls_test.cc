// TLS between brokers: who gets it, and the switch.
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "lib/rabbitmq/cluster/plan/member.h"
#include "test/unit/rabbitmq_cluster/a_cluster.h"

namespace mainstay::rabbitmq::cluster {
namespace {

struct TlsCluster : ACluster {
  explicit TlsCluster(bool tls = false) {
    for (MemberFacts& f : view.members) f.tls_obstacle = "", f.tls = tls;
  }
  std::string Ask(bool tls) {
    view.request = Request{.kind = tls ? Request::Kind::kEnableTls : Request::Kind::kDisableTls};
    return Take();
  }
  std::string Propose() {
    Blank();
    Take();
    for (MemberFacts& f : view.members) f.seen_bootstrap = view.nonce;
    return Take();
  }
  MemberAction ActionOf(const std::string& name) {
    return Decide({.facts = (*this)[name], .cluster_plan_known = true, .cluster_plan = cluster_plan});
  }
};

TEST(BrokerTls, ANewClusterHasItIfEveryMemberCan) {
  TlsCluster c;
  EXPECT_EQ(c.Propose(), "found.confirm");
  EXPECT_TRUE(c.ActionOf("n1").tls);
  c["n3"].tls_obstacle.reset();  // an older agent
  EXPECT_EQ(c.Propose(), "found.confirm");
  EXPECT_FALSE(c.ActionOf("n1").tls);
  c.settings.tls_required = true;
  EXPECT_EQ(c.Propose(), "found.tls");
}

TEST(BrokerTls, AnUpgradeChangesNothing) {
  TlsCluster c;
  EXPECT_EQ(c.Take(), "watch");
  EXPECT_EQ(EncodeClusterPlan(c.mem()).find("tls"), std::string::npos);
  c.Down("n2");
  EXPECT_FALSE(c.ActionOf("n2").tls);
}

TEST(BrokerTls, NoneStartsBeforeAllHaveStopped) {
  TlsCluster c;
  EXPECT_EQ(c.Ask(true), "tls.begin");
  EXPECT_EQ(*DecodeClusterPlan(EncodeClusterPlan(c.mem())), c.mem());
  for (const char* name : {"n1", "n2", "n3"}) {
    EXPECT_EQ(c.Take(), "tls.wait");
    EXPECT_STREQ(c.ActionOf(name).row, "tls.stop");
    c.Down(name);
    EXPECT_STREQ(c.ActionOf(name).row, "tls.stopped");
  }
  EXPECT_EQ(c.Take(), "tls.start");
  EXPECT_TRUE(c.ActionOf("n2").tls);
  c["n2"].broker = Broker::kStarting;  // while it could not read the plan
  EXPECT_STREQ(c.ActionOf("n2").row, "tls.differs");
}

TEST(BrokerTls, ASwitchThatWaitsCanBeCancelled) {
  TlsCluster c;
  c.Ask(true);
  c.Down("n1");
  c["n3"].heard = false;
  EXPECT_EQ(c.Ask(false), "tls.cancel");
  EXPECT_STREQ(c.ActionOf("n1").row, "start.data");
  EXPECT_FALSE(c.ActionOf("n1").tls);
  EXPECT_STREQ(c.ActionOf("n2").row, "run");
}

TEST(BrokerTls, OnlyTheWayBackIsOpenToAnUnhealthyCluster) {
  TlsCluster plain, tls(true);
  plain.Down("n3");
  EXPECT_EQ(plain.Ask(true), "refuse");
  tls.mem().tls = true;
  tls.Down("n3");
  tls["n3"].tls_obstacle.reset();
  EXPECT_EQ(tls.Ask(false), "refuse");
  tls["n3"].tls_obstacle = "expired";
  EXPECT_EQ(tls.Ask(false), "tls.begin");
}

TEST(BrokerTls, ALostOrOutdatedPlanFollowsTheBrokers) {
  TlsCluster c(true);
  c.cluster_plan.reset();
  c.Down("n3");
  EXPECT_TRUE(c.ActionOf("n3").tls);
  EXPECT_EQ(c.Take(), "adopt");
  EXPECT_EQ(c.Take(), "tls.learn");
  c.mem().tls = false;
  EXPECT_STREQ(c.ActionOf("n2").row, "run");
  EXPECT_EQ(c.Take(), "tls.learn");
  EXPECT_EQ(c.mem().tls, true);
}

}  // namespace
}  // namespace mainstay::rabbitmq::cluster
