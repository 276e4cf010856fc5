#include "lib/engine/postgres/status_board.h"

#include <gtest/gtest.h>

namespace mainstay::engine::postgres {
namespace {

TEST(StatusBoard, AFormerPrimaryNoLongerWarnsThatAFailoverDropsSlots) {
  const SettingsGuard settings("/nonexistent/accepted", {});
  StatusBoard board;
  board.SetFailoverDrops("cdc", MonoTime::Never());
  EXPECT_EQ(board.Read(settings).risks.size(), 1u);
  board.SetSlotNote("dropped the logical slot cdc", MonoTime::Never());
  EXPECT_TRUE(board.Read(settings).risks.empty());
  EXPECT_EQ(board.Read(settings).activity, "dropped the logical slot cdc");
}

}  // namespace
}  // namespace mainstay::engine::postgres
