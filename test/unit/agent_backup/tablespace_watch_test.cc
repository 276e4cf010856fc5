// When pg_tblspc is read, and what a failure leaves.
#include "agent/backup/tablespace_watch.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <string>

namespace mainstay::agent {
namespace {

class WatchedTablespaces : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(data_.data()), nullptr);
    links_ = data_ + "/pg_tblspc";
    std::filesystem::create_directory(links_);
    std::filesystem::create_symlink("/fast", links_ / "16384");
    ASSERT_TRUE(watch_.Poll(data_, start_, false));
  }
  void TearDown() override { std::filesystem::remove_all(data_); }

  std::string data_ = ::testing::TempDir() + "tablespaces-XXXXXX";
  std::filesystem::path links_;
  const MonoTime start_ = BootClock().Now();
  TablespaceWatch watch_;
};

TEST_F(WatchedTablespaces, AreNotReadEverySecond) {
  std::filesystem::create_symlink("/slow", links_ / "16385");
  EXPECT_FALSE(watch_.Poll(data_, start_ + std::chrono::seconds(1), false));
  const MonoTime later = start_ + TablespaceWatch::kInterval;
  EXPECT_TRUE(watch_.Poll(data_, later, false));
  std::filesystem::remove(links_ / "16385");
  EXPECT_TRUE(watch_.Poll(data_, later, true));
  EXPECT_FALSE(watch_.Poll(data_, later, true));
}

TEST_F(WatchedTablespaces, AFailureIsReportedAndKeepsTheLastList) {
  std::filesystem::remove_all(links_);
  std::filesystem::create_symlink("pg_tblspc", links_);  // a loop, which root cannot read either
  EXPECT_FALSE(watch_.Poll(data_, start_, true));
  EXPECT_THAT(watch_.error(), ::testing::HasSubstr("pg_tblspc"));
  backup::BackupInfo newest;
  newest.id = "b1";
  EXPECT_THAT(watch_.MissingIn(newest), ::testing::ElementsAre("/fast"));
  newest.streams.emplace_back().name = "16384";
  EXPECT_THAT(watch_.MissingIn(newest), ::testing::IsEmpty());
  std::filesystem::remove(links_);
  EXPECT_TRUE(watch_.Poll(data_, start_, true));
  EXPECT_EQ(watch_.error(), "");
}

}  // namespace
}  // namespace mainstay::agent
