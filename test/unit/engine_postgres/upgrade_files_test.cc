// The files of a major upgrade: the kit that a standby applies to its own data, and what is left beside them.
#include "lib/engine/postgres/datadir/upgrade_files.h"

#include <stdlib.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>

#include "gtest/gtest.h"
#include "lib/base/file.h"
#include "lib/engine/postgres/datadir/upgrade_kit.h"

namespace mainstay::engine::postgres {
namespace {

namespace fs = std::filesystem;

class UpgradeFiles : public testing::Test {
 protected:
  void SetUp() override {
    base_ = testing::TempDir() + "/upgrade-XXXXXX";
    ASSERT_NE(mkdtemp(base_.data()), nullptr);
    for (const std::string member : {"a", "b"}) {
      Put(member + "/data/PG_VERSION", "15\n");
      Put(member + "/data/global/pg_control", "former-1");
      Put(member + "/data/base/5/100", "rows of " + member);
      Put(member + "/fast/PG_15_1/5/200", "fast rows of " + member);
      fs::create_directories(At(member + "/data/pg_tblspc"));
      fs::create_symlink(At(member + "/fast"), At(member + "/data/pg_tblspc/77"));
    }
    Put("a/data/base/5/100_fsm", "a map that only the primary has");
    Put("a/data/base/5/300", "unlogged rows");
    Put("a/data.mainstay.upgrade/PG_VERSION", "18\n");
    Put("a/data.mainstay.upgrade/global/pg_control", "upgraded");
    Put("a/data.mainstay.upgrade/base/6/300_init", "");
    Put("a/data.mainstay.upgrade/pg_wal/000000010000000000000003", wal_);
    Put("a/data.mainstay.upgrade/server.key", "the primary's own");
    fs::create_directories(At("a/data.mainstay.upgrade/pg_tblspc"));
    fs::create_symlink(At("a/fast"), At("a/data.mainstay.upgrade/pg_tblspc/77"));
    for (const std::string file : {"100", "100_fsm", "300"})
      fs::create_hard_link(At("a/data/base/5/" + file), At("a/data.mainstay.upgrade/base/6/" + file));
    fs::create_directories(At("a/fast/PG_18_1/6"));
    fs::create_hard_link(At("a/fast/PG_15_1/5/200"), At("a/fast/PG_18_1/6/200"));
    ASSERT_TRUE(WriteKit({"1", "2", 100, 220}, At("a/data"), At("a/data.mainstay.upgrade"), {}).ok());
    Put("b/data.mainstay.upgrade/mainstay.kit", Get("a/data.mainstay.upgrade/mainstay.kit"));
  }
  void TearDown() override { fs::remove_all(base_); }

  std::string At(const std::string& path) const { return base_ + "/" + path; }
  void Put(const std::string& path, const std::string& text) const {
    fs::create_directories(DirName(At(path)));
    std::ofstream(At(path)) << text;
  }
  std::string Get(const std::string& path) const { return ReadFile(At(path), 8 << 20).value_or("missing"); }
  absl::Status Apply() const { return ApplyKit(At("b/data"), At("b/data.mainstay.upgrade")); }
  DataDir Primary() const { return DataDir(At("a/data"), "a"); }
  static MonoTime Soon() { return BootClock().Now() + std::chrono::seconds(30); }

  std::string base_;
  const std::string wal_ = "checkpoint" + std::string(4 << 20, '\0');
};

TEST_F(UpgradeFiles, AStandbyLinksItsOwnTables) {
  ASSERT_EQ(Apply(), absl::OkStatus());
  EXPECT_TRUE(fs::equivalent(At("b/data/base/5/100"), At("b/data.mainstay.upgrade/base/6/100")));
  EXPECT_EQ(Get("b/data.mainstay.upgrade/pg_tblspc/77/PG_18_1/6/200"), "fast rows of b");
  EXPECT_EQ(Get("b/data.mainstay.upgrade/global/pg_control"), "upgraded");
  EXPECT_EQ(Get("b/data.mainstay.upgrade/base/6/300"), "missing");
  EXPECT_EQ(Get("b/data.mainstay.upgrade/server.key"), "missing");
  EXPECT_TRUE(Get("b/data.mainstay.upgrade/pg_wal/000000010000000000000003") == wal_);
  const std::string kit = Get("b/data.mainstay.upgrade/mainstay.kit");
  EXPECT_LT(kit.size(), wal_.size() / 8);
  EXPECT_EQ(kit.find("rows"), std::string::npos);
  EXPECT_EQ(ParseKitHeader(kit)->checkpoint, 100u);
}

TEST_F(UpgradeFiles, AStandbyTakesTheFilesThatWereWrittenFromThePrimary) {
  const fs::file_time_type stopped = fs::last_write_time(At("a/data/base/5/100")) - std::chrono::seconds(1);
  fs::last_write_time(At("a/data/base/5/100"), stopped);
  const TableFiles before = *TableFiles::Read(At("a/data"));
  EXPECT_TRUE(TableFiles::Read(At("a/data"))->LinkedAndChangedSince(before).empty());
  Put("a/data/base/5/100", "ROWS OF A");
  Put("a/data/base/5/100.1", "a new segment");
  fs::create_hard_link(At("a/data/base/5/100.1"), At("a/data.mainstay.upgrade/base/6/100.1"));
  Put("a/data/global/pg_control", "not linked");
  const auto changed = TableFiles::Read(At("a/data"))->LinkedAndChangedSince(before);
  EXPECT_EQ(changed, (std::map<std::string, uint64_t>{{"base/5/100", 9}, {"base/5/100.1", 13}}));

  const Repairs repairs{150020, {16384, 20000}, {"a warning"}};
  Put("a/data.mainstay.upgrade/mainstay.repair", FormatRepairs(repairs));
  fs::remove(At("a/data.mainstay.upgrade/mainstay.kit"));
  ASSERT_TRUE(WriteKit({"1", "2", 100, 220}, At("a/data"), At("a/data.mainstay.upgrade"), changed).ok());
  Put("b/data.mainstay.upgrade/mainstay.kit", Get("a/data.mainstay.upgrade/mainstay.kit"));
  ASSERT_EQ(Apply(), absl::OkStatus());
  EXPECT_EQ(Get("b/data.mainstay.upgrade/base/6/100"), "ROWS OF A");
  EXPECT_EQ(Get("b/data.mainstay.upgrade/base/6/100.1"), "a new segment");
  EXPECT_EQ(Get("b/data/base/5/100"), "rows of b");
  EXPECT_EQ(Get("b/data.mainstay.upgrade/pg_tblspc/77/PG_18_1/6/200"), "fast rows of b");
  EXPECT_EQ(*LoadRepairs(At("b/data.mainstay.upgrade")), repairs);
}

TEST_F(UpgradeFiles, TimesInWholeSecondsAreNoticed) {
  const std::string file = At("a/fast/PG_15_1/5/200");
  fs::last_write_time(file, std::chrono::ceil<std::chrono::seconds>(fs::file_time_type::clock::now()));
  EXPECT_TRUE(TableFiles::Read(At("a/data"))->HasCoarseTimes());
}

TEST_F(UpgradeFiles, AListOfRepairsWithoutItsEndIsDamaged) {
  const std::string text = FormatRepairs({150020, {16384, 20000}, {}});
  for (size_t size = 0; size < text.size(); ++size)
    EXPECT_TRUE(absl::IsDataLoss(ParseRepairs(text.substr(0, size)).status())) << size;
}

TEST_F(UpgradeFiles, AMissingTableFails) {
  fs::remove(At("b/data/base/5/100"));
  EXPECT_TRUE(absl::IsNotFound(Apply()));
}

TEST_F(UpgradeFiles, AChangedByteFails) {
  std::string kit = Get("b/data.mainstay.upgrade/mainstay.kit");
  kit[kit.find("checkpoint")] = 'C';
  Put("b/data.mainstay.upgrade/mainstay.kit", kit);
  EXPECT_TRUE(absl::IsDataLoss(Apply()));
}

TEST_F(UpgradeFiles, AKitWithoutItsEndFails) {
  const std::string kit = Get("b/data.mainstay.upgrade/mainstay.kit");
  Put("b/data.mainstay.upgrade/mainstay.kit", kit.substr(0, kit.rfind("E ")));
  EXPECT_TRUE(absl::IsDataLoss(Apply()));
}

TEST_F(UpgradeFiles, APathCannotLeaveTheDirectory) {
  Put("b/data.mainstay.upgrade/mainstay.kit", "mainstay-kit 1 1 2 3 4\nD ../outside\n");
  EXPECT_TRUE(absl::IsDataLoss(Apply()));
  EXPECT_FALSE(fs::exists(At("b/outside")));
}

TEST_F(UpgradeFiles, DataThatPgUpgradeDisabledAreNotEmpty) {
  ASSERT_TRUE(Primary().GenerateNonce(At("a/data")).ok());
  fs::rename(At("a/data/global/pg_control"), At("a/data/global/pg_control.old"));
  EXPECT_FALSE(Primary().Empty());
  ASSERT_TRUE(EnableAgain(Primary()).ok());
  EXPECT_EQ(Get("a/data/global/pg_control"), "former-1");
}

TEST_F(UpgradeFiles, AnAbandonedUpgradeGoesWithItsPartOfTheTablespace) {
  EXPECT_TRUE(absl::IsFailedPrecondition(CheckTablespacesFree(Primary(), 18)));
  ASSERT_TRUE(RemoveOtherMajor(Primary(), Primary().Upgraded(), Soon()).ok());
  EXPECT_TRUE(CheckTablespacesFree(Primary(), 18).ok());
  EXPECT_FALSE(fs::exists(Primary().Upgraded()));
  EXPECT_EQ(Get("a/fast/PG_15_1/5/200") + Get("a/data/base/5/100"), "fast rows of arows of a");
}

// The shim has exchanged the two directories, and died before it renamed the former one.
TEST_F(UpgradeFiles, FormerDataCanNeverStartOrBeSwappedIn) {
  for (const char* marker : {kUpgradedFile, kLinkedFile}) Put(std::string("a/data") + marker, "");
  fs::rename(At("a/data"), At("a/aside"));
  fs::rename(At("a/data.mainstay.upgrade"), At("a/data"));
  fs::rename(At("a/aside"), At("a/data.mainstay.upgrade"));
  EXPECT_EQ(UpgradedId(Primary()), "");
  ASSERT_TRUE(RetireFormer(Primary()).ok());
  EXPECT_EQ(Get("a/data.mainstay.former/global/pg_control"), "missing");
  EXPECT_EQ(Get("a/data.mainstay.former/PG_VERSION"), "15\n");
  ASSERT_TRUE(RemoveOtherMajor(Primary(), Primary().Former(), Soon()).ok());
  EXPECT_FALSE(fs::exists(At("a/fast/PG_15_1")));
  EXPECT_EQ(Get("a/data/pg_tblspc/77/PG_18_1/6/200"), "fast rows of a");
}

TEST_F(UpgradeFiles, TheUsersFilesAreCarriedOver) {
  for (const char* name :
       {"postgresql.conf", "conf.d/more.conf", "postmaster.pid", "standby.signal", "mainstay.nonce"})
    Put(std::string("b/data/") + name, "b's");
  Put("b/data/postgresql.auto.conf", "work_mem = 1MB\n");
  ASSERT_TRUE(CarryOwnFiles(At("b/data"), At("b/data.mainstay.upgrade"), "fsync = off\n").ok());
  EXPECT_EQ(Get("b/data.mainstay.upgrade/postgresql.conf") + Get("b/data.mainstay.upgrade/conf.d/more.conf"),
            "b'sb's");
  EXPECT_EQ(Get("b/data.mainstay.upgrade/postgresql.auto.conf"), "work_mem = 1MB\nfsync = off\n");
  EXPECT_EQ(Get("b/data/postgresql.auto.conf"), "work_mem = 1MB\n");
  for (const char* name : {"postmaster.pid", "standby.signal", "mainstay.nonce", "PG_VERSION", "base"})
    EXPECT_FALSE(fs::exists(At(std::string("b/data.mainstay.upgrade/") + name))) << name;
}

}  // namespace
}  // namespace mainstay::engine::postgres
