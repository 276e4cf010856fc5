// pg_wal is a link to another volume: where the log of the next copy goes, and what goes with the former one.
#include "lib/engine/postgres/datadir/wal_volume.h"

#include <stdlib.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "gtest/gtest.h"

namespace mainstay::engine::postgres {
namespace {

namespace fs = std::filesystem;

class WalVolume : public testing::Test {
 protected:
  void SetUp() override {
    std::string name = testing::TempDir() + "/wal-volume-XXXXXX";
    ASSERT_NE(mkdtemp(name.data()), nullptr);
    base_ = name;
    data_ = base_ + "/data";
    fs::create_directories(data_);
  }
  void TearDown() override { fs::remove_all(base_); }
  std::string Fill(const std::string& name) const {
    const std::string folder = base_ + "/volume/" + name;
    fs::create_directories(folder + "/archive_status");
    std::ofstream(folder + "/000000010000000000000004") << "x";
    std::ofstream(folder + "/00000002.history") << "x";
    return folder;
  }
  void Link(const std::string& target) const {
    fs::remove(data_ + "/pg_wal");
    fs::create_symlink(target, data_ + "/pg_wal");
  }
  std::string Next() const {
    return WalFolderForCopy(data_, BootClock().Now() + std::chrono::seconds(10)).value_or("refused");
  }
  std::string base_, data_;
};

TEST_F(WalVolume, FolderNumbersAlternate) {
  fs::create_directories(data_ + "/pg_wal");
  EXPECT_EQ(Next(), "") << "in the data directory";
  fs::remove(data_ + "/pg_wal");
  Link(Fill("wal"));
  EXPECT_EQ(Next(), base_ + "/volume/wal.mainstay-1");
  Link(Fill("wal.mainstay-1"));
  Fill("wal.mainstay-2");  // of a copy that was interrupted
  EXPECT_EQ(Next(), base_ + "/volume/wal.mainstay-2");
  EXPECT_FALSE(fs::exists(base_ + "/volume/wal.mainstay-2"));
  Link("../volume/wal.mainstay-1");
  EXPECT_EQ(LinkedWal(data_), fs::canonical(base_).string() + "/volume/wal.mainstay-1");
}

TEST_F(WalVolume, OtherFilesStay) {
  const std::string folder = Fill("wal");
  std::ofstream(folder + "/notes") << "x";
  EXPECT_TRUE(absl::IsDeadlineExceeded(RemoveWal(folder, MonoTime())));
  ASSERT_TRUE(RemoveWal(folder, BootClock().Now() + std::chrono::seconds(10)).ok());
  EXPECT_FALSE(fs::exists(folder + "/archive_status"));
  EXPECT_TRUE(fs::exists(folder + "/notes"));
}

}  // namespace
}  // namespace mainstay::engine::postgres
