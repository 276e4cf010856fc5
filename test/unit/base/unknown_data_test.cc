// Which neighbours of an empty data directory keep a member from bootstrapping. Here "data" is a folder with a file DB.
#include "lib/base/unknown_data.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/mount.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

namespace mainstay {
namespace {

using ::testing::HasSubstr;

bool HasDbFile(const std::string& /*dir*/, const std::vector<std::string>& names) {
  return std::find(names.begin(), names.end(), "DB") != names.end();
}

class UnknownData : public ::testing::Test {
 protected:
  void SetUp() override {
    root_ = ::testing::TempDir() + "mainstay_volume_XXXXXX";
    ASSERT_NE(mkdtemp(root_.data()), nullptr);
  }
  void TearDown() override {
    umount2(root_.c_str(), MNT_DETACH);
    std::filesystem::remove_all(root_);
  }

  void Put(const std::string& file) const {
    const std::filesystem::path path = root_ + "/" + file;
    std::filesystem::create_directories(path.parent_path());
    ASSERT_TRUE(std::ofstream(path).good());
  }
  std::string Refusal() const {
    const DataLayout layout = {"db.data_dir", HasDbFile,
                               [](absl::string_view name) { return name == "kept"; }};
    return std::string(CheckNoUnknownData(root_ + "/own", layout).message());
  }

  std::string root_;
};

// As a hostPath or local volume is: the device is the parent's.
class UnknownDataOnAVolume : public UnknownData {
 protected:
  void SetUp() override {
    UnknownData::SetUp();
    if (mount(root_.c_str(), root_.c_str(), nullptr, MS_BIND, nullptr) != 0)
      GTEST_SKIP() << "needs root: a mount";
  }
};

TEST_F(UnknownData, NeighboursOnAMachineDoNotCount) {
  Put("main/DB");
  EXPECT_EQ(Refusal(), "");
}

TEST_F(UnknownData, DataInsideTheDataDirectoryAlwaysCount) {
  Put("own/kept/DB");
  EXPECT_EQ(Refusal(), "");
  Put("own/node/DB");
  Put("own.mainstay.shared-volume");
  EXPECT_THAT(Refusal(), HasSubstr(root_ + "/own/node has"));
  EXPECT_THAT(Refusal(), HasSubstr("move them away"));
}

TEST_F(UnknownDataOnAVolume, LayoutsOfOtherChartsAreNamed) {
  for (const std::string folder : {"", "/data", "/pgroot/data", "/sub/18/docker"}) {
    Put("." + folder + "/DB");
    EXPECT_THAT(Refusal(), HasSubstr("but " + root_ + folder + " has"));
    std::filesystem::remove(root_ + folder + "/DB");
    EXPECT_EQ(Refusal(), "");
  }
}

TEST_F(UnknownDataOnAVolume, TheFileThatItNamesEndsTheWait) {
  Put("data/DB");
  EXPECT_THAT(Refusal(), HasSubstr("`touch " + root_ + "/own.mainstay.shared-volume`"));
  Put("own.mainstay.shared-volume");
  EXPECT_EQ(Refusal(), "");
}

TEST_F(UnknownDataOnAVolume, WhatMainstayOrTheFileSystemPutThereDoesNotCount) {
  for (const char* file :
       {"own.new/DB", "own.old-1800000000/DB", "own.mainstay.former/DB", "own.bak/DB", "lost+found/1/DB",
        ".snapshot/daily/DB", "b/DB", "b.new/DB", "b.mainstay.lock", "c/data/DB", "c/data.mainstay"})
    Put(file);
  Put("far/a/b/c/DB");
  std::filesystem::create_directory_symlink(root_ + "/far/a/b/c", root_ + "/link");
  EXPECT_EQ(Refusal(), "");
}

TEST_F(UnknownDataOnAVolume, ManyOtherFilesHideNothing) {
  for (int i = 0; i < 600; ++i) std::filesystem::create_directories(root_ + "/blobs/" + std::to_string(i));
  Put("data/DB");
  EXPECT_THAT(Refusal(), HasSubstr(root_ + "/data has"));
}

}  // namespace
}  // namespace mainstay
