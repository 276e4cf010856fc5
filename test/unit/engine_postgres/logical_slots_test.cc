// Copies of logical slots on standbys of PostgreSQL 13 to 16: when they move on, and when they may be used.
#include "lib/engine/postgres/datadir/logical_slots.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>
#include <fstream>
#include <string>

namespace mainstay::engine::postgres {
namespace {

LogicalSlot Slot(uint64_t restart, uint64_t confirmed, uint32_t xmin) {
  LogicalSlot s;
  s.name = "cdc";
  s.restart = restart;
  s.confirmed = confirmed;
  s.catalog_xmin = xmin;
  s.file = "file";
  return s;
}

LogicalView View(LogicalSlot leader, std::vector<LogicalSlot> here, uint32_t kept = 0) {
  return {{std::move(leader)}, std::move(here), kept, 100, 1000};
}

TEST(LogicalSlots, BeginAsTheLeadersFileWhereTheLogIsThere) {
  EXPECT_EQ(PlanLogicalSlots(View(Slot(100, 500, 7), {}), {}).place.size(), 1u);
  EXPECT_TRUE(PlanLogicalSlots(View(Slot(99, 500, 7), {}), {}).place.empty()) << "lost at once";
  LogicalSlot lost = Slot(100, 500, 7);
  lost.lost = true;
  EXPECT_TRUE(PlanLogicalSlots(View(lost, {}), {}).place.empty());
  LogicalSlot table = Slot(100, 500, 7);
  table.name = "pg_16394_sync_16385_7043123";
  EXPECT_TRUE(PlanLogicalSlots(View(table, {}), {}).place.empty()) << "gone when the table is copied";
  EXPECT_TRUE(PlanLogicalSlots(View(Slot(100, 500, 7), {Slot(100, 400, 7)}), {}).advance.empty())
      << "somebody's own of the same name";
}

TEST(LogicalSlots, MoveOnWithTheLeadersAndNeverAheadOfReplay) {
  const LogicalCopies ours = {{"cdc", {}}};
  EXPECT_EQ(PlanLogicalSlots(View(Slot(100, 500, 7), {Slot(100, 400, 7)}), ours).advance[0].second, 500u);
  EXPECT_EQ(PlanLogicalSlots(View(Slot(100, 5000, 7), {Slot(100, 400, 7)}), ours).advance[0].second, 1000u);
  EXPECT_TRUE(PlanLogicalSlots(View(Slot(100, 300, 7), {Slot(100, 400, 7)}), ours).advance.empty());
  EXPECT_EQ(PlanLogicalSlots({{}, {Slot(100, 400, 7)}, 0, 100, 1000}, ours).drop,
            std::vector<std::string>{"cdc"});
}

// The leader may have removed rows from 20 to 24 before it heard that the copy needs them.
TEST(LogicalSlots, AreSafeOnceNothingThatTheyNeedCanBeGone) {
  LogicalCopies copies = {{"cdc", {}}};
  const auto step = [&](uint32_t leader, uint32_t here, uint32_t kept, uint64_t confirmed = 400) {
    copies =
        PlanLogicalSlots(View(Slot(100, 500, leader), {Slot(100, confirmed, here)}, kept), copies).copies;
    return copies["cdc"].safe;
  };
  EXPECT_FALSE(step(24, 20, 0)) << "the leader keeps nothing for it yet";
  EXPECT_FALSE(step(24, 20, 22)) << "nor this: that is for another copy";
  EXPECT_FALSE(step(25, 20, 20)) << "from now on nothing goes, but something may have gone";
  EXPECT_FALSE(step(30, 24, 20));
  EXPECT_TRUE(step(30, 25, 20));
  EXPECT_FALSE(step(30, 25, 20, 501)) << "ahead of its consumer, as the copy of a copy can be";
  copies = {{"cdc", {}}};
  EXPECT_TRUE(step(3, 3, 0xfffffff0)) << "transaction numbers go round";
}

TEST(LogicalSlots, AServerFindsAWholeFileOrNone) {
  char name[] = "/tmp/mainstay-logical-XXXXXX";
  const std::string dir = mkdtemp(name);
  std::filesystem::create_directory(dir + "/pg_replslot");
  std::string file("\xa1\x1c\x05\x01", 4);  // the magic, as x86 writes it
  file.append(12, '\x07');
  file += "cdc" + std::string(61, '\0') + "\x05" + std::string(103, '\0');
  EXPECT_TRUE(PlaceSlotFile(dir, "cdc", file).ok());
  EXPECT_TRUE(PlaceSlotFile(dir, "cdc", file).ok());
  EXPECT_EQ(std::filesystem::file_size(dir + "/pg_replslot/cdc/state"), file.size());
  EXPECT_FALSE(PlaceSlotFile(dir, "other", file).ok());
  EXPECT_FALSE(PlaceSlotFile(dir, "cdc", file.substr(0, 70)).ok());
  EXPECT_TRUE(RemoveSlotFile(dir, "cdc").ok());
  EXPECT_TRUE(RemoveSlotFile(dir, "cdc").ok());
  EXPECT_TRUE(std::filesystem::is_empty(dir + "/pg_replslot"));
  std::filesystem::remove_all(dir);
}

TEST(LogicalSlots, TheLogBeginsWhereItsFirstFileDoes) {
  EXPECT_EQ(WalSegmentStart("0000001200000A34", 1 << 20), (0x12ull << 32) + (0xA34ull << 20));
  EXPECT_EQ(WalSegmentStart("", 1 << 20), 0u);
  EXPECT_EQ(WalSegmentStart("0000001200000A3x", 1 << 20), 0u);
}

}  // namespace
}  // namespace mainstay::engine::postgres
