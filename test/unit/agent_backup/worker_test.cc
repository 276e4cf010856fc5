// Jobs and reports between an agent and its worker, in one process.
#include "agent/backup/verbs/worker.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <string>

#include "agent/backup/worker_process.h"
#include "lib/backup/postgres/listing.h"
#include "mainstay/v1/worker.pb.h"

namespace mainstay::agent {
namespace {

class WorkerJobs : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(dir_.data()), nullptr);
    config_.cluster = "demo";
    config_.backup.url = "file://" + dir_;
    config_.postgresql.data_dir = dir_ + "/data";
  }
  void TearDown() override { std::filesystem::remove_all(dir_); }

  static UniqueFd FileOf(const std::string& bytes) {
    UniqueFd fd(memfd_create("test", MFD_CLOEXEC));
    EXPECT_TRUE(WriteFd(fd.get(), bytes, "test").ok());
    lseek(fd.get(), 0, SEEK_SET);
    return fd;
  }
  static WorkerResult Do(const WorkerJob& job) {
    const UniqueFd report = FileOf("");
    const int code = ctl::RunWorker(FileOf(job.request).get(), report.get());
    return ReadWorkerResult(report.get(), code == 0, job.verb, "");
  }
  static v1::WorkerRequest Parsed(const WorkerJob& job) {
    v1::WorkerRequest request;
    EXPECT_TRUE(request.ParseFromString(job.request));
    return request;
  }
  static WorkerResult ResultOf(const std::string& output, bool exited_ok) {
    const UniqueFd fd = FileOf(std::string(100, 'x'));  // of a longer report before
    v1::WorkerReport report;
    report.mutable_result()->set_ok(true);
    report.mutable_result()->set_output(output);
    EXPECT_TRUE(WriteWorkerReport(fd.get(), report).ok());
    return ReadWorkerResult(fd.get(), exited_ok, "backup", "");
  }

  std::string dir_ = ::testing::TempDir() + "worker-XXXXXX";
  Config config_;
};

TEST_F(WorkerJobs, AListingComesBackAsData) {
  const WorkerResult result = Do(QueryJob(config_, {}));
  ASSERT_TRUE(result.ok) << result.text;
  EXPECT_TRUE(backup::UnpackListing(result.output).ok());
}

TEST_F(WorkerJobs, APreviewIsAnotherJobThanARestore) {
  rpc::AdminCommand command;
  command.time_ms = 1767225600123;
  EXPECT_EQ(Parsed(RestoreJob(config_, command)).restore().target().time_ms(), command.time_ms);
  EXPECT_EQ(Parsed(QueryJob(config_, {command.time_ms, ""})).preview().time_ms(), command.time_ms);
}

TEST_F(WorkerJobs, ABackupHasTheRateInForce) {
  config_.postgresql.clone_rate_bytes = 131072;
  config_.backup.full_interval = std::chrono::hours(1);
  EXPECT_EQ(Parsed(BaseBackupJob(config_, {"a", false, 0})).backup().max_rate(), 131072u);
  EXPECT_EQ(Parsed(BaseBackupJob(config_, {"a", false, 0})).backup().full_interval_seconds(), 3600);
  EXPECT_EQ(Parsed(BaseBackupJob(config_, {"a", true, 0})).backup().full_interval_seconds(), 0);
}

TEST_F(WorkerJobs, AMissingTimeIsNoDefault) {
  const WorkerResult result = Do(RestoreJob(config_, {}));
  EXPECT_FALSE(result.ok);
  EXPECT_EQ(result.text, "a restore in place needs a time");
  EXPECT_EQ(result.log_text, "mainstay restore: a restore in place needs a time");
  config_.backup.keep = Duration::zero();
  EXPECT_EQ(Do(ExpireJob(config_, "")).text, "backup.keep must be at least 1h");
}

TEST_F(WorkerJobs, OtherInputIsRefused) {
  for (const char* bytes : {"", "backup --full"})
    EXPECT_THAT(Do({"backup", "backup", bytes}).text, ::testing::HasSubstr("has no job"));
}

TEST_F(WorkerJobs, AResultIsBounded) {
  EXPECT_EQ(ResultOf("done\n", true).text, "done");
  EXPECT_FALSE(ResultOf("done\n", false).ok);
  const WorkerResult large = ResultOf(std::string(192 * 1024, 'x'), true);
  EXPECT_EQ(large.output.size(), 192u * 1024);
  EXPECT_LT(large.text.size(), 700u);
  EXPECT_THAT(ResultOf(std::string(200 * 1024, 'x'), true).text, ::testing::HasSubstr("too long"));
}

TEST_F(WorkerJobs, AnEndWithoutAResultIsAFailure) {
  for (const std::string& bytes : {std::string(), std::string("\x09\0\0\0ab", 6), std::string("text")})
    EXPECT_FALSE(ReadWorkerResult(FileOf(bytes).get(), true, "backup", "").ok);
  EXPECT_EQ(ReadWorkerResult(FileOf("").get(), false, "backup", "").text, "the process was killed");
  EXPECT_EQ(ReadWorkerResult(FileOf("").get(), false, "backup", "out of memory\n").text, "out of memory");
}

}  // namespace
}  // namespace mainstay::agent
