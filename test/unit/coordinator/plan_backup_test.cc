// Plans of backups and restores: an agent does the work, and its status tells how far it is.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "lib/coordinator/plan.h"
#include "test/unit/coordinator/a_fleet.h"

namespace mainstay::coordinator {
namespace {

using election::AdminStatus;
using std::chrono::minutes;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr int64_t kNow = 1798000000000;
constexpr char kUnchanged[] = "; the present data are as they were";

class BackupPlans : public ::testing::Test {
 protected:
  void SetUp() override {
    ReportAll(&fleet_, "pg", "a", 5, now_);
    Leader();
  }

  // The leader's status, with what it tells of the job of `step`.
  void Leader(const std::string& message = "", bool ended = false, bool ok = false) {
    ReportStatus(&fleet_, Healthy("pg", "a", "a", epoch_), now_, [&](v1::Status* s) {
      s->mutable_archive()->set_id("x");
      if (message.empty()) return;
      v1::BackupJob* job = s->add_backup_jobs();
      job->set_id("0123456789-2");
      job->set_message(message);
      job->set_ended(ended);
      job->set_ok(ok);
    });
  }
  ClusterState Cluster() { return fleet_.Now(kPg, now_); }
  static PlanRequest An(AdminVerb verb) {
    PlanRequest ask;
    ask.verb = verb;
    ask.meta.set_id("0123456789");
    ask.restore_ms = verb == AdminVerb::kPrepareRestore ? kNow - 1000 : 0;
    return ask;
  }
  PlanRun Run(AdminVerb verb) {
    Leader();
    auto plan = MakePlan(An(verb), Cluster(), kNow);
    EXPECT_TRUE(plan.ok()) << plan.status();
    return PlanRun(*plan);
  }
  // One look; what is asked is answered.
  Next::Kind Advance(PlanRun* run, const absl::StatusOr<rpc::AdminAnswer>& answer = rpc::AdminAnswer{
                                       AdminStatus::kAccepted, "begun"}) {
    now_ += std::chrono::milliseconds(200);
    Next next = run->Advance(Cluster(), now_);
    if (next.kind == Next::Kind::kAsk) {
      asked_.push_back(absl::StrCat(rpc::ToString(next.question.command.verb), " ", next.question.member, " ",
                                    next.question.command.id));
      last_ = next.question.command;
      run->Answered(answer, now_);
    }
    now_ += std::chrono::milliseconds(1);
    return next.kind;
  }
  absl::Status Refused(const PlanRequest& ask) { return MakePlan(ask, Cluster(), kNow).status(); }

  Fleet fleet_;
  MonoTime now_ = At(1000);
  int64_t epoch_ = 5;
  std::vector<std::string> asked_;
  rpc::AdminCommand last_;
};

TEST_F(BackupPlans, ABackupIsFollowedToItsEnd) {
  PlanRun run = Run(AdminVerb::kBackup);
  EXPECT_FALSE(IsRecorded(run.plan()));  // the agent knows it by its id
  Advance(&run);
  EXPECT_THAT(asked_, ElementsAre("backup a 0123456789-2"));
  Leader("copying: 1.0 GiB");
  Advance(&run);
  EXPECT_EQ(run.plan().steps(2).message(), "copying: 1.0 GiB");
  now_ += minutes(60 * 30);  // it may take long
  Leader("copying: 900 GiB");
  Advance(&run);
  EXPECT_EQ(run.plan().state(), v1::STEP_STATE_RUNNING);
  Leader("x is complete", true, true);
  Advance(&run);
  EXPECT_EQ(run.plan().state(), v1::STEP_STATE_DONE);
  EXPECT_EQ(run.plan().message(), "x is complete");
  EXPECT_FALSE(run.EndJob(Cluster()).has_value());
}

TEST_F(BackupPlans, ARestoreIsPreparedThenPutInPlace) {
  PlanRun run = Run(AdminVerb::kPrepareRestore);
  EXPECT_TRUE(IsRecorded(run.plan()));
  Advance(&run);
  EXPECT_EQ(last_.time_ms, kNow - 1000);
  Leader("reading: 1 GiB of 2 GiB");
  Advance(&run);
  EXPECT_EQ(asked_.size(), 1u);
  Leader("ready", true, true);
  Advance(&run, rpc::AdminAnswer{AdminStatus::kDone, "a leads with the restored data"});
  EXPECT_THAT(asked_, ElementsAre("prepare-restore a 0123456789-2", "restore a 0123456789-4"));
  EXPECT_EQ(last_.job, "0123456789-2");  // no data that somebody else prepared
  epoch_ = 6;
  Leader();
  Advance(&run);
  EXPECT_EQ(run.plan().state(), v1::STEP_STATE_DONE) << run.plan().message();
  EXPECT_THAT(run.plan().message(), HasSubstr("a accepts writes with the data as of 2026-12-23"));
}

// Whoever goes on asks again under the same ids, at whatever point the former one was killed.
TEST_F(BackupPlans, AnotherCoordinatorGoesOnWithARestore) {
  PlanRun first = Run(AdminVerb::kPrepareRestore);
  Advance(&first);
  Leader("ready", true, true);
  const auto recorded = [](const PlanRun& run) {
    const auto plans = DecodePlans(EncodePlans({run.plan()}));
    EXPECT_TRUE(plans.ok()) << plans.status();
    return PlanRun(plans->front());
  };
  PlanRun while_preparing = recorded(first);
  for (int i = 0; i < 3; ++i) {
    Advance(&while_preparing, rpc::AdminAnswer{AdminStatus::kDone, ""});
    Leader("ready", true, true);
  }
  EXPECT_EQ(while_preparing.plan().state(), v1::STEP_STATE_DONE) << while_preparing.plan().message();
  // The question that puts the data in place was recorded, and its answer never heard.
  now_ += std::chrono::milliseconds(200);
  const Next swap = first.Advance(Cluster(), now_);
  ASSERT_EQ(swap.kind, Next::Kind::kAsk);
  PlanRun while_swapping = recorded(first);
  asked_.clear();
  now_ += minutes(3);  // the server is slow to stop
  Advance(&while_swapping, absl::DeadlineExceededError("slow"));
  now_ += minutes(3);
  Advance(&while_swapping, rpc::AdminAnswer{AdminStatus::kDone, "the restored data are in place"});
  EXPECT_THAT(asked_, ElementsAre("restore a 0123456789-4", "restore a 0123456789-4"));
  Leader();
  Advance(&while_swapping);
  EXPECT_EQ(while_swapping.plan().state(), v1::STEP_STATE_DONE) << while_swapping.plan().message();
}

TEST_F(BackupPlans, FailuresSayThatNothingChanged) {
  PlanRun failed = Run(AdminVerb::kPrepareRestore);
  Advance(&failed);
  Leader("no room", true, false);
  Advance(&failed);
  EXPECT_EQ(failed.plan().message(), absl::StrCat("no room", kUnchanged));
  EXPECT_FALSE(failed.EndJob(Cluster()).has_value());  // it has ended
  PlanRun restarted = Run(AdminVerb::kPrepareRestore);
  Advance(&restarted);
  for (int i = 0; i < 3; ++i) {
    Leader();  // another process, which knows nothing of it
    Advance(&restarted);
    now_ += seconds(9);
  }
  EXPECT_EQ(restarted.plan().state(), v1::STEP_STATE_FAILED);
  EXPECT_THAT(restarted.plan().message(),
              HasSubstr(absl::StrCat("restarted, so the job was aborted", kUnchanged)));
  PlanRun gone = Run(AdminVerb::kBackup);
  Advance(&gone);
  fleet_.Failed(AddressOf("pg", "a"), "no route");
  Advance(&gone);
  now_ += minutes(9);
  Advance(&gone);
  EXPECT_EQ(gone.plan().state(), v1::STEP_STATE_RUNNING);
  now_ += minutes(2);
  Advance(&gone);
  EXPECT_THAT(gone.plan().message(), HasSubstr("a is unreachable after 10m"));
}

TEST_F(BackupPlans, CancellingEndsTheJobAndNoHandover) {
  PlanRun run = Run(AdminVerb::kPrepareRestore);
  Advance(&run);
  Leader("reading");
  Advance(&run);
  EXPECT_TRUE(run.Cancel("ann"));
  const auto end = run.EndJob(Cluster());
  ASSERT_TRUE(end.has_value());
  EXPECT_EQ(end->command.verb, AdminVerb::kEndBackupJob);
  EXPECT_EQ(end->command.job, "0123456789-2");
  PlanRun backup = Run(AdminVerb::kBackup);
  Advance(&backup);
  EXPECT_TRUE(backup.Cancel("ann"));
  PlanRun late = Run(AdminVerb::kPrepareRestore);
  Advance(&late);
  Leader("ready", true, true);
  now_ += std::chrono::milliseconds(200);
  EXPECT_EQ(late.Advance(Cluster(), now_).kind, Next::Kind::kAsk);
  EXPECT_FALSE(late.Cancel("ann"));  // the database stops for it
}

TEST_F(BackupPlans, WhatIsRefusedSaysWhatToDo) {
  PlanRequest ask = An(AdminVerb::kPrepareRestore);
  ask.restore_ms = 0;
  EXPECT_THAT(std::string(Refused(ask).message()), HasSubstr("give the time"));
  ask.restore_ms = kNow + 60000;
  EXPECT_EQ(Refused(ask).code(), absl::StatusCode::kInvalidArgument);
  ReportAll(&fleet_, "pg", "a", 5, now_);  // without an archive
  EXPECT_THAT(std::string(Refused(An(AdminVerb::kBackup)).message()),
              HasSubstr("pg has no backups: its primary, a, archives nothing; set backup.url"));
  fleet_.Failed(AddressOf("pg", "a"), "gone");
  EXPECT_THAT(std::string(Refused(An(AdminVerb::kPrepareRestore)).message()),
              HasSubstr("pg has no reachable primary"));
  for (const char* name : {"a", "b", "c"})
    ReportStatus(&fleet_, Healthy("pg", name, "a", 5), now_,
                 [](v1::Status* s) { s->set_engine("rabbitmq"); });
  EXPECT_THAT(std::string(Refused(An(AdminVerb::kBackup)).message()), HasSubstr("mainstay broker backup"));
}

}  // namespace
}  // namespace mainstay::coordinator
