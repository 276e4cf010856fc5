// Which changes of files are told, and when.
#include "agent/config/watch.h"

#include <gtest/gtest.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "lib/base/file.h"

namespace mainstay::agent {
namespace {

class ConfigWatchTest : public ::testing::Test {
 protected:
  void SetUp() override {
    char dir[] = "/tmp/config_watch_test.XXXXXX";
    ASSERT_NE(mkdtemp(dir), nullptr);
    dir_ = dir;
    file_ = dir_ + "/mainstay.yaml";
    ASSERT_TRUE(AtomicWriteFile(file_, "a: 1\n").ok());
  }
  void TearDown() override { std::filesystem::remove_all(dir_); }
  std::string dir_;
  std::string file_;
};

TEST_F(ConfigWatchTest, NothingChanged) {
  ConfigWatch watch({file_});
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(watch.Poll());
}

TEST_F(ConfigWatchTest, AReplacedFileIsReportedImmediatelyAndOnce) {
  ConfigWatch watch({file_});
  ASSERT_TRUE(AtomicWriteFile(file_, "a: 1\n").ok());  // the same content is a reason to look, too
  EXPECT_TRUE(watch.Poll());
  EXPECT_FALSE(watch.Poll());
}

TEST_F(ConfigWatchTest, AFileWrittenInPlaceIsReportedOnceStable) {
  ConfigWatch watch({file_});
  std::ofstream(file_, std::ios::app) << "b: ";
  EXPECT_FALSE(watch.Poll());
  std::ofstream(file_, std::ios::app) << "2\n";
  EXPECT_FALSE(watch.Poll());
  EXPECT_TRUE(watch.Poll());
  EXPECT_FALSE(watch.Poll());
}

TEST_F(ConfigWatchTest, OneThatIsGoneIsNoChangeUntilItIsBack) {
  ConfigWatch watch({file_, dir_ + "/password"});
  unlink(file_.c_str());
  EXPECT_FALSE(watch.Poll());
  EXPECT_FALSE(watch.Poll());
  ASSERT_TRUE(AtomicWriteFile(file_, "a: 3\n").ok());
  EXPECT_TRUE(watch.Poll() || watch.Poll());                   // the second, if it got the old one's inode
  ASSERT_TRUE(AtomicWriteFile(dir_ + "/password", "x").ok());  // was never there
  EXPECT_TRUE(watch.Poll());
  EXPECT_FALSE(watch.Poll());
}

// An optional file is an error while its folder cannot be searched, and none once it is known to be missing.
TEST_F(ConfigWatchTest, AFolderThatRecoversIsReportedThoughItLacksTheFile) {
  const std::string folder = dir_ + "/settings";
  ASSERT_EQ(symlink(folder.c_str(), folder.c_str()), 0);  // a loop, which stops root too
  ConfigWatch watch({folder + "/shared"});
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(watch.Poll());
  ASSERT_EQ(unlink(folder.c_str()), 0);
  EXPECT_TRUE(watch.Poll());
  EXPECT_FALSE(watch.Poll());
}

TEST_F(ConfigWatchTest, AMissingFileIsReportedOnce) {
  ConfigWatch watch({file_});
  unlink(file_.c_str());
  EXPECT_FALSE(watch.Poll());
  EXPECT_FALSE(watch.Poll());
  EXPECT_TRUE(watch.Poll());
  EXPECT_FALSE(watch.Poll());
  ASSERT_TRUE(AtomicWriteFile(file_, "a: 1\n").ok());
  EXPECT_TRUE(watch.Poll());
}

TEST_F(ConfigWatchTest, AFileThatBecameReadableIsReportedOnceStable) {
  ConfigWatch watch({file_});
  ASSERT_EQ(chmod(file_.c_str(), 0644), 0);
  EXPECT_FALSE(watch.Poll());
  EXPECT_TRUE(watch.Poll());
}

// kubelet: mainstay.yaml -> ..data/mainstay.yaml; ..data -> ..1 is renamed over by ..data -> ..2.
TEST_F(ConfigWatchTest, AMountedConfigMapSwapsASymlink) {
  for (const char* d : {"/..1", "/..2"}) {
    ASSERT_TRUE(MakeDirs(dir_ + d, 0700).ok());
    ASSERT_TRUE(AtomicWriteFile(dir_ + d + "/mainstay.yaml", "a: 1\n").ok());
  }
  unlink(file_.c_str());
  ASSERT_EQ(symlink("..1", (dir_ + "/..data").c_str()), 0);
  ASSERT_EQ(symlink("..data/mainstay.yaml", file_.c_str()), 0);
  ConfigWatch watch({file_});
  EXPECT_FALSE(watch.Poll());
  ASSERT_EQ(symlink("..2", (dir_ + "/..tmp").c_str()), 0);
  ASSERT_EQ(rename((dir_ + "/..tmp").c_str(), (dir_ + "/..data").c_str()), 0);
  EXPECT_TRUE(watch.Poll());
  EXPECT_FALSE(watch.Poll());
}

TEST_F(ConfigWatchTest, OtherFilesFromNowOn) {
  ConfigWatch watch({file_});
  ASSERT_TRUE(AtomicWriteFile(dir_ + "/password", "x").ok());
  ASSERT_TRUE(AtomicWriteFile(file_, "a: 4\n").ok());
  watch.Watch({file_, dir_ + "/password", ""});
  EXPECT_TRUE(watch.Poll());  // a change of a file that was watched is not lost
  EXPECT_FALSE(watch.Poll());
  watch.Watch({dir_ + "/password"});
  ASSERT_TRUE(AtomicWriteFile(file_, "a: 5\n").ok());
  EXPECT_FALSE(watch.Poll());
}

TEST_F(ConfigWatchTest, WhatAReloadReads) {
  Config config;
  config.postgresql.users = {{.name = "a", .password_file = "/p/a"}, {.name = "b"}};
  EXPECT_EQ(WatchedFiles({.file = file_, .flags = {}}, config), (std::vector<std::string>{file_, "/p/a"}));
  config.postgresql.password_source = "/p/own";
  EXPECT_EQ(WatchedFiles({}, config), (std::vector<std::string>{"/p/own", "/p/a"}));
  EXPECT_TRUE(WatchedFiles({}, {}).empty());
  Config redis;
  redis.redis.users_file = dir_ + "/users";
  const std::vector<std::string> alone = {redis.redis.users_file};
  EXPECT_EQ(WatchedFiles({}, redis), alone) << "it is not there";
  ASSERT_TRUE(AtomicWriteFile(dir_ + "/linked", "user a on passwords=/p/a ~*\nuser b on >x\n").ok());
  ASSERT_EQ(symlink((dir_ + "/linked").c_str(), redis.redis.users_file.c_str()), 0);
  EXPECT_EQ(WatchedFiles({}, redis), (std::vector<std::string>{redis.redis.users_file, "/p/a"}));
}

}  // namespace
}  // namespace mainstay::agent
