// A member taken out of the cluster, for good or to begin anew.
#include <gtest/gtest.h>

#include "test/unit/rabbitmq_cluster/a_cluster.h"

namespace mainstay::rabbitmq::cluster {
namespace {

using Kind = Step::Kind;

TEST(Removal, DrainShrinkStopForget) {
  ACluster c(4);
  c.view.request = Request{Request::Kind::kRemove, "n2"};
  EXPECT_EQ(c.Take(), "removal.begin");
  EXPECT_EQ(c.Take(), "removal.drain");
  c["n2"].draining = true;
  EXPECT_EQ(c.Take(), "removal.drained");
  EXPECT_EQ(c.Take(), "removal.grow");  // first one more on n4
  EXPECT_EQ(c.Take(), "removal.sync");
  c.queue().behind.clear();
  EXPECT_EQ(c.Take(), "removal.shrink");
  EXPECT_EQ(c.Take(), "removal.shrunk");
  EXPECT_EQ(c.Take(), "removal.stop");
  c.Down("n2");
  EXPECT_EQ(c.Take(), "removal.stopped");
  EXPECT_EQ(c.Take(), "removal.forget");
  EXPECT_EQ(c.mem().Find("n2"), nullptr);
  EXPECT_TRUE(c.mem().Forgotten("n2", "disk2"));
}

TEST(Removal, RefusedWhenAQueueWouldLoseItsQuorum) {
  ACluster c(4);
  c.queue().online = {"rabbit@h1", "rabbit@h2"};
  c.view.request = Request{Request::Kind::kRemove, "n2"};
  EXPECT_EQ(c.Next().kind, Kind::kRefuse);
  EXPECT_NE(c.Next().sentence.find("orders"), std::string::npos) << c.Next().sentence;
}

// What only it has would be gone: messages that were confirmed.
TEST(Removal, RefusedForQueuesThatOnlyItHas) {
  ACluster c(4);
  c.AddClassic("n2", "bills");
  c.view.request = Request{Request::Kind::kRemove, "n2"};
  EXPECT_EQ(c.Next().kind, Kind::kRefuse);
  EXPECT_EQ(c.Next().sentence,
            "cannot remove the member: only n2 has queue 'bills' in vhost '/', which would be lost with all "
            "messages. "
            "Empty and delete them first, or accept the loss: `mainstay forget n2 --accept-loss`");
  c.view.request->accept_loss = true;
  EXPECT_EQ(c.Take(), "removal.begin");
  c["n2"].draining = true;
  for (const char* row : {"removal.drained", "removal.grow"}) EXPECT_EQ(c.Take(), row);
  c.queue().behind.clear();
  for (const char* row : {"removal.shrink", "removal.shrunk"}) EXPECT_EQ(c.Take(), row);
}

TEST(Removal, RefusedWhileItIsNotKnownWhatOnlyItHas) {
  ACluster c(4);
  c.view.only_copies[1].problem = "the answer is too long";
  c.view.request = Request{Request::Kind::kRemove, "n2"};
  EXPECT_EQ(c.Next().kind, Kind::kRefuse);
  EXPECT_NE(c.Next().sentence.find("the answer is too long"), std::string::npos) << c.Next().sentence;
}

TEST(Removal, AQueueThatAppearsWhileItDrainsEndsIt) {
  ACluster c;
  c.view.request = Request{Request::Kind::kRemove, "n2"};
  EXPECT_EQ(c.Take(), "removal.begin");
  c["n2"].draining = true;
  EXPECT_EQ(c.Take(), "removal.drained");
  EXPECT_EQ(c.Take(), "removal.shrink");
  c.AddClassic("n2", "bills");
  EXPECT_EQ(c.Take(), "removal.loss");
  EXPECT_FALSE(c.mem().removal.has_value());
}

TEST(Removal, AStreamWithOneReplicaMovesFirst) {
  ACluster c;
  QueueFacts& stream = c.AddStream(1, 1);
  c.view.request = Request{Request::Kind::kRemove, "n1"};
  c.view.self = "n3";
  EXPECT_EQ(c.Take(), "removal.begin");
  EXPECT_EQ(c.mem().removal->step, RemovalStep::kShrink) << "drained, it could not be copied";
  EXPECT_EQ(c.Take(), "removal.shrink");  // orders
  EXPECT_EQ(c.Take(), "removal.grow");
  EXPECT_EQ(c.Take(), "removal.sync");
  stream.behind.clear();
  EXPECT_EQ(c.Take(), "removal.shrink");
  EXPECT_EQ(stream.members, std::vector<std::string>{"rabbit@h2"});
  EXPECT_EQ(c.Take(), "removal.moved");
}

// Drained first, the last but one would take the quorum of all queues with it.
TEST(Removal, OfTwoMembersTheReplicasGoFirst) {
  ACluster c(2);
  c.view.request = Request{Request::Kind::kRemove, "n2"};
  EXPECT_EQ(c.Take(), "removal.begin");
  EXPECT_EQ(c.Take(), "removal.shrink");
  EXPECT_EQ(c.Take(), "removal.moved");
  EXPECT_EQ(c.Take(), "removal.drain");
  c["n2"].draining = true;
  EXPECT_EQ(c.Take(), "removal.drained");
  EXPECT_EQ(c.Next().kind, Kind::kLeaveStreams);
  EXPECT_EQ(c.Take(), "removal.shrunk");
  EXPECT_EQ(c.Take(), "removal.stop");
  c["n2"].broker = Broker::kPaused;  // its process stays, or n1 would pause
  EXPECT_EQ(c.Take(), "removal.stopped");
  EXPECT_EQ(c.Take(), "removal.forget");
}

TEST(Removal, EndsWhenCancelled) {
  for (const int steps : {0, 1, 2, 3, 4}) {
    ACluster c;
    c["n3"].request_id = "w";
    c["n3"].restart_kind = RestartKind::kReinitialize;
    EXPECT_EQ(c.Take(), "anew.begin");
    c["n3"].draining = true;
    for (int i = 0; i < steps; ++i) {
      if (c.Take() == "removal.shrunk") c.Down("n3");
    }
    c["n3"].request_id = "";
    c["n3"].declined = "w";
    EXPECT_EQ(c.Take(), "removal.back") << steps;
    EXPECT_FALSE(c.mem().removal.has_value());
    EXPECT_NE(c.mem().Find("n3"), nullptr);
  }
}

TEST(Removal, RefusedWhileTheClusterIsUnhealthy) {
  ACluster c(4);
  c.Down("n3");
  c.view.request = Request{Request::Kind::kRemove, "n2"};
  EXPECT_EQ(c.Next().kind, Kind::kRefuse);
}

TEST(Removal, OneThatIsLostForEverIsForgottenAtOnce) {
  ACluster c;
  c.Down("n2");
  c["n2"].heard = false;
  c.view.request = Request{Request::Kind::kRemove, "n2"};
  EXPECT_EQ(c.Take(), "removal.begin");
  EXPECT_EQ(c.Take(), "removal.forget");
  EXPECT_EQ(c.mem().members.size(), 2u);
}

TEST(Removal, OneThatRunsIsNotLost) {
  ACluster c;
  c["n2"].heard = false;
  c.view.request = Request{Request::Kind::kRemove, "n2"};
  EXPECT_EQ(c.Next().kind, Kind::kRefuse);
  EXPECT_NE(c.Next().sentence.find("sees its broker running"), std::string::npos) << c.Next().sentence;
}

TEST(Removal, WhatWasOnlyOnALostMemberIsNamed) {
  ACluster c;
  c.AddStream(2, 1).members = {"rabbit@h2"};
  c.AddClassic("n2", "bills");
  c.Down("n2");
  c["n2"].heard = false;
  c.view.request = Request{Request::Kind::kRemove, "n2"};
  EXPECT_EQ(c.Next().kind, Kind::kRefuse);
  EXPECT_NE(c.Next().sentence.find("stream 'events' in vhost '/', queue 'bills' in vhost '/'"),
            std::string::npos)
      << c.Next().sentence;
  c.view.request->accept_loss = true;
  EXPECT_EQ(c.Take(), "removal.begin");
  EXPECT_EQ(c.Take(), "removal.forget");
}

TEST(Reinit, OutOfTheClusterAndInAgainWithABlankDisk) {
  ACluster c;
  c["n3"].request_id = "w";
  c["n3"].restart_kind = RestartKind::kReinitialize;
  EXPECT_EQ(c.Take(), "anew.begin");
  EXPECT_EQ(c.mem().removal->step, RemovalStep::kDrain);
  c["n3"].draining = true;
  EXPECT_EQ(c.Take(), "removal.drained");
  EXPECT_EQ(c.Take(), "removal.shrink");
  EXPECT_EQ(c.Take(), "removal.shrunk");
  c.Down("n3");
  EXPECT_EQ(c.Take(), "removal.stopped");
  EXPECT_EQ(c.Take(), "removal.forget");
  EXPECT_TRUE(c.mem().Forgotten("n3", "disk3"));
  EXPECT_EQ(c.Take(), "watch");  // nobody wipes it but itself
  c.LoseDisk("n3");
  c["n3"].request_id = "";
  EXPECT_EQ(c.Take(), "repair.begin");
  EXPECT_EQ(c.Take(), "repair.join");
}

TEST(Reinit, OneThatIsDownIsForgottenAtOnce) {
  ACluster c;
  c["n3"].request_id = "w";
  c["n3"].restart_kind = RestartKind::kReinitialize;
  c.Down("n3");
  EXPECT_EQ(c.Take(), "anew.begin");
  EXPECT_EQ(c.mem().removal->step, RemovalStep::kForget);
  EXPECT_EQ(c.Take(), "removal.forget");
}

TEST(Reinit, WaitsWhileAnotherIsDownOrAQueueNeedsIt) {
  ACluster c;
  c["n3"].request_id = "w";
  c["n3"].restart_kind = RestartKind::kReinitialize;
  c.Down("n2");
  EXPECT_STREQ(c.Next().row, "anew.wait");
  EXPECT_FALSE(c.mem().removal.has_value());
  ACluster d;
  d["n3"].request_id = "w";
  d["n3"].restart_kind = RestartKind::kReinitialize;
  d.queue().leader = "";
  EXPECT_STREQ(d.Next().row, "anew.wait");
}

}  // namespace
}  // namespace mainstay::rabbitmq::cluster
