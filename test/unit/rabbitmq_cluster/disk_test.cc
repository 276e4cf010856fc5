// A member's disk: what counts as data, the note beside them, what a wipe leaves.
#include "lib/rabbitmq/cluster/disk.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "lib/base/random.h"

namespace mainstay::rabbitmq::cluster {
namespace {

namespace fs = std::filesystem;

class DiskTest : public testing::Test {
 protected:
  DiskTest() : dir_(testing::TempDir() + "/disk-" + RandomHex(6)) { fs::create_directories(data()); }
  ~DiskTest() override { fs::remove_all(dir_); }
  std::string data() const { return dir_ + "/rabbit@h"; }
  std::string metadata_path() const { return dir_ + "/mainstay-disk"; }
  void Put(const std::string& name, const std::string& text = "x") {
    fs::create_directories(fs::path(name).parent_path());
    std::ofstream(name) << text;
  }
  const std::string dir_;
};

TEST_F(DiskTest, ANewDiskGetsAnIdAndKeepsIt) {
  Disk a(data(), metadata_path());
  ASSERT_TRUE(a.Open().ok());
  EXPECT_EQ(a.metadata().disk.size(), 16u);
  Disk b(data(), metadata_path());
  ASSERT_TRUE(b.Open().ok());
  EXPECT_EQ(b.metadata().disk, a.metadata().disk);
}

TEST_F(DiskTest, DamagedMetadataIsAnErrorNotANewDisk) {
  Put(metadata_path(), "{\"v\":1,\"disk\":");
  Disk d(data(), metadata_path());
  const absl::Status s = d.Open();
  EXPECT_EQ(s.code(), absl::StatusCode::kDataLoss) << s;
  EXPECT_NE(s.message().find(metadata_path()), absl::string_view::npos) << s;
}

TEST_F(DiskTest, WhatRabbitTakesForBlankIsBlank) {
  Disk d(data(), metadata_path());
  EXPECT_FALSE(*d.HasData());
  for (const char* f :
       {"cluster_nodes.config", "nodes_running_at_shutdown", "quorum/names.dets", "lost+found/x"})
    Put(data() + "/" + f);
  EXPECT_FALSE(*d.HasData());
  Put(data() + "/schema.DAT");
  EXPECT_TRUE(*d.HasData());
  fs::remove_all(data());
  EXPECT_FALSE(*d.HasData());
}

TEST_F(DiskTest, ReadsTheNodesRunningAtShutdown) {
  Disk d(data(), metadata_path());
  EXPECT_TRUE(d.AtShutdown()->empty());
  Put(data() + "/nodes_running_at_shutdown", "[rabbit@b,rabbit@a].\n");
  EXPECT_EQ(*d.AtShutdown(), (std::vector<std::string>{"rabbit@a", "rabbit@b"}));
  Put(data() + "/nodes_running_at_shutdown", "[rabbit@");
  EXPECT_FALSE(d.AtShutdown().ok());
}

TEST_F(DiskTest, AWipeTakesTheDataAndMakesAnotherDisk) {
  Disk d(data(), metadata_path());
  ASSERT_TRUE(d.Open().ok());
  DiskMetadata n = d.metadata();
  n.begun = DataOrigin::kJoin;
  ASSERT_TRUE(d.Write(n).ok());
  Put(data() + "/schema.DAT");
  Put(data() + "-feature_flags");
  ASSERT_TRUE(d.Wipe().ok());
  EXPECT_FALSE(*d.HasData());
  EXPECT_FALSE(fs::exists(data() + "-feature_flags"));
  EXPECT_NE(d.metadata().disk, n.disk);
  EXPECT_EQ(d.metadata().begun, DataOrigin::kNo);
}

}  // namespace
}  // namespace mainstay::rabbitmq::cluster
