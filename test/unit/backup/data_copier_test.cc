// A data directory that changes while it is copied. test_local_backup.py compares with real servers.
#include "lib/backup/postgres/data_copier.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <filesystem>

#include "absl/strings/match.h"
#include "lib/backup/cache_restorer.h"
#include "lib/backup/postgres/data_files.h"
#include "lib/backup/postgres/stray_files.h"
#include "lib/backup/postgres/tar_header.h"
#include "lib/backup/postgres/tar_reader.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/wal/crc32c.h"
#include "test/store/storage_process.h"

namespace mainstay::backup {
namespace {

class CopiedData : public testing::Test {
 protected:
  static constexpr uint32_t kStart = 5000;

  CopiedData() { Put("global/pg_control", Control('a')); }

  static std::string Control(char fill) {
    std::string out(288, fill);
    const uint32_t crc = engine::postgres::Crc32c(0, out);
    out.append(reinterpret_cast<const char*>(&crc), 4).resize(kPageBytes);
    return out;
  }
  static std::string Page(uint32_t block, uint32_t lsn = kStart - 1) {
    std::string out = std::string(8, '\0') + std::string(kPageBytes - 8, 'r');
    std::memcpy(&out[4], &lsn, 4);
    const uint16_t checksum = MainstayPageChecksum(out.data(), block);
    std::memcpy(&out[8], &checksum, 2);
    return out;
  }
  static std::string Torn(std::string page) { return page.replace(200, 5, "other"); }

  std::string Path(const std::string& name) const { return from_.path() + "/" + name; }
  void Put(const std::string& name, const std::string& text) const {
    std::filesystem::create_directories(DirName(Path(name)));
    from_.Write(name, text);
  }
  std::string Copied(const std::string& name) const {
    return ReadFile(to_->path() + "/" + name, 1 << 24).value_or("not there");
  }

  absl::Status Copy(bool checksums = true) {
    TarReader tar(to_.emplace().path());
    ManifestWriter manifest([](absl::string_view) { return absl::OkStatus(); });
    const auto sleep = [this](Duration) {
      in_pause_();
      return absl::OkStatus();
    };
    DataCopier copier({from_.path(), 15, checksums, 100, kStart, sleep}, &manifest,
                      [&](absl::string_view piece) {
                        if (absl::StartsWith(piece, "base/5/1")) at_header_();
                        return tar.Write(piece);
                      });
    MAINSTAY_RETURN_IF_ERROR(copier.Copy());
    MAINSTAY_RETURN_IF_ERROR(copier.Finish("label"));
    return tar.Finish();
  }

  store::TempDir from_;
  std::optional<store::TempDir> to_;
  std::function<void()> in_pause_ = [] {}, at_header_ = [] {};
};

TEST_F(CopiedData, TheKernelCachesWhatItCachedBefore) {
  constexpr int kSize = (9 << 20) + 100;
  Put("base/5/1", std::string(kSize, 'r'));
  const UniqueFd fd(open(Path("base/5/1").c_str(), O_RDONLY | O_CLOEXEC));
  ASSERT_EQ(fsync(fd.get()), 0);
  ASSERT_EQ(posix_fadvise(fd.get(), 2 << 20, 0, POSIX_FADV_DONTNEED), 0);
  const auto cached_bytes = [&] {
    const std::vector<unsigned char> pages = CachedPages(fd.get(), kSize);
    return static_cast<double>(std::count(pages.begin(), pages.end(), 1) * getpagesize());
  };
  if (cached_bytes() != 2 << 20) GTEST_SKIP() << "this file system takes no advice about its cache";
  ASSERT_TRUE(Copy(false).ok());
  EXPECT_NEAR(cached_bytes(), 2 << 20, 1 << 20);  // it is only advice
}

TEST_F(CopiedData, AFileShrinksOrGrows) {
  Put("base/5/1", Page(0) + Page(1));
  at_header_ = [&] { Put("base/5/1", Page(0)); };
  ASSERT_TRUE(Copy().ok());
  EXPECT_TRUE(Copied("base/5/1") == Page(0) + std::string(kPageBytes, '\0'));
  at_header_ = [&] { Put("base/5/1", Page(0) + Page(1)); };
  ASSERT_TRUE(Copy().ok());
  EXPECT_TRUE(Copied("base/5/1") == Page(0));
}

TEST_F(CopiedData, DatabasesAreDropped) {
  for (const char* name : {"base/4/1", "base/5/10", "base/5/11", "base/5/12", "base/6/1"}) Put(name, Page(0));
  at_header_ = [&] { std::filesystem::remove_all(Path("base")); };
  EXPECT_TRUE(Copy().ok());
}

TEST_F(CopiedData, PagesThatAreBeingWritten) {
  Put("base/5/1", Torn(Page(0, kStart)) + Torn(Page(1)));
  in_pause_ = [&] { Put("base/5/1", Page(0, kStart) + Page(1)); };
  ASSERT_TRUE(Copy().ok());
  EXPECT_TRUE(Copied("base/5/1") == Torn(Page(0, kStart)) + Page(1)) << "the WAL repairs the first only";
}

TEST_F(CopiedData, ADamagedPageIsNamed) {
  Put("base/5/1_vm.2", Page(200) + Page(201));
  EXPECT_TRUE(Copy().ok());
  for (const std::string& bad : {Torn(Page(201)), Page(1), std::string(kPageBytes, 'x')}) {
    Put("base/5/1_vm.2", Page(200) + bad);
    EXPECT_THAT(Copy().ToString(), testing::HasSubstr("DATA_LOSS: page 1 of " + Path("base/5/1_vm.2")));
  }
  EXPECT_TRUE(Copy(false).ok()) << "a server without checksums";
}

TEST_F(CopiedData, ACopyThatIsNamedLikeASegmentIsNoDamage) {
  for (const char* name : {"base/5/1", "base/5/1.1", "base/5/1.20261224"}) Put(name, Page(0));
  Put("base/5/1.0", Page(7));
  EXPECT_EQ(Copy(), absl::OkStatus());
  std::filesystem::resize_file(Path("base/5/1"), 100 * kPageBytes);
  EXPECT_THAT(Copy().ToString(), testing::HasSubstr("page 0 of " + Path("base/5/1.1"))) << "now it is one";
}

TEST_F(CopiedData, ADrillRemovesOnlyWhatIsNoFileOfTheServer) {
  const auto own = {
      "base/5/1",    "base/5/1.1", "base/5/1_vm",       "base/5/PG_VERSION",    "global/pg_filenode.map",
      "global/1262", "notes.bak",  "space/PG_15_1/5/2", "space/PG_14_1/5/2.bak"};
  const auto strays = {"base/5/1.bak", "base/5/1.7",   "base/5/1_vm.1",
                       "base/5.old/1", "global/notes", "space/PG_15_1/5/2.bak"};
  for (const auto& names : {own, strays})
    for (const char* name : names) Put(name, Page(0));
  Put("base/5/1", Page(0) + Page(1));
  std::filesystem::create_directory(Path("pg_tblspc"));
  std::filesystem::create_symlink("../space", Path("pg_tblspc/9"));
  ASSERT_EQ(RemoveStrayFiles(from_.path(), 15, 2 * kPageBytes), absl::OkStatus());
  for (const char* name : own) EXPECT_TRUE(std::filesystem::exists(Path(name))) << name;
  for (const char* name : strays) EXPECT_FALSE(std::filesystem::exists(Path(name))) << name;
}

TEST_F(CopiedData, TheControlFileIsReadLastAndWhole) {
  Put("base/5/1", Page(0));
  at_header_ = [&] { Put("global/pg_control", Torn(Control('b'))); };
  EXPECT_TRUE(absl::IsDataLoss(Copy()));
  in_pause_ = [&] { Put("global/pg_control", Control('b')); };
  ASSERT_TRUE(Copy().ok());
  EXPECT_TRUE(Copied("global/pg_control") == Control('b'));
}

TEST_F(CopiedData, WhatPeopleLeaveThere) {
  const std::string text(kPageBytes, 'x');
  for (const char* name : {"base/5/1.bak", "base/5.old/1", "notes/pg_wal/1", "backup_label"}) Put(name, text);
  ASSERT_EQ(mkfifo(Path("pipe").c_str(), 0600), 0);
  std::filesystem::create_symlink("notes", Path("log"));
  std::filesystem::create_symlink("not-mounted", Path("pg_wal"));
  ASSERT_TRUE(Copy().ok());
  for (const char* name : {"base/5/1.bak", "base/5.old/1", "notes/pg_wal/1"})
    EXPECT_TRUE(Copied(name) == text) << name;
  EXPECT_EQ(Copied("backup_label"), "label");
  EXPECT_TRUE(std::filesystem::is_directory(to_->path() + "/pg_wal/archive_status"));
  std::filesystem::create_symlink("../notes", Path("base/6"));
  EXPECT_THAT(Copy().ToString(), testing::HasSubstr("base/6 is a symbolic link"));
}

TEST(TarHeader, LargeNumbersAndLongNames) {
  struct stat file {};
  file.st_uid = 1000660000;  // OpenShift's
  for (const off_t size : {off_t{0}, (off_t{1} << 33) - 1, off_t{1} << 33}) {
    file.st_size = size;
    EXPECT_EQ(ParseTarHeader(*MakeTarHeader(std::string(99, 'n'), file))->size, size);
  }
  EXPECT_FALSE(MakeTarHeader(std::string(100, 'n'), file).ok());
}

TEST(WalRanges, AcrossFailovers) {
  const engine::postgres::Lineage lineage{6, {{1, 100}, {2, 200}, {4, 300}}};
  EXPECT_THAT(WalRanges(lineage, {2, 150, 200}), testing::ElementsAre(WalRange{2, 150, 200}));
  EXPECT_THAT(WalRanges(lineage, {2, 150, 350}),
              testing::ElementsAre(WalRange{2, 150, 200}, WalRange{4, 200, 300}, WalRange{6, 300, 350}));
}

TEST(DataFiles, MountsThatOnlyTheServerMaySee) {
  const auto hides = [](const std::string& point) {
    return HasMountInside("1 1 8:1 / / rw - ext4 a rw\n2 1 8:2 / " + point + " rw - ext4 b rw\n", "/my data");
  };
  EXPECT_TRUE(hides("/my\\040data/base/5"));
  for (const char* point : {"/my\\040data", "/my\\040data2/base", "/my\\040data/pg_wal"})
    EXPECT_FALSE(hides(point)) << point;
}

TEST(BackupLabel, HasItsFieldsOrZeroes) {
  const BackupLabel label = ParseBackupLabel(
      "START WAL LOCATION: 1/4000028 (file 000000030000000100000004)\nCHECKPOINT LOCATION: 1/4000060\n"
      "START TIME: 2026-12-24 11:33:11 UTC\nLABEL: mainstay by hand\nSTART TIMELINE: 3\n");
  EXPECT_EQ(label.start_lsn, 0x104000028u);
  EXPECT_EQ(label.start_timeline, 3u);
  EXPECT_EQ(label.name, "mainstay by hand");
  const BackupLabel damaged = ParseBackupLabel("START WAL LOCATION: 1/\nSTART TIMELINE: 99999999999\nLABEL");
  EXPECT_EQ(damaged.start_lsn, 0u);
  EXPECT_EQ(damaged.start_timeline, 0u);
  EXPECT_EQ(damaged.name, "");
}

}  // namespace
}  // namespace mainstay::backup
