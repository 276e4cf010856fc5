#include "agent/rabbitmq/node/broker_process.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <filesystem>

#include "agent/config/config.h"
#include "lib/base/random.h"

namespace mainstay::agent {
namespace {

LoadedConfig BrokerConfigWith(const std::string& setting, const std::string& value) {
  return LoadConfigText(R"(
cluster: shop
name: a
engine: rabbitmq
election: {path: /run/shop}
shim: {socket: /run/a/shim.sock}
rabbitmq: {data_dir: /data/a, node: rabbit@a, cookie_file: /data/cookie}
backup: {url: "file:///backups"}
restore: {cluster: old}
)",
                        "m.yaml", {.file = "", .flags = {{setting, value}}}, nullptr);
}

TEST(BackupSettings, ThoseOfOtherEnginesAreRefused) {
  for (const auto& [setting, value] : {std::pair{"backup.lag", "2m"},
                                       {"backup.interval", "0s"},
                                       {"backup.full_interval", "2h"},
                                       {"backup.idle_interval", "1m"},
                                       {"backup.dumps.interval", "2h"},
                                       {"backup.dumps.keep", "3"}})
    EXPECT_THAT(BrokerConfigWith(setting, value).Problems(), testing::HasSubstr("rabbitmq.backup_interval"))
        << setting;
  const LoadedConfig good = BrokerConfigWith("backup.keep", "48h");
  ASSERT_EQ(good.Problems(), "");
  EXPECT_EQ(LoadConfigText(PrintConfig(good.config, nullptr), "printed", {}, nullptr).Problems(), "");
}

TEST(BackupSettings, OnlyTheMemberThatCreatesAClusterNotesARestore) {
  const RabbitmqConfig config{.data_dir = testing::TempDir() + "mainstay-blank-" + RandomHex(4)};
  const auto noted = [&](const rabbitmq::StartPlan& plan, bool restores) {
    EXPECT_TRUE(NoteRestore(config, plan, restores).ok());
    return std::filesystem::exists(RestoreNoteOf(config));
  };
  EXPECT_FALSE(noted({}, false));
  EXPECT_TRUE(noted({}, true));
  EXPECT_FALSE(noted({.join = {"rabbit@b"}}, true));
  std::filesystem::create_directories(config.data_dir + "/msg_stores");
  EXPECT_FALSE(noted({}, true));
  std::filesystem::remove_all(config.data_dir);
}

}  // namespace
}  // namespace mainstay::agent
