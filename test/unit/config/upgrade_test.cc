#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agent/config/config.h"

namespace mainstay::agent {
namespace {

LoadedConfig LoadWithUpgrade(const std::string& engine, const std::string& upgrade) {
  return LoadConfigText(
      "cluster: demo\nname: a\nelection: {path: /run/demo}\nshim: {socket: /run/a/shim.sock}\n" + engine +
          "\nupgrade: " + upgrade,
      "m.yaml", {}, nullptr);
}

TEST(UpgradeConfig, BeginsByItselfAndHoldsAMemberForAnHour) {
  const std::string pg =
      "postgresql: {data_dir: /data/a, socket_dir: /run/a, bin_dir: /bin, password_file: /data/passwords}";
  LoadedConfig c = LoadWithUpgrade(pg, "{}");
  ASSERT_TRUE(c.ok()) << c.Problems();
  EXPECT_TRUE(c.config.upgrade_by_itself);
  EXPECT_TRUE(c.config.upgrade_reindexes);
  EXPECT_EQ(c.config.settings.upgrade_hold, std::chrono::hours(1));
  c = LoadWithUpgrade(pg, "{start: manual, hold: 0s, reindex: manual}");
  ASSERT_TRUE(c.ok()) << c.Problems();
  EXPECT_FALSE(c.config.upgrade_by_itself);
  EXPECT_FALSE(c.config.upgrade_reindexes);
  EXPECT_EQ(c.config.settings.upgrade_hold, Duration::zero());
  EXPECT_THAT(LoadWithUpgrade(pg, "{start: never}").Problems(), ::testing::HasSubstr("manual"));
  EXPECT_THAT(LoadWithUpgrade(pg, "{hold: -1h}").Problems(), ::testing::HasSubstr("upgrade.hold"));
}

TEST(UpgradeConfig, IsRefusedForOtherEngines) {
  EXPECT_EQ(LoadWithUpgrade("engine: fake", "{}").Problems(), "");
  for (const char* upgrade : {"{start: manual}", "{hold: 2h}", "{reindex: manual}"})
    EXPECT_THAT(LoadWithUpgrade("engine: fake", upgrade).Problems(),
                ::testing::HasSubstr("is for PostgreSQL only"));
}

}  // namespace
}  // namespace mainstay::agent
