// What the schedules of backups and dumps share.
#include "agent/backup/scheduled_job.h"

#include <gtest/gtest.h>

#include <future>
#include <memory>

namespace mainstay::agent {
namespace {

class IdleJob : public ScheduledJob {
 public:
  IdleJob() : ScheduledJob("a test", std::chrono::hours(1), Config(), nullptr) {}
  using ScheduledJob::RecordResult;
  using ScheduledJob::RetryNow;
  using ScheduledJob::WaitsToRetry;

  std::promise<bool> moved;

 private:
  void RunOnce() override {}
  void Reconfigured(const Config&, bool other_storage) override { moved.set_value(other_storage); }
};

TEST(ScheduledJob, AReloadWakesItAndSaysWhetherTheStorageChanged) {
  for (const bool other_storage : {false, true}) {
    const auto job = std::make_shared<IdleJob>();
    std::future<bool> moved = job->moved.get_future();
    ScheduledJob::Start(job, "test");
    Config config;
    (other_storage ? config.backup.url : config.cluster) = "other";
    job->Configure(config);
    EXPECT_EQ(moved.get(), other_storage);
    EXPECT_TRUE(job->Stop(std::chrono::minutes(1)));
  }
}

TEST(ScheduledJob, OnlyAFailureDelaysTheNextRun) {
  IdleJob job;
  job.RecordResult(WorkerResult::Of(true, "done"));
  EXPECT_FALSE(job.WaitsToRetry());
  job.RecordResult(WorkerResult::Of(false, "no such bucket"));
  EXPECT_TRUE(job.WaitsToRetry());
  job.RetryNow();
  EXPECT_FALSE(job.WaitsToRetry());
}

}  // namespace
}  // namespace mainstay::agent
