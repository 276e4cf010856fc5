// What answers mean, and that nothing of another shape is taken for "nothing wrong".
#include "lib/rabbitmq/control/parse.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "test/unit/rabbitmq/term_text.h"

namespace mainstay::rabbitmq {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST(Parse, BootStates) {
  EXPECT_EQ(*ParseBootState(T("ready")), BootState::kReady);
  EXPECT_EQ(*ParseBootState(T("core_started")), BootState::kCoreStarted);
  EXPECT_EQ(*ParseBootState(T("stopped")), BootState::kStopped);
  EXPECT_TRUE(absl::IsDataLoss(ParseBootState(T("sleeping")).status()));
  EXPECT_TRUE(absl::IsDataLoss(ParseBootState(T("\"ready\"")).status()));
}

TEST(Parse, Alarms) {
  EXPECT_THAT(*ParseAlarms(T("[]")), IsEmpty());
  EXPECT_THAT(*ParseAlarms(T("[{{resource_limit,disk,'r@a'},[]},{{resource_limit,memory,'r@b'},[]},{file_"
                             "descriptor_limit,[]}]")),
              ElementsAre(Alarm{"disk", "r@a"}, Alarm{"memory", "r@b"}, Alarm{"file_descriptor_limit", ""}));
  for (const char* wrong : {"ok", "[disk]", "[{{limit,disk},[]}]", "[{\"x\",[]}]", "{error,x}"})
    EXPECT_TRUE(absl::IsDataLoss(ParseAlarms(T(wrong)).status())) << wrong;
}

TEST(Parse, Nodes) {
  EXPECT_THAT(*ParseNodes(T("['r@b','r@a']")), ElementsAre("r@a", "r@b"));
  EXPECT_TRUE(absl::IsDataLoss(ParseNodes(T("[<<\"r@a\">>]")).status()));
  EXPECT_TRUE(absl::IsDataLoss(ParseNodes(T("{[],[],[]}")).status()));
  const auto files = ParseClusterFiles(T("{['r@a','r@b'],['r@a'],[]}"));
  ASSERT_TRUE(files.ok());
  EXPECT_THAT(files->all, ElementsAre("r@a", "r@b"));
  EXPECT_THAT(files->disc, ElementsAre("r@a"));
  EXPECT_THAT(files->running_at_shutdown, IsEmpty());
}

TEST(Parse, TheFileOfNodes) {
  EXPECT_THAT(*ParseNodesFile("[rmq1@localhost,\n 'rabbit@b-1'].\n"),
              ElementsAre("rabbit@b-1", "rmq1@localhost"));
  EXPECT_THAT(*ParseNodesFile("[]."), IsEmpty());
  for (const char* wrong : {"", "[a", "[a]", "[a,].", "[,].", "['a].", "[{a}].", "[\"a\"].", "[a b].", "a."})
    EXPECT_TRUE(absl::IsDataLoss(ParseNodesFile(wrong).status())) << wrong;
}

TEST(Parse, Critical) {
  EXPECT_THAT(*ParseCritical(T("[]")), IsEmpty());
  const auto q =
      ParseCritical(T("[#{<<\"name\">> => <<\"a\">>, <<\"readable_name\">> => <<\"queue a\">>, <<\"type\">> "
                      "=> <<\"quorum\">>},"
                      " #{<<\"readable_name\">> => \"stream_coordinator\", <<\"type\">> => process}]"));
  ASSERT_TRUE(q.ok()) << q.status();
  ASSERT_EQ(q->size(), 2u);
  EXPECT_EQ((*q)[0].name, "queue a");
  EXPECT_EQ((*q)[0].type, "quorum");
  EXPECT_EQ((*q)[1].type, "process");
  EXPECT_TRUE(absl::IsDataLoss(ParseCritical(T("[#{}]")).status()));
  EXPECT_TRUE(absl::IsDataLoss(ParseCritical(T("{error,x}")).status()));
}

TEST(Parse, Results) {
  EXPECT_TRUE(ParseDone(T("ok")).ok());
  EXPECT_TRUE(ParseDone(T("{ok,[]}")).ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(ParseDone(T("{error,not_found}"))));
  EXPECT_TRUE(absl::IsDataLoss(ParseDone(T("maybe"))));
  EXPECT_TRUE(absl::IsDataLoss(ParseDone(T("{}"))));
}

}  // namespace
}  // namespace mainstay::rabbitmq
