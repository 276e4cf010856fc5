// Settings that all members share: over their own files,
// under environment and flags, and only what may be shared.
#include "agent/config/shared.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "agent/config/watch.h"
#include "lib/base/file.h"
#include "mainstay/v1/config.pb.h"

namespace mainstay::agent {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class Shared : public ::testing::Test {
 protected:
  void SetUp() override {
    char dir[] = "/tmp/config_shared_test.XXXXXX";
    ASSERT_NE(mkdtemp(dir), nullptr);
    dir_ = dir;
  }
  void TearDown() override { std::filesystem::remove_all(dir_); }
  std::string File(const std::string& more = "") const {
    return "cluster: demo\nname: a\nengine: redis\nelection: {path: " + dir_ + "}\nshim: {socket: " + dir_ +
           "/shim.sock}\nredis: {data_dir: " + dir_ + "/data, socket: " + dir_ +
           "/redis.sock, replication_password_file: " + dir_ +
           "/password, parameters: {maxmemory: 1mb, hz: \"10\"}}\n" + more;
  }
  LoadedConfig Load(const ConfigSource& source = {}, const char* const* environment = nullptr) const {
    return LoadConfigText(File(), "mainstay.yaml", source, environment);
  }
  // As a coordinator's store writes it.
  void Write(const std::string& json_text) const {
    std::filesystem::create_directories(dir_ + "/settings");
    ASSERT_TRUE(
        AtomicWriteFile(dir_ + "/settings/lock.json", "{\"format\":\"x\",\"state\":\"" + json_text + "\"}")
            .ok());
  }
  std::string dir_;
};

TEST_F(Shared, AreOverTheFileAndUnderEnvironmentAndFlags) {
  EXPECT_TRUE(Load().ok()) << Load().Problems();
  Write("redis: {parameters: {maxmemory: 2mb}}\\nlog: {level: debug}\\n");
  LoadedConfig loaded = Load();
  ASSERT_TRUE(loaded.ok()) << loaded.Problems();
  EXPECT_EQ(loaded.config.redis.parameters,
            (std::map<std::string, std::string>{{"hz", "10"}, {"maxmemory", "2mb"}}));
  EXPECT_EQ(loaded.config.log_level, LogLevel::kDebug);
  EXPECT_EQ(loaded.origin["redis.parameters.maxmemory"], "shared settings:1");
  const char* const environment[] = {"MAINSTAY_LOG_LEVEL=warn", nullptr};
  loaded = Load({.file = "", .flags = {{"redis.parameters.maxmemory", "3mb"}}}, environment);
  EXPECT_EQ(loaded.config.redis.parameters.at("maxmemory"), "3mb");
  EXPECT_EQ(loaded.config.log_level, LogLevel::kWarn);
}

TEST_F(Shared, OnlyReloadableClusterWideSettings) {
  for (const char* text :
       {"name: b", "election: {lease: 20s}", "tags: {priority: 3}", "members: []", "http: {user: x}",
        "redis: {port: 1}", "redis: {users_file: /x}", "redis: {parameters: {requirepass: x}}"}) {
    const LoadedConfig loaded = Load({.file = "", .flags = {}, .shared = text});
    EXPECT_FALSE(loaded.ok()) << text;
    EXPECT_THAT(loaded.Problems(), HasSubstr("shared settings:1: ")) << text;
  }
  EXPECT_THAT(Load({.file = "", .flags = {}, .shared = "redis: ["}).Problems(),
              HasSubstr("is not valid YAML"));
  EXPECT_TRUE(Load({.file = "", .flags = {}, .shared = "probe: {interval: 500ms}"}).ok());
}

TEST_F(Shared, AnEditKeepsTheRest) {
  auto text = EditSharedSettings(
      "", {{"rabbitmq.parameters.vm_memory_high_watermark.relative", "0.5"}, {"log.level", "debug"}}, {});
  ASSERT_TRUE(text.ok()) << text.status();
  EXPECT_EQ(
      *text,
      "log:\n  level: debug\nrabbitmq:\n  parameters:\n    vm_memory_high_watermark.relative: \"0.5\"\n");
  text = EditSharedSettings(*text, {{"log.level", "warn"}},
                            {"rabbitmq.parameters.vm_memory_high_watermark.relative"});
  ASSERT_TRUE(text.ok()) << text.status();
  EXPECT_EQ(*text, "log:\n  level: warn\n");
  text = EditSharedSettings(*text, {}, {"log.level"});
  ASSERT_TRUE(text.ok()) << text.status();
  EXPECT_EQ(*text, "");
  EXPECT_THAT(std::string(EditSharedSettings("", {}, {"log.level"}).status().message()),
              HasSubstr("not among the shared settings"));
  EXPECT_THAT(std::string(EditSharedSettings("", {{"log.levl", "warn"}}, {}).status().message()),
              HasSubstr("did you mean log.level?"));
  EXPECT_THAT(std::string(EditSharedSettings("", {{"cluster", "x"}}, {}).status().message()),
              HasSubstr("cannot be shared"));
}

TEST_F(Shared, AnErrorCanBeRemoved) {
  const char* const text = "log: {levl: debug, level: warn}\nprobe: {interval: soon}\n";
  EXPECT_FALSE(EditSharedSettings(text, {}, {"log.levl"}).ok()) << "there is another";
  const auto edited = EditSharedSettings(text, {}, {"log.levl", "probe.interval"});
  ASSERT_TRUE(edited.ok()) << edited.status();
  EXPECT_EQ(*edited, "log:\n  level: warn\n");
}

TEST_F(Shared, WhatPeopleSeeHasNoSecrets) {
  const LoadedConfig loaded = LoadConfigText(
      "engine: rabbitmq\nrabbitmq: {parameters: {default_pass: geheim, auth_ldap.dn_lookup_bind.password: "
      "geheim, ssl_options.keyfile: /k}}\n",
      "x", {}, nullptr);
  const std::string text = PrintRedactedConfig(loaded.config, &loaded.origin);
  EXPECT_THAT(text, Not(HasSubstr("geheim")));
  EXPECT_THAT(text, HasSubstr("/k"));
}

TEST_F(Shared, AreWatchedBeforeTheyAreThere) {
  ConfigWatch watch(WatchedFiles({}, Load().config));
  EXPECT_FALSE(watch.Poll());
  Write("log: {level: debug}");
  EXPECT_TRUE(watch.Poll());
}

}  // namespace
}  // namespace mainstay::agent
