#include "agent/coordinator/plan_record.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <tuple>

#include "lib/base/file.h"

namespace mainstay::agent {
namespace {

class PlanRecords : public ::testing::Test {
 protected:
  void SetUp() override {
    char path[] = "/tmp/mainstay_book_XXXXXX";
    ASSERT_NE(mkdtemp(path), nullptr);
    root_ = path;
    ASSERT_TRUE(AtomicWriteFile(root_ + "/lock.json", "{}").ok());
  }
  void TearDown() override { std::filesystem::remove_all(root_); }
  static MonoTime Soon() { return BootClock().Now() + std::chrono::seconds(10); }
  static v1::Plan APlan(const std::string& id) {
    v1::Plan plan;
    plan.set_id(id);
    plan.mutable_cluster()->set_name("pg");
    plan.add_steps()->set_number(1);
    return plan;
  }
  LockPlace where() const { return {"file:" + root_}; }
  std::string root_;
};

TEST_F(PlanRecords, IsEmptyThenHoldsWhatWasWritten) {
  auto record = ReadPlans(where(), Soon());
  ASSERT_TRUE(record.ok()) << record.status();
  EXPECT_TRUE(record->plans.empty());
  const auto version = WritePlans(where(), {APlan("plan-one")}, record->version, Soon());
  ASSERT_TRUE(version.ok()) << version.status();
  record = ReadPlans(where(), Soon());
  ASSERT_TRUE(record.ok()) << record.status();
  EXPECT_EQ(record->version, *version);
  ASSERT_EQ(record->plans.size(), 1u);
  EXPECT_EQ(record->plans[0].id(), "plan-one");
}

TEST_F(PlanRecords, ConcurrentWriteIsAborted) {
  ASSERT_TRUE(WritePlans(where(), {APlan("plan-one")}, "", Soon()).ok());
  EXPECT_EQ(WritePlans(where(), {APlan("plan-two")}, "", Soon()).status().code(), absl::StatusCode::kAborted);
  EXPECT_EQ(ReadPlans(where(), Soon())->plans[0].id(), "plan-one");
  // The same text again: an answer that was lost.
  EXPECT_TRUE(WritePlans(where(), {APlan("plan-one")}, "", Soon()).ok());
}

// The same path on two machines.
TEST_F(PlanRecords, NeverBesideTheLockOfAnotherCluster) {
  const std::string lock = R"({"state":"{\"cluster\":\"shop\",\"cluster_id\":\"7001\"}"})";
  ASSERT_TRUE(AtomicWriteFile(root_ + "/lock.json", lock).ok());
  LockPlace place = where();
  for (const auto& [cluster, data, fits] :
       {std::tuple("shop", "7001", true), {"shop", "", true}, {"pg", "", false}, {"shop", "7002", false}}) {
    place.cluster = cluster;
    place.data = data;
    EXPECT_EQ(ReadPlans(place, Soon()).ok(), fits) << cluster << data;
    EXPECT_EQ(WritePlans(place, {APlan("plan-one")}, "", Soon()).ok(), fits) << cluster << data;
  }
}

TEST_F(PlanRecords, WhatRootWritesBelongsToTheLocksOwner) {
  if (geteuid() != 0) GTEST_SKIP() << "only root can try";
  constexpr uid_t kNobody = 65534;
  ASSERT_EQ(chown(root_.c_str(), kNobody, kNobody), 0);
  ASSERT_EQ(chown((root_ + "/lock.json").c_str(), kNobody, kNobody), 0);
  ASSERT_TRUE(WritePlans(where(), {APlan("plan-one")}, "", Soon()).ok());
  for (const char* path : {"/plan", "/plan/lock.json", "/plan/lock.tmp"}) {
    struct stat st = {};
    ASSERT_EQ(stat((root_ + path).c_str(), &st), 0) << path;
    EXPECT_EQ(st.st_uid, kNobody) << path;
    EXPECT_EQ(st.st_gid, kNobody) << path;
  }
}

TEST_F(PlanRecords, OnlyBesideALockThatIsThere) {
  EXPECT_EQ(ReadPlans({"file:" + root_ + "/none"}, Soon()).status().code(),
            absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(ReadPlans({"configmap:db/pg-mainstay"}, Soon()).status().code(),
            absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(ReadPlans({""}, Soon()).status().code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_FALSE(std::filesystem::exists(root_ + "/none"));
}

}  // namespace
}  // namespace mainstay::agent
