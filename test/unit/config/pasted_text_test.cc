// The configuration as editors, web pages and other products
// write it: taken, or refused with line, value and remedy.
#include <stdlib.h>
#include <unistd.h>

#include "absl/strings/str_replace.h"
#include "agent/config/config.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "lib/base/file.h"

namespace mainstay::agent {
namespace {

using ::testing::HasSubstr;

constexpr char kShop[] =
    "cluster: shop\nname: a\nengine: redis\ndurability: async\n"
    "election: {lock: file, path: /run/lock}\nshim: {socket: /run/shim.sock}\n"
    "redis:\n  data_dir: /v/data\n  socket: /run/redis.sock\n  replication_password_file: /s/repl\n"
    "  min_replicas: 1\n  parameters:\n    maxmemory: 2gb\n";

class Typed : public testing::Test {
 protected:
  Typed() {
    char folder[] = "/tmp/config_typed.XXXXXX";
    folder_ = mkdtemp(folder);
    source_.file = folder_ + "/mainstay.yaml";
  }
  ~Typed() override {
    unlink(source_.file.c_str());
    rmdir(folder_.c_str());
  }
  LoadedConfig Load(const std::string& text) {
    EXPECT_TRUE(AtomicWriteFile(source_.file, text).ok());
    return LoadConfig(source_, nullptr);
  }
  void IsTaken(const std::string& text) {
    const LoadedConfig loaded = Load(text);
    ASSERT_TRUE(loaded.ok()) << loaded.Problems() << text;
    EXPECT_EQ(loaded.config.cluster, "shop");
    EXPECT_EQ(loaded.config.redis.min_replicas, 1);
    EXPECT_EQ(loaded.config.redis.parameters.at("maxmemory"), "2gb");
  }
  // A replacement in the good text.
  static std::string With(const char* from, const std::string& to) {
    return absl::StrReplaceAll(kShop, {{from, to}});
  }

 private:
  std::string folder_;
  ConfigSource source_;
};

TEST_F(Typed, HoweverItIsSaved) {
  const std::string good = kShop;
  IsTaken(good);
  IsTaken(good.substr(0, good.size() - 1));
  IsTaken("\xEF\xBB\xBF" + good);
  IsTaken(With("\n", "\r\n"));
  IsTaken(With("\n", "\r"));
  IsTaken(With("\n", "  \n"));
  IsTaken(With("\n", "\n\n"));
  IsTaken("---\n" + good + "...\n");
  std::string utf16 = "\xFF\xFE";
  for (const char c : good) utf16 += {c, '\0'};
  IsTaken(utf16);
}

TEST_F(Typed, HoweverItIsSpelt) {
  IsTaken(With("  ", "\xC2\xA0 "));  // copied from a web page
  IsTaken(With(": 2gb",
               ":\xC2\xA0"
               "2gb"));
  IsTaken(With("min_replicas: 1", "min_replicas: \"1\""));
  IsTaken(With("maxmemory: 2gb", "maxmemory: '2gb'"));
  IsTaken(With("engine: redis", "engine: Redis"));
  IsTaken(With("durability: async", "durability: \"ASYNC \""));
  for (const char* yes : {"true", "True", "TRUE", "yes", "on", "On", "1", "\"true\""}) {
    const LoadedConfig loaded = Load(std::string(kShop) + "tags: {no_failover: " + yes + "}\n");
    ASSERT_TRUE(loaded.ok()) << loaded.Problems();
    EXPECT_TRUE(loaded.config.settings.self.no_failover) << yes;
  }
}

// As word processors of some languages write them, and the first release took them.
TEST_F(Typed, TextsMayHaveNoBreakSpaces) {
  const std::string region =
      "Île\xC2\xA0"
      "de\xC2\xA0"
      "France";
  LoadedConfig loaded = Load(std::string(kShop) + "tags: {labels: {region: " + region + "}}\n");
  ASSERT_TRUE(loaded.ok()) << loaded.Problems();
  ASSERT_EQ(loaded.warnings.size(), 1u);
  EXPECT_THAT(loaded.warnings[0], HasSubstr("tags.labels.region = \"" + region + "\" has a no-break space"));
  loaded = Load(With("maxmemory: 2gb", "proc-title-template: '" + region + "'"));
  EXPECT_TRUE(loaded.ok()) << loaded.Problems();
  for (const char* broken : {"2\xC2\xA0gb", "/data\xC2\xA0x", "yes\xC2\xA0", "\xE2\x80\x8Byes"})
    EXPECT_FALSE(Load(With("maxmemory: 2gb", std::string("maxmemory: '") + broken + "'")).ok()) << broken;
}

TEST_F(Typed, LookAlikeCharactersAreReported) {
  EXPECT_THAT(
      Load(With("name: a", "name: a\xC2\xA0")).Problems(),
      HasSubstr(
          "mainstay.yaml:2: name = \"a\xC2\xA0\" has a no-break space (U+00A0); retype that character"));
  EXPECT_THAT(
      Load(With("maxmemory: 2gb", "maxmemory: “2gb”")).Problems(),
      HasSubstr("mainstay.yaml:13: redis.parameters.maxmemory = \"“2gb”\" begins with a typographic quote"));
  EXPECT_THAT(Load(With("maxmemory: 2gb", "maxmemory: caf\xE9")).Problems(),
              HasSubstr("is not UTF-8; save the file as UTF-8"));
  EXPECT_THAT(Load("```yaml\n" + std::string(kShop) + "```\n").Problems(),
              HasSubstr("remove the lines with ```"));
  EXPECT_THAT(Load(std::string("cluster: s\0p\n", 13)).Problems(), HasSubstr("line 1 holds a zero byte"));
}

}  // namespace
}  // namespace mainstay::agent
