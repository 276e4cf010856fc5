// An error in the configuration's files, or one that is gone, does not keep the next agent from starting.
#include "agent/config/accepted.h"

#include <stdlib.h>
#include <unistd.h>

#include <filesystem>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "lib/base/file.h"

namespace mainstay::agent {
namespace {

class AcceptedTest : public testing::Test {
 protected:
  AcceptedTest() {
    char folder[] = "/tmp/config_accepted.XXXXXX";
    folder_ = mkdtemp(folder);
    source_.file = folder_ + "/mainstay.yaml";
  }
  ~AcceptedTest() override { std::filesystem::remove_all(folder_); }
  std::string Good() const {
    return absl::StrCat(
        "cluster: c\nname: a\nengine: postgresql\nelection: {lock: file, path: ", folder_,
        "}\nshim: {socket: /run/shim.sock}\npostgresql:\n  data_dir: \"", folder_,
        "/data\"  # on its own volume\n  bin_dir: /usr/lib/postgresql/15/bin\n  socket_dir: /run/pg\n"
        "  password_file: /etc/passwords\nadvertise: {database: \"127.0.0.1:5432\"}\n");
  }
  void Write(const std::string& text) { ASSERT_TRUE(AtomicWriteFile(source_.file, text).ok()); }
  // As the coordinator's store writes them.
  void Share(const std::string& text) {
    ASSERT_TRUE(MakeDirs(folder_ + "/settings", 0700).ok());
    ASSERT_TRUE(
        AtomicWriteFile(folder_ + "/settings/lock.json", absl::StrCat("{\"state\":\"", text, "\"}")).ok());
  }
  void Keep() {
    const LoadedConfig good = LoadConfig(source_, environment_);
    ASSERT_TRUE(good.ok()) << good.Problems();
    ASSERT_TRUE(KeepAccepted(source_, good.config, environment_).ok());
  }
  LoadedConfig Load() { return LoadAccepted(source_, LoadConfig(source_, environment_), environment_); }

  std::string folder_;
  ConfigSource source_;
  const char* const* environment_ = nullptr;
};

TEST_F(AcceptedTest, TheConfigurationThatWorkedLastIsTaken) {
  Write(Good());
  const LoadedConfig good = LoadConfig(source_, nullptr);
  ASSERT_TRUE(good.ok()) << good.Problems();
  ASSERT_TRUE(KeepAccepted(source_, good.config, nullptr).ok());
  for (const std::string& error :
       {std::string("\n\tfoo: {\n"), std::string("durabilty: strict\n"), std::string("sync_count: many\n")}) {
    Write(Good() + error);
    const LoadedConfig loaded = Load();
    ASSERT_TRUE(loaded.ok()) << loaded.Problems();
    EXPECT_EQ(loaded.config.name, "a");
    EXPECT_NE(loaded.refused.find("mainstay.yaml:"), std::string::npos) << loaded.refused;
    EXPECT_EQ(RefusedWarning(loaded.refused).find('\n'), std::string::npos);
  }
}

TEST_F(AcceptedTest, WithoutACopyTheErrorsAreReported) {
  Write(Good() + "durabilty: strict\n");
  const LoadedConfig loaded = Load();
  EXPECT_FALSE(loaded.ok());
  EXPECT_TRUE(loaded.refused.empty());
}

TEST_F(AcceptedTest, ASecondDocumentThatAFormerVersionIgnoredStopsNoAgent) {
  Write(Good() + "---\nsync_count: 2\n");
  const LoadedConfig loaded = Load();
  ASSERT_TRUE(loaded.ok()) << loaded.Problems();
  EXPECT_EQ(loaded.config.settings.sync_count, 1);
  EXPECT_THAT(loaded.refused, testing::HasSubstr("would not be read"));
}

TEST_F(AcceptedTest, AnErrorInAFlagIsNotHidden) {
  Write(Good());
  ASSERT_TRUE(KeepAccepted(source_, LoadConfig(source_, nullptr).config, nullptr).ok());
  source_.flags = {{"sync_count", "many"}};
  EXPECT_FALSE(Load().ok());
}

TEST_F(AcceptedTest, AFileWithErrorsIsNotKept) {
  Write(Good());
  const LoadedConfig good = LoadConfig(source_, nullptr);
  Write(Good() + "durabilty: strict\n");  // edited since it was loaded
  ASSERT_TRUE(KeepAccepted(source_, good.config, nullptr).ok());
  EXPECT_NE(access((folder_ + "/data.accepted.yaml").c_str(), F_OK), 0);
}

// One file, distributed to all members: its error would keep each of them from starting.
TEST_F(AcceptedTest, AnErrorInTheSharedSettingsLeavesThoseOfLastTime) {
  Write(Good());
  Share("log: {level: debug}");
  Keep();
  Write(Good() + "sync_count: 2\n");
  for (const char* text : {"log: {levl: debug}", "log: [", "log: {level: loud}"}) {
    Share(text);
    const LoadedConfig loaded = Load();
    ASSERT_TRUE(loaded.ok()) << loaded.Problems();
    EXPECT_EQ(loaded.config.log_level, LogLevel::kDebug) << text;
    EXPECT_EQ(loaded.config.settings.sync_count, 2) << "the member's own file has no error";
    EXPECT_NE(loaded.refused.find("shared settings"), std::string::npos) << loaded.refused;
  }
  ASSERT_TRUE(AtomicWriteFile(folder_ + "/settings/lock.json", "").ok());
  EXPECT_EQ(Load().config.log_level, LogLevel::kDebug);
  Write(Good() + "durabilty: strict\n");  // and now both
  const LoadedConfig loaded = Load();
  ASSERT_TRUE(loaded.ok()) << loaded.Problems();
  EXPECT_EQ(loaded.config.log_level, LogLevel::kDebug);
  EXPECT_EQ(loaded.config.settings.sync_count, 1);
}

TEST_F(AcceptedTest, WithoutSharedSettingsOfLastTimeThereAreNone) {
  Write(Good());
  Share("log: {levl: debug}");
  EXPECT_TRUE(Load().ok()) << "a new member";
  EXPECT_FALSE(Load().refused.empty());
  Share("log: {level: debug}");
  Keep();
  Share("");  // `mainstay config edit --unset`
  Keep();
  Share("log: {levl: debug}");
  EXPECT_EQ(Load().config.log_level, LogLevel::kInfo);
}

TEST_F(AcceptedTest, AFileThatIsEmptyCutOrGone) {
  const std::string state = "XDG_STATE_HOME=" + folder_ + "/home";
  const char* const environment[] = {state.c_str(), nullptr};
  environment_ = environment;
  Write(Good());
  Keep();
  const size_t data = Good().find("/data\"");
  for (const std::string& text : {std::string(), std::string("\n"), Good().substr(0, 30),
                                  Good().substr(0, data), Good().substr(0, data + 3)}) {
    Write(text);
    const LoadedConfig loaded = Load();
    ASSERT_TRUE(loaded.ok()) << text << loaded.Problems();
    EXPECT_EQ(loaded.config.name, "a");
    EXPECT_FALSE(loaded.refused.empty());
  }
  unlink(source_.file.c_str());
  ASSERT_TRUE(Load().ok()) << Load().Problems();
  EXPECT_THAT(Load().refused, testing::HasSubstr("mainstay.yaml: cannot open"));
  // Another file that names other data has no part in it.
  Write("postgresql: {data_dir: /elsewhere}\n");
  EXPECT_FALSE(Load().ok());
  source_.file += "x";
  EXPECT_FALSE(Load().ok());
}

// Whoever moved the configuration must not get a second agent from a unit that was left behind.
TEST_F(AcceptedTest, ACopyBelongsToTheFileThatWasInForceLast) {
  const std::string state = "XDG_STATE_HOME=" + folder_ + "/home";
  const char* const environment[] = {state.c_str(), nullptr};
  environment_ = environment;
  Write(Good());
  Keep();
  const ConfigSource before = source_;
  ASSERT_EQ(rename(source_.file.c_str(), (folder_ + "/other.yaml").c_str()), 0);
  source_.file = folder_ + "/other.yaml";
  Keep();
  EXPECT_TRUE(Load().ok());
  source_ = before;
  EXPECT_FALSE(Load().ok());
}

TEST_F(AcceptedTest, FlagsAndEnvironmentLocateTheCopyOfAMissingFile) {
  Write(Good());
  Keep();
  unlink(source_.file.c_str());
  EXPECT_FALSE(Load().ok());
  const std::string data = "MAINSTAY_POSTGRESQL_DATA_DIR=" + folder_ + "/data";
  const char* const environment[] = {data.c_str(), nullptr};
  environment_ = environment;
  EXPECT_TRUE(Load().ok()) << Load().Problems();
  environment_ = nullptr;
  source_.flags = {{"postgresql.data_dir", folder_ + "/data"}};
  EXPECT_TRUE(Load().ok()) << Load().Problems();
}

TEST_F(AcceptedTest, ADamagedFileNamesItsDataInAnyStyle) {
  Write(Good());
  Keep();
  for (const char* text : {"# data_dir: /x\npostgresql: {port: 1, data_dir: $/data, [\n",
                           "{\"data_dir\": \"$/data\",,\n", "data_dir : '$/data' # it\n\t- {\n"}) {
    std::string damaged = text;
    damaged.replace(damaged.find('$'), 1, folder_);
    Write(damaged);
    EXPECT_TRUE(Load().ok()) << damaged << Load().Problems();
  }
}

}  // namespace
}  // namespace mainstay::agent
