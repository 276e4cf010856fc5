// Names on the storage.
#include "lib/backup/postgres/layout.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/wall_clock.h"

namespace mainstay::backup {
namespace {

constexpr uint64_t kUsualSegment = 16 << 20;

TEST(Layout, IdsSortByTime) {
  const std::string id = NewId(*ParseUtc("2026-12-24T00:15:00Z"));
  EXPECT_TRUE(IsId(id)) << id;
  EXPECT_EQ(id.substr(0, 17), "20261224t001500z_");
  EXPECT_LT(id, NewId(*ParseUtc("2026-12-24T00:15:01Z")));
  for (const char* text :
       {"", "20261224t001500z", "20261224T001500Z_7f3a", "20261224t001500z_7f3/", "archive.json"})
    EXPECT_FALSE(IsId(text)) << text;
}

TEST(Layout, WalObjects) {
  const std::string file = "0000000200000012000000A5";
  const auto segment = ParseWalObject(SegmentObject(file), kUsualSegment);
  ASSERT_TRUE(segment);
  EXPECT_EQ(segment->timeline, 2u);
  EXPECT_EQ(segment->start, (uint64_t{0x12} << 32) + 0xA5 * kUsualSegment);
  const auto tail = ParseWalObject(TailObject(file, 0x100, 0x1c2f0, 1766535300123), kUsualSegment);
  ASSERT_TRUE(tail);
  EXPECT_EQ(tail->kind, WalObject::Kind::kTail);
  EXPECT_EQ(tail->from, 0x100u);
  EXPECT_EQ(tail->to, 0x1c2f0u);
  EXPECT_EQ(tail->unix_ms, 1766535300123);
  EXPECT_EQ(FileOf(*tail, kUsualSegment), file);
  EXPECT_EQ(ParseWalObject(HistoryObject(2), kUsualSegment)->timeline, 2u);
  for (const char* name : {"wal/", "wal/0000000200000012000000A5", "wal/0000000200000012000000a5.zst",
                           "wal/000000020000001200000100.zst", "wal/0000000000000012000000A5.zst",
                           "wal/0000000200000012000000A5.tail/x.zst", "base/x.zst", "wal/2.history",
                           "wal/0000000200000012000000A5.tail/00000100-00000100-1.zst",
                           "wal/0000000200000012000000A5.tail/00000000-01000001-1.zst"}) {
    EXPECT_FALSE(ParseWalObject(name, kUsualSegment)) << name;
  }
}

TEST(Layout, ASegmentWithASwitchIsTheNextTimelines) {
  const engine::postgres::Lineage lineage{3, {{1, 5 * kUsualSegment + 100, ""}, {2, 8 * kUsualSegment, ""}}};
  const auto of = [&](uint64_t n) { return TimelineOfSegment(lineage, n * kUsualSegment, kUsualSegment); };
  EXPECT_EQ(of(4), 1u);
  EXPECT_EQ(of(5), 2u) << "left in the middle";
  EXPECT_EQ(of(7), 2u);
  EXPECT_EQ(of(8), 3u) << "left at its very beginning";
  EXPECT_EQ(of(9), 3u);
}

TEST(Layout, ArchiveInfo) {
  ArchiveInfo info{"pg",          "20261224t001500z_7f3a", "7312",        150020,
                   kUsualSegment, 3 * kUsualSegment,       1766535300123, "",
                   "because"};
  const auto read = ParseArchiveInfo(ToJson(info));
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(ToJson(*read), ToJson(info));
  info.begin += 1;
  EXPECT_FALSE(ParseArchiveInfo(ToJson(info)).ok());
  EXPECT_FALSE(ParseArchiveInfo("{}").ok());
  EXPECT_FALSE(ParseArchiveInfo("").ok());
}

}  // namespace
}  // namespace mainstay::backup
