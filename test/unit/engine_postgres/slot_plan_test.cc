// Which slots a standby copies, moves on and drops.
#include "lib/engine/postgres/datadir/slot_plan.h"

#include <gtest/gtest.h>
#include <stdlib.h>
#include <string.h>

#include <filesystem>
#include <fstream>
#include <string>

namespace mainstay::engine::postgres {
namespace {

std::string State(const std::string& name, uint32_t database) {
  std::string out("\xa1\x1c\x05\x01", 4);  // the magic, as x86 writes it
  out.append(12, '\x07');
  out += name;
  out.append(64 - name.size(), '\0');
  out.append(reinterpret_cast<const char*>(&database), sizeof database);
  return out + std::string(100, '\x07');
}

TEST(SlotFileTest, TellsLogicalFromPhysical) {
  EXPECT_TRUE(ParseSlotFile(State("cdc", 5))->logical);
  EXPECT_FALSE(ParseSlotFile(State("ms_b", 0))->logical);
  EXPECT_EQ(ParseSlotFile(State("ms_b", 0))->name, "ms_b");
  EXPECT_FALSE(ParseSlotFile(State("", 5)).ok());
  EXPECT_FALSE(ParseSlotFile(State(std::string(64, 'x'), 5)).ok()) << "a name without an end";
  EXPECT_FALSE(ParseSlotFile(State("cdc", 5).substr(0, 83)).ok());
  EXPECT_FALSE(ParseSlotFile("").ok());
  EXPECT_FALSE(ParseSlotFile(std::string(200, 'x')).ok());
}

TEST(SlotFileTest, TellsWhereItsLogBegins) {
  std::string state = State("mainstay_archive_x", 0);
  const uint64_t restart = 0x123000028;
  memcpy(&state[96], &restart, sizeof restart);
  EXPECT_EQ(ParseSlotFile(state)->restart, restart);
}

TEST(ManagedSlotsTest, AreGoodForOneCopyOfTheData) {
  char name[] = "/tmp/mainstay-slots-XXXXXX";
  const std::string dir = mkdtemp(name);
  const ManagedSlots notes{{"cdc"}, {"archive", "ms_b"}};
  EXPECT_TRUE(SaveManagedSlots(dir, "0000abcd", notes).ok());
  EXPECT_EQ(LoadManagedSlots(dir, "0000abcd"), notes);
  EXPECT_EQ(LoadManagedSlots(dir, "0000abce"), ManagedSlots{});
  EXPECT_EQ(LoadManagedSlots(dir, ""), ManagedSlots{});
  EXPECT_TRUE(SaveManagedSlots(dir, "0000abcd", {}).ok());
  EXPECT_TRUE(std::filesystem::is_empty(dir));
  std::filesystem::remove_all(dir);
}

TEST(SlotPlanTest, FollowsTheLeaderAndLeavesUsersSlotsAlone) {
  const std::vector<SlotAt> wanted = {{"ms_a", 500}, {"ms_c", 300}, {"archive", 100},
                                      {"new", 200},  {"same", 400}, {"gone", 9, false, true}};
  const std::vector<SlotAt> here = {{"ms_a", 100}, {"ms_c", 300}, {"archive", 50},     {"ms_former", 10},
                                    {"mine", 10},  {"same", 10},  {"copy_of_old", 10}, {"ms_used", 10, true}};
  const SlotSteps steps = PlanSlots(wanted, here, {"archive", "copy_of_old"}, 450);
  EXPECT_EQ(steps.drop, (std::vector<std::string>{"ms_former", "copy_of_old"}));
  EXPECT_EQ(steps.create, std::vector<std::string>{"new"});
  const std::vector<std::pair<std::string, uint64_t>> moved = {{"ms_a", 450}, {"archive", 100}};
  EXPECT_EQ(steps.advance, moved) << "not ahead of what is replayed, never back";
}

TEST(SlotPlanTest, OneWhoseLogIsGoneIsRecreated) {
  const SlotSteps steps = PlanSlots({{"ms_a", 500}}, {{"ms_a", 0, false, true}}, {}, 600);
  EXPECT_EQ(steps.drop, std::vector<std::string>{"ms_a"});
  EXPECT_EQ(steps.create, std::vector<std::string>{"ms_a"});
}

}  // namespace
}  // namespace mainstay::engine::postgres
