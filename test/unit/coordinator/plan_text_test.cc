#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "lib/coordinator/plan.h"

namespace mainstay::coordinator {
namespace {

using ::testing::HasSubstr;

v1::Plan APlan(const std::string& id, v1::StepState state) {
  v1::Plan plan;
  plan.set_id(id);
  plan.mutable_cluster()->set_name("pg");
  plan.set_verb("Restart");
  plan.set_state(state);
  plan.add_steps()->set_number(1);
  plan.mutable_steps(0)->set_message("\"quoted\" \n and more");
  return plan;
}

TEST(PlanText, ComesBackAsItWas) {
  const std::string text =
      EncodePlans({APlan("ended-one", v1::STEP_STATE_DONE), APlan("running-1", v1::STEP_STATE_RUNNING)});
  const auto back = DecodePlans(text);
  ASSERT_TRUE(back.ok()) << back.status();
  ASSERT_EQ(back->size(), 2u);
  EXPECT_EQ(back->front().SerializeAsString(),
            APlan("running-1", v1::STEP_STATE_RUNNING).SerializeAsString());
  EXPECT_TRUE(DecodePlans("{}")->empty());
}

TEST(PlanText, KeepsTheNewestAndTheOneThatRuns) {
  std::vector<v1::Plan> plans;
  for (int i = 0; i < 30; ++i) plans.push_back(APlan(absl::StrCat("ended-", 100 + i), v1::STEP_STATE_DONE));
  plans.push_back(APlan("running-1", v1::STEP_STATE_WAITING));
  const auto back = DecodePlans(EncodePlans(plans));
  ASSERT_TRUE(back.ok()) << back.status();
  EXPECT_EQ(back->size(), kMaxEndedPlans);
  EXPECT_EQ(back->front().id(), "running-1");
  EXPECT_EQ(back->at(1).id(), "ended-100");
}

TEST(PlanText, DamageIsReported) {
  const std::string good = EncodePlans({APlan("running-1", v1::STEP_STATE_RUNNING)});
  const auto problem = [&](const std::string& text) {
    const auto back = DecodePlans(text);
    EXPECT_EQ(back.status().code(), absl::StatusCode::kDataLoss) << text;
    EXPECT_THAT(std::string(back.status().message()), HasSubstr("delete the object"));
    return std::string(back.status().message());
  };
  problem("");
  problem("no json");
  problem(good.substr(0, good.size() / 2));
  EXPECT_THAT(problem(absl::StrReplaceAll(good, {{"running-1", "x"}})), HasSubstr("no usable id"));
  EXPECT_THAT(problem(absl::StrReplaceAll(good, {{"\"number\":1", "\"number\":7"}})), HasSubstr("step 1"));
  EXPECT_THAT(problem(EncodePlans(
                  {APlan("running-1", v1::STEP_STATE_RUNNING), APlan("running-2", v1::STEP_STATE_RUNNING)})),
              HasSubstr("more than one plan is running"));
  problem(std::string(kMaxPlansBytes + 1, ' '));
  // A newer release's field is passed over.
  EXPECT_TRUE(DecodePlans(absl::StrReplaceAll(good, {{"\"verb\"", "\"new_field\":1,\"verb\""}})).ok());
}

}  // namespace
}  // namespace mainstay::coordinator
