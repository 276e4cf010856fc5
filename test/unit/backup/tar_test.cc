// Tars of a base backup; made here as PostgreSQL makes them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/backup/postgres/tar_reader.h"
#include "test/store/storage_process.h"
#include "test/unit/backup/tars.h"

namespace mainstay::backup {
namespace {

using store::TempDir;

const std::string kEnd(1024, '\0');

absl::Status Unpack(const std::string& tar, const std::string& dir, size_t step = 700) {
  TarReader reader(dir);
  for (size_t at = 0; at < tar.size(); at += step) {
    const absl::Status status = reader.Write(absl::string_view(tar).substr(at, step));
    if (!status.ok()) return status;
  }
  return reader.Finish();
}

TEST(TarReader, FilesDirectoriesLinks) {
  const std::string content(1300, 'c');
  const std::string tar = TarHeader("base/", '5', 0) + TarHeader("base/1/a", '0', content.size()) +
                          Padded(content) + TarHeader("empty", '0', 0) +
                          TarHeader("pg_tblspc/16385", '2', 0, "/elsewhere") +
                          TarHeader("./global/pg_control", '0', 3) + Padded("abc") + kEnd;
  for (const size_t step : {size_t{1}, size_t{511}, size_t{512}, tar.size()}) {
    const TempDir dir;
    ASSERT_EQ(Unpack(tar, dir.path(), step), absl::OkStatus());
    EXPECT_EQ(ReadFile(dir.path() + "/base/1/a", 5000).value(), content);
    EXPECT_EQ(ReadFile(dir.path() + "/empty", 5000).value(), "");
    EXPECT_EQ(ReadFile(dir.path() + "/global/pg_control", 5000).value(), "abc");
    EXPECT_EQ(std::filesystem::read_symlink(dir.path() + "/pg_tblspc/16385"), "/elsewhere");
  }
}

TEST(TarReader, NothingLeavesTheDirectory) {
  const TempDir outside;
  for (const std::string& tar :
       {TarHeader("../x", '0', 0), TarHeader("a/../../x", '0', 0), TarHeader("/tmp/x", '0', 0),
        TarHeader("", '0', 0), TarHeader("l", '2', 0, outside.path()) + TarHeader("l/x", '0', 0),
        TarHeader("l", '2', 0, outside.path() + "/x") + TarHeader("l", '0', 0), TarHeader("dev", '3', 0)}) {
    const TempDir dir;
    EXPECT_FALSE(Unpack(tar + kEnd, dir.path()).ok());
  }
  EXPECT_TRUE(std::filesystem::is_empty(outside.path()));
}

TEST(TarReader, WhatIsCutOrDamagedIsNoticed) {
  const std::string tar = TarHeader("a", '0', 600) + Padded(std::string(600, 'a')) + kEnd;
  for (const size_t size : {size_t{0}, size_t{100}, size_t{512}, size_t{900}, size_t{1200}, size_t{1536}}) {
    const TempDir dir;
    EXPECT_TRUE(absl::IsDataLoss(Unpack(tar.substr(0, size), dir.path()))) << size;
  }
  std::string bad = tar;
  bad[0] = 'b';
  const TempDir dir;
  EXPECT_TRUE(absl::IsDataLoss(Unpack(bad, dir.path())));
}

TEST(TarHeader, LargeFiles) {
  std::string h = TarHeader("a", '0', 0);
  h.replace(124, 12, std::string("\x80\0\0\0\0\0\0\x02\0\0\0\x05", 12));
  h.replace(148, 8, "        ");
  unsigned sum = 0;
  for (const char c : h) sum += static_cast<unsigned char>(c);
  char number[16];
  snprintf(number, sizeof number, "%06o", sum);
  h.replace(148, 6, number, 6);
  const auto entry = ParseTarHeader(h);
  ASSERT_TRUE(entry.ok()) << entry.status();
  EXPECT_EQ(entry->size, (uint64_t{2} << 32) + 5);
}

}  // namespace
}  // namespace mainstay::backup
