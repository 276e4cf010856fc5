// Whose files are in the data directory, and may something be made over them?
#include "lib/engine/postgres/datadir/datadir.h"

#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <filesystem>
#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "lib/base/file.h"
#include "lib/base/wall_clock.h"

namespace mainstay::engine::postgres {
namespace {

namespace fs = std::filesystem;

class DataDirTest : public testing::Test {
 protected:
  void SetUp() override {
    std::string name = testing::TempDir() + "/datadir-XXXXXX";
    ASSERT_NE(mkdtemp(name.data()), nullptr);
    base_ = name;
  }
  void TearDown() override { fs::remove_all(base_); }

  std::string Path() const { return base_ + "/data"; }
  DataDir Dir() const { return {Path(), "a"}; }
  void Put(const std::string& file, const std::string& text = "") const {
    fs::create_directories(fs::path(Path() + "/" + file).parent_path());
    ASSERT_TRUE(AtomicWriteFile(Path() + "/" + file, text).ok());
  }
  void PutCluster(const std::string& below = "") const {
    Put(below + "PG_VERSION", "15\n");
    Put(below + "global/pg_control", "x");
  }
  std::string Refusal() const {
    EXPECT_FALSE(Dir().Empty());
    const absl::Status status = Dir().CheckData();
    EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
    return std::string(status.message());
  }

  std::string base_;
};

TEST_F(DataDirTest, WhatAVolumePutsThereIsNoData) {
  EXPECT_TRUE(Dir().Empty()) << "absent";
  fs::create_directories(Path() + "/lost+found");
  fs::create_directories(Path() + "/.snapshot");
  EXPECT_TRUE(Dir().Empty());
  EXPECT_TRUE(Dir().CheckData().ok());
}

TEST_F(DataDirTest, ACluster) {
  PutCluster();
  EXPECT_FALSE(Dir().Empty());
  EXPECT_TRUE(Dir().CheckData().ok());
  Put("mainstay.founding");
  EXPECT_TRUE(Dir().Empty()) << "half bootstrapped";
}

TEST_F(DataDirTest, SomebodysFilesAreNoEmptyDirectory) {
  Put("notes");
  EXPECT_NE(Refusal().find("mainstay reinit a"), std::string::npos);
  ASSERT_TRUE(Dir().Set(Marker::kReinit, true).ok());
  EXPECT_TRUE(Dir().Empty()) << "an administrator gave them up";
}

TEST_F(DataDirTest, DataOneOrTwoFoldersFurtherBelowAreNamed) {
  PutCluster("15/main/");
  EXPECT_NE(Refusal().find(Path() + "/15/main has"), std::string::npos);
}

TEST_F(DataDirTest, AnUpgradeThatWasGivenUp) {
  PutCluster();
  fs::rename(Path() + "/global/pg_control", Path() + "/global/pg_control.old");
  EXPECT_NE(Refusal().find("pg_upgrade"), std::string::npos);
}

TEST_F(DataDirTest, AVolumeThatIsNotMounted) {
  fs::create_symlink(base_ + "/volume/data", Path());
  EXPECT_NE(Refusal().find("mount"), std::string::npos);
}

TEST_F(DataDirTest, FilesOfSomebodyElse) {
  if (geteuid() == 0) GTEST_SKIP() << "root may read everything";
  PutCluster();
  fs::permissions(Path(), fs::perms::none);
  const std::string refusal = Refusal();
  fs::permissions(Path(), fs::perms::owner_all);
  EXPECT_NE(refusal.find("chown -R"), std::string::npos);
}

TEST_F(DataDirTest, OursThatLostFilesIsClonedAgain) {
  PutCluster();
  ASSERT_TRUE(Dir().GenerateNonce(Path()).ok());
  fs::remove(Path() + "/PG_VERSION");
  EXPECT_TRUE(Dir().Empty());
}

TEST_F(DataDirTest, AnUnknownMajorIsRefusedByName) {
  PutCluster();
  for (const char* known : {"13\n", "19\n"}) {
    Put("PG_VERSION", known);
    EXPECT_TRUE(Dir().CheckData().ok()) << known;
  }
  for (const std::string major : {"9.6", "12", "20"}) {
    Put("PG_VERSION", major + "\n");
    EXPECT_NE(Refusal().find("from PostgreSQL " + major.substr(0, major.find('.')) + ", but"),
              std::string::npos)
        << Refusal();
  }
}

TEST_F(DataDirTest, ARestoreHasToBeRecoveredFirst) {
  PutCluster();
  Put("recovery.signal");
  EXPECT_TRUE(absl::IsFailedPrecondition(Dir().CheckRecovered()));
  ASSERT_TRUE(Dir().SetRecoverySignal(true).ok());
  EXPECT_TRUE(Dir().CheckRecovered().ok()) << "Mainstay's own, to the end of the log";
  Put("recovery.signal");
  ASSERT_TRUE(Dir().SetStandbySignal(true).ok());
  EXPECT_TRUE(Dir().CheckRecovered().ok()) << "it was a standby since";
}

TEST_F(DataDirTest, OnlyOwnOldDirectoriesAreListed) {
  const int64_t now = UnixMillis() / 1000;
  const auto make = [&](const std::string& name, const std::string& file) {
    fs::create_directories(base_ + "/" + name);
    ASSERT_TRUE(Touch(base_ + "/" + name + "/" + file).ok());
  };
  make(absl::StrCat("data.old-", now), "mainstay.conf");
  make(absl::StrCat("data.old-", now - 1), "mainstay.nonce");
  make(absl::StrCat("data.old-", now - 2), "PG_VERSION");
  make("data.old-20261224", "mainstay.conf");
  make("data.old-before-the-upgrade", "mainstay.conf");
  EXPECT_EQ(Dir().OldDirectories(), (std::vector<std::string>{absl::StrCat(Path(), ".old-", now - 1),
                                                              absl::StrCat(Path(), ".old-", now)}));
}

TEST_F(DataDirTest, TheLockOfASocketGoesOnlyIfNothingListens) {
  const std::string path = Path() + "/.s.PGSQL.5432", lock = path + ".lock";
  Put(".s.PGSQL.5432.lock", "1\n");
  {
    sockaddr_un address{.sun_family = AF_UNIX};
    ASSERT_EQ(path.copy(address.sun_path, sizeof address.sun_path - 1), path.size());
    const UniqueFd server(socket(AF_UNIX, SOCK_STREAM, 0));
    ASSERT_EQ(bind(server.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address), 0);
    ASSERT_EQ(listen(server.get(), 1), 0);
    for (int knocks = 0; knocks < 4; ++knocks) RemoveDeadSocketLock(Path(), 5432);  // until its queue is full
    EXPECT_TRUE(Exists(lock));
  }
  RemoveDeadSocketLock(Path(), 5432);
  EXPECT_FALSE(Exists(lock));
}

}  // namespace
}  // namespace mainstay::engine::postgres
