// Room on volumes and folders of tablespaces: what must be known before a good copy is given up.
#include <gtest/gtest.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "lib/engine/common/restore_note.h"
#include "lib/engine/postgres/datadir/tablespaces.h"
#include "lib/engine/postgres/datadir/volumes.h"

namespace mainstay::engine::postgres {
namespace {

namespace fs = std::filesystem;

constexpr uint64_t kMb = uint64_t{1} << 20;

absl::StatusOr<Volume> Fake(const std::string& path) {
  if (path.rfind("/small", 0) == 0) return Volume{1, 100 * kMb, 1000 * kMb};
  if (path.rfind("/full", 0) == 0) return Volume{2, 3 * kMb, 900 * kMb};
  if (path.rfind("/tiny", 0) == 0) return Volume{3, 8 * kMb, 20 * kMb};
  return absl::NotFoundError(path);
}

TEST(RoomTest, WhatOneVolumeNeedsIsAddedUp) {
  EXPECT_TRUE(CheckRoom({{"/small/pg", 60 * kMb}, {"/unseen", 9000 * kMb}}, Fake).ok());
  const absl::Status status = CheckRoom({{"/small/pg", 60 * kMb}, {"/small/fast", 60 * kMb}}, Fake);
  EXPECT_TRUE(absl::IsResourceExhausted(status));
  EXPECT_EQ(status.message(),
            "a copy of the data needs 120 MB for /small/pg and /small/fast, where 100 MB are free: 20 MB "
            "are missing");
}

TEST(RoomTest, AFullVolumeIsNamedOnce) {
  EXPECT_EQ(FullVolumes({"/small/pg", "/full/pg", "/full/fast", "/tiny", "/unseen"}, Fake),
            "disk full: 3 of 900 MB are free for /full/pg");
}

TEST(RoomTest, APathThatIsNotThereLiesWhereItWouldBeMade) {
  const auto here = VolumeOf("/tmp"), below = VolumeOf("/tmp/not/there/yet");
  ASSERT_TRUE(here.ok() && below.ok());
  EXPECT_EQ(here->id, below->id);
}

class TablespacesTest : public testing::Test {
 protected:
  TablespacesTest() {
    char name[] = "/tmp/mainstay-ts-XXXXXX";
    root_ = mkdtemp(name);
    fast_ = root_ + "/fast";
    data_ = root_ + "/data";
    fs::create_directories(fast_);
    fs::create_directories(data_ + "/pg_tblspc");
  }
  ~TablespacesTest() override { fs::remove_all(root_); }
  void Fill(const std::string& folder, const std::string& version = "PG_15_202209061") {
    fs::create_directories(folder + "/" + version + "/5");
    std::ofstream(folder + "/" + version + "/5/16384") << "rows";
  }
  std::vector<Tablespace> Present() { return *LinkedTablespaces(data_); }
  static MonoTime Soon() { return BootClock().Now() + std::chrono::seconds(10); }

  std::string root_, fast_, data_;
  const CopyFolders folders_{"/b/data", "b", "71"};
};

using RestoreNoteTest = TablespacesTest;

TEST_F(RestoreNoteTest, WarnsForADayAfterTheReplay) {
  constexpr int64_t kThen = 1'800'000'000'000, kDay = 24 * 3600'000;
  const auto warns = [&](int64_t now) {
    return RestoreNoteWarning(data_, now).find("It lacks WAL") != std::string::npos;
  };
  EXPECT_TRUE(RenewRestoreNote(data_, kThen).ok());
  EXPECT_EQ(RestoreNoteWarning(data_, kThen), "");
  ASSERT_TRUE(WriteRestoreNote(data_, "It lacks WAL", kThen).ok());
  EXPECT_TRUE(warns(kThen + kDay - 1));
  EXPECT_FALSE(warns(kThen + kDay));
  ASSERT_TRUE(RenewRestoreNote(data_, kThen + kDay).ok());
  EXPECT_TRUE(warns(kThen + kDay));
  ASSERT_TRUE(WriteRestoreNote(data_, "", kThen + kDay).ok());
  EXPECT_FALSE(warns(kThen + kDay)) << "a later restore lacks nothing";
}

TEST_F(TablespacesTest, AFreeFolderIsUsedItself) {
  EXPECT_EQ(*folders_.Choose(fast_, Present()), fast_);
  EXPECT_EQ(*folders_.Choose(fast_ + "/mainstay-a-71-1", Present()), fast_) << "the leader's own is no model";
  EXPECT_EQ(*folders_.Choose(root_ + "/unseen", Present()), root_ + "/unseen");
}

TEST_F(TablespacesTest, ARestoredOneLiesBesideEachMembersOwnData) {
  const CopyFolders folders(data_, "b", "71");
  const std::string at_a = root_ + "/a/data.restored.tablespaces/16400",
                    here = data_ + ".restored.tablespaces/16400";
  Fill(at_a);
  EXPECT_EQ(*folders.Choose(at_a, Present()), here);
  EXPECT_EQ(*folders.Choose(at_a + "/mainstay-a-71-1", Present()), here);
  Fill(here);
  fs::create_symlink(here, data_ + "/pg_tblspc/16400");
  EXPECT_EQ(*folders.Choose(at_a, Present()), here + "/mainstay-b-71-1");
  const std::string same_path = data_ + ".restored-1.tablespaces/16400";  // as in pods
  EXPECT_EQ(*folders.Choose(same_path, Present()), same_path);
}

TEST_F(TablespacesTest, ThePresentCopyKeepsItsFiles) {
  Fill(fast_);
  fs::create_symlink(fast_, data_ + "/pg_tblspc/16400");
  EXPECT_EQ(*folders_.Choose(fast_, Present()), fast_ + "/mainstay-b-71-1");
  fs::remove(data_ + "/pg_tblspc/16400");
  fs::create_symlink(fast_ + "/mainstay-b-71-1", data_ + "/pg_tblspc/16400");
  EXPECT_EQ(*folders_.Choose(fast_, Present()), fast_ + "/mainstay-b-71-2");
}

TEST_F(TablespacesTest, APresentFolderThatIsNotSeenIsNoFreeOne) {
  fs::create_symlink(root_ + "/unseen", data_ + "/pg_tblspc/16400");
  EXPECT_TRUE(absl::IsFailedPrecondition(folders_.Choose(root_ + "/unseen", Present()).status()));
}

TEST_F(TablespacesTest, OnlyOwnFoldersWithoutALinkAreLeftovers) {
  for (const char* name :
       {"", "/mainstay-b-71-1", "/mainstay-b-71-2", "/mainstay-c-71-1", "/mainstay-b-72-1"})
    Fill(fast_ + name);
  fs::create_symlink(fast_ + "/mainstay-b-71-2", data_ + "/pg_tblspc/16400");
  EXPECT_TRUE(folders_.RemoveLeftovers(fast_, Present(), Soon()).ok());
  EXPECT_FALSE(fs::exists(fast_ + "/mainstay-b-71-1"));
  for (const char* name : {"", "/mainstay-b-71-2", "/mainstay-c-71-1", "/mainstay-b-72-1"})
    EXPECT_TRUE(fs::exists(fast_ + name + "/PG_15_202209061/5/16384")) << name;
}

TEST_F(TablespacesTest, NoRewindWhereACopyLiesBelow) {
  Fill(fast_);
  fs::create_symlink(fast_, data_ + "/pg_tblspc/16400");
  EXPECT_TRUE(CanBeRewound(Present()));
  Fill(fast_ + "/mainstay-c-71-1");
  EXPECT_FALSE(CanBeRewound(Present()));
}

TEST_F(TablespacesTest, AFormerCopyGoesAndNothingElse) {
  Fill(fast_);
  Fill(fast_, "PG_13_202007201");
  Fill(fast_ + "/mainstay-b-71-1");
  fs::create_directories(root_ + "/other");
  std::ofstream(root_ + "/other/file") << "not ours";
  fs::create_symlink(root_ + "/other", fast_ + "/PG_15_202209061/link");
  fs::create_symlink(fast_ + "/mainstay-b-71-1", data_ + "/pg_tblspc/16400");
  EXPECT_TRUE(RemoveCopy(fast_ + "/mainstay-b-71-1", 15, Present(), Soon()).ok());
  EXPECT_TRUE(fs::exists(fast_ + "/mainstay-b-71-1/PG_15_202209061/5/16384")) << "the present data are in it";
  EXPECT_TRUE(absl::IsDeadlineExceeded(RemoveCopy(fast_, 15, Present(), MonoTime())));
  EXPECT_TRUE(RemoveCopy(fast_, 15, Present(), Soon()).ok());
  EXPECT_FALSE(fs::exists(fast_ + "/PG_15_202209061"));
  EXPECT_TRUE(fs::exists(fast_ + "/PG_13_202007201/5/16384"));
  EXPECT_TRUE(fs::exists(root_ + "/other/file"));
}

}  // namespace
}  // namespace mainstay::engine::postgres
