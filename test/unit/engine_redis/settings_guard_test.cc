// What redis-server refuses, and what is in force instead.
#include "lib/engine/redis/conf/settings_guard.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>

#include "absl/strings/match.h"

namespace mainstay::engine::redis {
namespace {

class RedisSettings : public testing::Test {
 public:
  RedisSettings() {
    char folder[] = "/tmp/redis_settings.XXXXXX";
    folder_ = mkdtemp(folder);
  }
  ~RedisSettings() override { std::filesystem::remove_all(folder_); }
  std::string Path() const { return folder_ + "/data.settings.json"; }
  static Settings With(Parameters parameters) {
    Settings out;
    out.parameters = std::move(parameters);
    return out;
  }

 private:
  std::string folder_;
};

TEST_F(RedisSettings, TheParserTellsTheLine) {
  const auto trial = ReadConfParseError(
      "\n*** FATAL CONFIG FILE ERROR (Redis 7.0.15) ***\nReading the configuration file, at line 12\n"
      ">>> 'maxmemory \"64 mb\"'\nargument must be a memory value\n");
  ASSERT_TRUE(trial.has_value());
  EXPECT_EQ(trial->line, 12);
  EXPECT_EQ(trial->words, "argument must be a memory value");
  EXPECT_EQ(trial->server.major, 7);
  EXPECT_FALSE(ReadConfParseError("").has_value());
  EXPECT_FALSE(ReadConfParseError("redis-server: not found").has_value());
}

TEST_F(RedisSettings, ARefusedOneKeepsTheValueOfBefore) {
  SettingsGuard guard(Path(), With({{"maxmemory", "64mb"}}));
  ASSERT_TRUE(guard.Ran(guard.Active().parameters).ok());
  guard.Configure(With({{"maxmemory", "64 mb"}, {"hzz", "10"}, {"timeout", "5"}}));
  EXPECT_EQ(guard.Active().parameters.at("maxmemory"), "64mb") << "not before Take";
  guard.Take();
  EXPECT_TRUE(guard.Refuse("maxmemory", "argument must be a memory value"));
  EXPECT_TRUE(guard.Refuse("hzz", "Bad directive"));
  EXPECT_FALSE(guard.Refuse("port", "no parameter of the configuration"));
  EXPECT_EQ(guard.Active().parameters, (Parameters{{"maxmemory", "64mb"}, {"timeout", "5"}}));
  EXPECT_EQ(guard.Problems(),
            (std::vector<std::string>{"redis.parameters.maxmemory = '64 mb' is refused by Redis (argument "
                                      "must be a memory value). '64mb' stays "
                                      "in force until it is corrected",
                                      "redis.parameters.hzz = '10' is refused by Redis (Bad directive). It "
                                      "is left out until it is corrected"}));
  SettingsGuard next(Path(), With({{"maxmemory", "lots"}}));
  next.Refuse("maxmemory", "no");
  EXPECT_EQ(next.Active().parameters.at("maxmemory"), "64mb") << "known to the next agent";
  next.Refuse("maxmemory", "this version does not even take that one");
  EXPECT_TRUE(next.Active().parameters.empty());
}

// They come with a redis.conf that worked without Mainstay. Nobody's agent stops because of them.
TEST_F(RedisSettings, WhatDoesHarmHereIsNotInForce) {
  SettingsGuard guard(Path(), With({{"tls-replication", "yes"},
                                    {"replica-priority", "0"},
                                    {"slave-priority", "100"},
                                    {"replica-ignore-maxmemory", "NO"},
                                    {"min-replicas-max-lag", "0"},
                                    {"primaryauth", "x"},
                                    {"timeout", "5"}}));
  EXPECT_EQ(guard.Active().parameters, (Parameters{{"tls-replication", "no"},
                                                   {"replica-priority", "100"},
                                                   {"slave-priority", "100"},
                                                   {"replica-ignore-maxmemory", "yes"},
                                                   {"min-replicas-max-lag", "10"},
                                                   {"timeout", "5"}}));
  const std::vector<std::string> told = guard.Harmful();
  ASSERT_EQ(told.size(), 5u);
  EXPECT_EQ(told[3],
            "redis.parameters.replica-priority = '0' is not in force: the election uses tags.priority and "
            "tags.no_failover instead. Remove it");
  EXPECT_TRUE(guard.Problems().empty()) << "the server refuses nothing";
  guard.Configure(With({{"timeout", "5"}}));
  guard.Take();
  EXPECT_TRUE(guard.Harmful().empty());
}

// Until then a server that runs a script is as silent as one that hangs.
TEST_F(RedisSettings, BusyThresholdIsCappedBelowHungAfter) {
  Duration hung_after = std::chrono::seconds(1);
  const auto active = [&](Parameters parameters) {
    Settings s = With(std::move(parameters));
    s.hung_after = hung_after;
    return SettingsGuard(Path(), s).Active().parameters;
  };
  EXPECT_EQ(active({}), (Parameters{{"lua-time-limit", "500"}}));
  EXPECT_EQ(active({{"lua-time-limit", "5000"}}), (Parameters{{"lua-time-limit", "500"}}));
  EXPECT_EQ(active({{"lua-time-limit", "0"}}), (Parameters{{"lua-time-limit", "500"}})) << "never";
  EXPECT_EQ(active({{"busy-reply-threshold", "5000"}}), (Parameters{{"busy-reply-threshold", "500"}}));
  EXPECT_EQ(active({{"busy-reply-threshold", "100"}}), (Parameters{{"busy-reply-threshold", "100"}}));
  EXPECT_EQ(active({{"lua-time-limit", "x"}}), (Parameters{{"lua-time-limit", "x"}})) << "the server judges";
  hung_after = std::chrono::minutes(1);
  EXPECT_EQ(active({}), (Parameters{{"lua-time-limit", "5000"}})) << "no longer than the server's own";
  EXPECT_EQ(active({{"lua-time-limit", "20000"}}), (Parameters{{"lua-time-limit", "20000"}}));
}

TEST_F(RedisSettings, ThereAreNeverFewerDatabases) {
  SettingsGuard fresh(Path(), With({{"databases", "4"}}));
  fresh.MarkUnvalidated();
  EXPECT_EQ(fresh.Active().parameters.at("databases"), "4") << "nothing was written yet";
  ASSERT_TRUE(fresh.Ran({}).ok());  // with 16
  fresh.MarkUnvalidated();
  EXPECT_EQ(fresh.Active().parameters.count("databases"), 0u);
  EXPECT_EQ(fresh.Problems(),
            (std::vector<std::string>{
                "redis.parameters.databases = '4' is refused by Mainstay (with fewer databases keys would "
                "end up in the wrong one; it can only be raised). It is left out until it is corrected"}));
  SettingsGuard more(Path(), With({{"databases", "32"}}));
  more.MarkUnvalidated();
  ASSERT_TRUE(more.Ran(more.Active().parameters).ok());
  more.Configure(With({}));
  more.Take();
  more.MarkUnvalidated();
  EXPECT_EQ(more.Active().parameters.at("databases"), "32") << "not set any more";
  more.Configure(With({{"databases", "20"}}));
  more.Take();
  more.MarkUnvalidated();
  EXPECT_EQ(more.Active().parameters.at("databases"), "32");
  EXPECT_EQ(more.Problems().size(), 1u);
}

TEST_F(RedisSettings, WordsForYesAndNo) {
  SettingsGuard guard(Path(),
                      With({{"appendonly", "true"}, {"rdbcompression", "OFF"}, {"activedefrag", "perhaps"}}));
  for (const char* name : {"appendonly", "rdbcompression", "activedefrag"})
    EXPECT_TRUE(guard.Refuse(name, "argument must be 'yes' or 'no'"));
  EXPECT_EQ(guard.Active().parameters, (Parameters{{"appendonly", "yes"}, {"rdbcompression", "no"}}));
  EXPECT_EQ(guard.Problems().size(), 1u);
}

TEST_F(RedisSettings, PresetsThatAnEarlierVersionDoesNotKnow) {
  SettingsGuard guard(Path(), With({}));
  EXPECT_TRUE(guard.Refuse("shutdown-timeout", "Bad directive"));
  EXPECT_EQ(guard.Unknown(), std::set<std::string>{"shutdown-timeout"});
  EXPECT_TRUE(guard.Problems().empty());
  EXPECT_FALSE(guard.Refuse("shutdown-timeout", "Bad directive")) << "it is left out already";
}

TEST_F(RedisSettings, AServerThatDoesNotStartNamesALibrary) {
  SettingsGuard guard(Path(), With({{"loadmodule", "/lib/no.so x"}, {"timeout", "5"}}));
  EXPECT_TRUE(guard.StartFailed("Can't load module from /lib/no.so: server aborting"));
  EXPECT_EQ(guard.Active().parameters, (Parameters{{"timeout", "5"}}));
  ASSERT_EQ(guard.Problems().size(), 1u);
  EXPECT_TRUE(absl::StrContains(guard.Problems()[0], "redis.parameters.loadmodule"));
}

TEST_F(RedisSettings, AServerThatDoesNotStartWithoutTellingWhy) {
  SettingsGuard guard(Path(), With({{"timeout", "5"}}));
  ASSERT_TRUE(guard.Ran({{"timeout", "5"}}).ok());
  EXPECT_FALSE(guard.StartFailed("no memory")) << "a server ran with them";
  for (const auto& [next, told] : {std::pair(Parameters{{"timeout", "6"}},
                                             "redis.parameters.timeout = '6' is refused by Redis (odd). '5' "
                                             "stays in force until it is corrected"),
                                   {{{"timeout", "6"}, {"hz", "20"}},
                                    "Redis does not start (odd) with one of these redis.parameters: hz, "
                                    "timeout. The last working settings are "
                                    "in force until they are corrected"}}) {
    guard.Configure(With(next));
    guard.Take();
    EXPECT_TRUE(guard.StartFailed("odd"));
    EXPECT_EQ(guard.Active().parameters, (Parameters{{"timeout", "5"}}));
    EXPECT_EQ(guard.Problems(), std::vector<std::string>{told});
    // Nor does it start with those: they were not to blame.
    EXPECT_FALSE(guard.StartFailed("odd"));
    EXPECT_EQ(guard.Active().parameters, next);
    EXPECT_TRUE(guard.Problems().empty());
  }
}

TEST_F(RedisSettings, ADamagedFileCountsAsMissing) {
  ASSERT_TRUE(SettingsGuard(Path(), With({})).Ran({{"timeout", "5"}}).ok());
  EXPECT_EQ(SettingsGuard(Path(), With({})).Accepted(), (Parameters{{"timeout", "5"}}));
  std::filesystem::resize_file(Path(), 9);
  EXPECT_FALSE(SettingsGuard(Path(), With({})).Accepted().has_value());
}

// As Redis 8.8 answers a name without a value.
std::optional<ConfParseError> ParseName(const std::string& conf) {
  const bool known = conf == "hz\n";
  return ConfParseError{
      .line = 1,
      .words = known ? "wrong number of arguments" : "Bad directive or wrong number of arguments",
      .server = {}};
}

TEST_F(RedisSettings, Redis8sUnknownNamesAreRefusedButNotThoseOutsideItsTable) {
  const Parameters good = {
      {"hz", "20"},    {"io-threads-do-reads", "yes"}, {"loadmodule", "/m.so"},
      {"m.size", "1"}, {"search-timeout", "1"},        {"vset-force-single-threaded-execution", "yes"}};
  Parameters all = good;
  all["hertz"] = "20";
  SettingsGuard guard(Path(), With(all));
  EXPECT_FALSE(guard.RefuseIfUnknown("hertz", ParseVersion(false, "7.4.1"), ParseName));
  EXPECT_FALSE(guard.RefuseIfUnknown("hertz", ParseVersion(true, "9.1.0"), ParseName));
  for (const auto& [name, value] : all)
    EXPECT_EQ(guard.RefuseIfUnknown(name, ParseVersion(false, "8.8.0"), ParseName), name == "hertz") << name;
  EXPECT_EQ(guard.Active().parameters, good);
}

}  // namespace
}  // namespace mainstay::engine::redis
