#include "lib/coordinator/fleet.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "test/unit/coordinator/a_fleet.h"

namespace mainstay::coordinator {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST(Fleet, AHealthyCluster) {
  Fleet fleet;
  ReportAll(&fleet, "pg", "b", 5, At(0));
  const v1::ClusterSummary s = fleet.Summary(kPg, At(100));
  EXPECT_EQ(s.health(), v1::CLUSTER_HEALTH_OK) << s.problem();
  EXPECT_EQ(s.leader(), "b");
  EXPECT_EQ(s.epoch(), 5);
  EXPECT_EQ(s.members(), 3);
  EXPECT_EQ(s.members_up(), 3);
  EXPECT_EQ(s.worst_lag_bytes(), 100u);
  const auto members = fleet.Members(kPg, At(2000));
  ASSERT_EQ(members.size(), 3u);
  EXPECT_EQ(members[0].member(), "a");
  EXPECT_EQ(members[0].age().seconds(), 2);
  EXPECT_EQ(members[1].lease_margin().seconds(), 5);
  EXPECT_FALSE(members[1].has_lag_bytes());
  EXPECT_EQ(fleet.untried(), 0u);
}

TEST(Fleet, AMemberThatIsLostOrLags) {
  Fleet fleet;
  ReportAll(&fleet, "pg", "a", 5, At(0));
  fleet.Failed(AddressOf("pg", "c"), "connection refused");
  v1::ClusterSummary s = fleet.Summary(kPg, At(10));
  EXPECT_EQ(s.health(), v1::CLUSTER_HEALTH_DEGRADED);
  EXPECT_THAT(s.problem(), HasSubstr("c is unreachable"));
  EXPECT_EQ(s.members_up(), 2);
  EXPECT_EQ(fleet.Members(kPg, At(10))[2].problem(), "connection refused");
  ReportStatus(&fleet, Healthy("pg", "c", "a", 5), At(20),
               [](v1::Status* st) { st->mutable_database()->clear_streaming_from(); });
  EXPECT_THAT(fleet.Summary(kPg, At(20)).problem(), HasSubstr("c is not streaming"));
  ReportStatus(&fleet, Healthy("pg", "c", "a", 5), At(30));
  ReportStatus(&fleet, Healthy("pg", "a", "a", 5), At(30),
               [](v1::Status* st) { st->mutable_durability()->set_sync_k(0); });
  EXPECT_THAT(fleet.Summary(kPg, At(30)).problem(), HasSubstr("0 of 1 replicas"));
}

TEST(Fleet, NobodyLeadsOnceThePermissionRanOutOrTheLeaderIsNotHeard) {
  Fleet fleet;
  ReportAll(&fleet, "pg", "a", 5, At(0));
  EXPECT_EQ(fleet.Summary(kPg, At(6900)).leader(), "a");
  EXPECT_EQ(fleet.Summary(kPg, At(7100)).health(), v1::CLUSTER_HEALTH_NO_LEADER);
  fleet.Failed(AddressOf("pg", "a"), "gone");
  EXPECT_EQ(fleet.Summary(kPg, At(10)).health(), v1::CLUSTER_HEALTH_NO_LEADER);
  // An old leader that still says so does not count against a newer term.
  ReportStatus(&fleet, Healthy("pg", "a", "a", 5), At(100));
  ReportStatus(&fleet, Healthy("pg", "b", "b", 6), At(100));
  EXPECT_EQ(fleet.Summary(kPg, At(110)).leader(), "b");
  EXPECT_EQ(fleet.Summary(kPg, At(110)).epoch(), 6);
  for (const char* m : {"a", "b", "c"}) fleet.Failed(AddressOf("pg", m), "gone");
  EXPECT_EQ(fleet.Summary(kPg, At(110)).health(), v1::CLUSTER_HEALTH_UNKNOWN);
}

TEST(Fleet, MembersThatOnlyOthersKnow) {
  Fleet fleet;
  ReportStatus(&fleet, Healthy("pg", "a", "a", 5), At(0));
  const auto members = fleet.Members(kPg, At(0));
  ASSERT_EQ(members.size(), 3u);
  EXPECT_EQ(members[2].member(), "c");
  EXPECT_EQ(members[2].address(), "127.0.0.1:74c");
  EXPECT_THAT(members[2].problem(), HasSubstr("has not discovered its agent"));
  EXPECT_THAT(fleet.Summary(kPg, At(0)).problem(), HasSubstr("b has never reported"));
}

TEST(Fleet, OneMemberByTwoAddresses) {
  Fleet fleet;
  ReportAll(&fleet, "pg", "a", 5, At(0));
  fleet.AddAgent("127.0.0.1:7400", "");
  fleet.OnStatus("127.0.0.1:7400", std::make_shared<v1::Status>(Healthy("pg", "a", "a", 5)), At(50));
  EXPECT_EQ(fleet.Summary(kPg, At(60)).members(), 3);
  fleet.Failed("127.0.0.1:7400", "gone");
  EXPECT_EQ(fleet.Summary(kPg, At(60)).members_up(), 3);
}

TEST(Fleet, NamesAreResolvedOrExplained) {
  Fleet fleet;
  v1::ClusterRef none, pg, in_y;
  pg.set_name("pg");
  in_y.set_name("pg");
  in_y.set_namespace_("y");
  ReportAll(&fleet, "pg", "a", 5, At(0));
  EXPECT_EQ(fleet.Resolve(none)->name, "pg");
  v1::ClusterRef other;
  other.set_name("other");
  EXPECT_EQ(fleet.Resolve(other).status().code(), absl::StatusCode::kNotFound);
  EXPECT_EQ(*fleet.Resolve(pg), kPg);
  fleet.AddAgent("10.0.0.1:7400", "y");
  fleet.OnStatus("10.0.0.1:7400", std::make_shared<v1::Status>(Healthy("pg", "a", "a", 1)), At(0));
  EXPECT_EQ(fleet.Resolve(pg).status().code(), absl::StatusCode::kInvalidArgument);
  EXPECT_EQ(fleet.Resolve(in_y)->ns, "y");
  EXPECT_EQ(fleet.Resolve(none).status().code(), absl::StatusCode::kInvalidArgument);
}

// A coordinator that was started in the middle of a command
// said "0 are known": the command gave up as wrongly written.
TEST(Fleet, UnavailableUntilAllAgentsWereTried) {
  Fleet fleet;
  v1::ClusterRef none, other;
  other.set_name("other");
  EXPECT_EQ(fleet.Resolve(none).status().code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(fleet.Resolve(other).status().code(), absl::StatusCode::kUnavailable);
  ReportAll(&fleet, "pg", "a", 5, At(0));
  fleet.AddAgent("10.0.0.1:7400", "y");  // may be of another cluster
  EXPECT_EQ(fleet.Resolve(none).status().code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(fleet.Resolve(other).status().code(), absl::StatusCode::kUnavailable);
  fleet.Failed("10.0.0.1:7400", "refused");
  EXPECT_EQ(fleet.Resolve(none)->name, "pg");
  EXPECT_EQ(fleet.Resolve(other).status().code(), absl::StatusCode::kNotFound);
}

TEST(Fleet, AFailedAgentStaysUnheardAndALostOneDoesNot) {
  Fleet fleet;
  for (const char* address : {"c:1", "b:1", "a:1"}) fleet.AddAgent(address, "");
  fleet.Failed("c:1", "refused");
  fleet.Lost("b:1");
  const auto reply = fleet.List({}, At(0));
  ASSERT_TRUE(reply.ok()) << reply.status();
  ASSERT_EQ(reply->unheard_size(), 2);
  EXPECT_EQ(reply->unheard(0).address(), "a:1");
  EXPECT_EQ(reply->unheard(1).problem(), "refused");
}

TEST(Fleet, PagesHoldAllOfThemOnce) {
  Fleet fleet;
  for (int i = 0; i < 250; ++i) ReportStatus(&fleet, Healthy(absl::StrCat("c", i), "a", "a", 1), At(0));
  fleet.AddAgent("unix:/run/x.sock", "");
  v1::ListClustersRequest request;
  std::set<std::string> names;
  int pages = 0;
  do {
    const auto reply = fleet.List(request, At(0));
    ASSERT_TRUE(reply.ok()) << reply.status();
    for (const auto& c : reply->clusters()) EXPECT_TRUE(names.insert(c.cluster().name()).second);
    EXPECT_TRUE(reply->incomplete());
    EXPECT_EQ(reply->unheard_size(), pages == 0 ? 1 : 0);
    request.set_page_token(reply->next_page_token());
    ++pages;
  } while (!request.page_token().empty());
  EXPECT_EQ(names.size(), 250u);
  EXPECT_EQ(pages, 3);
  request.set_page_size(5000);
  EXPECT_FALSE(fleet.List(request, At(0)).ok());
}

// ---- watching ----

std::vector<std::string> ReadEvents(Cursor* cursor, Fleet& fleet, MonoTime now) {
  std::vector<std::string> out;
  for (const auto& e : cursor->Next(fleet, now, 100))
    out.push_back(e.synced() ? "synced" : absl::StrCat(e.gone() ? "-" : "", e.summary().cluster().name()));
  return out;
}

TEST(Cursor, ReturnsEverythingThenOnlyChanges) {
  Fleet fleet;
  ReportAll(&fleet, "pg", "a", 5, At(0));
  ReportAll(&fleet, "x", "a", 5, At(0));
  Cursor cursor{v1::WatchClustersRequest()};
  EXPECT_THAT(ReadEvents(&cursor, fleet, At(0)), ::testing::ElementsAre("pg", "x", "synced"));
  EXPECT_THAT(ReadEvents(&cursor, fleet, At(0)), IsEmpty());
  ReportAll(&fleet, "pg", "a", 5, At(1000));  // the same again, only younger
  EXPECT_THAT(ReadEvents(&cursor, fleet, At(1000)), IsEmpty());
  fleet.Failed(AddressOf("x", "b"), "gone");
  EXPECT_THAT(ReadEvents(&cursor, fleet, At(1000)), ::testing::ElementsAre("x"));
  fleet.SetPlan({"", "pg"}, "some-plan");
  EXPECT_THAT(ReadEvents(&cursor, fleet, At(1000)), ::testing::ElementsAre("pg"));
  for (const char* m : {"a", "b", "c"}) fleet.Lost(AddressOf("x", m));
  EXPECT_THAT(ReadEvents(&cursor, fleet, At(1000)), ::testing::ElementsAre("-x"));
}

TEST(Cursor, OfOneClusterAndOfAnEmptyFleet) {
  Fleet fleet;
  v1::WatchClustersRequest request;
  request.mutable_cluster()->set_name("pg");
  request.set_members(true);
  Cursor cursor(request);
  EXPECT_THAT(ReadEvents(&cursor, fleet, At(0)), ::testing::ElementsAre("synced"));
  ReportAll(&fleet, "x", "a", 5, At(0));
  EXPECT_THAT(ReadEvents(&cursor, fleet, At(0)), IsEmpty());
  ReportAll(&fleet, "pg", "a", 5, At(0));
  const auto events = cursor.Next(fleet, At(0), 100);
  ASSERT_EQ(events.size(), 1u);
  EXPECT_EQ(events[0].members_size(), 3);
}

}  // namespace
}  // namespace mainstay::coordinator
