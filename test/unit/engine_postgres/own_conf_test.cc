// The postgresql.conf of a server that was taken over goes on counting.
#include "lib/engine/postgres/datadir/own_conf.h"

#include <stdlib.h>

#include <filesystem>
#include <string>

#include "gtest/gtest.h"
#include "lib/base/file.h"

namespace mainstay::engine::postgres {
namespace {

using Parameters = std::map<std::string, std::string>;

class OwnConf : public testing::Test {
 protected:
  void SetUp() override {
    std::string name = testing::TempDir() + "/own-conf-XXXXXX";
    ASSERT_NE(mkdtemp(name.data()), nullptr);
    dir_ = name;
  }
  void TearDown() override { std::filesystem::remove_all(dir_); }
  void Put(const std::string& file, const std::string& text) const {
    std::filesystem::create_directories(std::filesystem::path(dir_ + "/" + file).parent_path());
    ASSERT_TRUE(AtomicWriteFile(dir_ + "/" + file, text).ok());
  }
  Parameters With(Parameters configured) const {
    AddOwnSettings(dir_, &configured);
    return configured;
  }
  std::string dir_;
};

TEST_F(OwnConf, ALinkedFileCounts) {
  Put("elsewhere", "max_connections = 300\n");
  std::filesystem::create_symlink("elsewhere", dir_ + "/postgresql.conf");
  EXPECT_EQ(With({}), (Parameters{{"max_connections", "300"}}));
}

TEST_F(OwnConf, ARestoreWritesWhatNoServerStartsWithout) {
  Put("mainstay.conf", "");
  EXPECT_EQ(RepairRestoredConf(dir_).value().size(), 2u);
  EXPECT_EQ(ReadFile(dir_ + "/postgresql.conf", 100).value(), "include 'mainstay.conf'\n");
  EXPECT_EQ(ReadFile(dir_ + "/pg_hba.conf", 100).value(), "local all all peer\n");
  EXPECT_TRUE(RepairRestoredConf(dir_).value().empty());
}

TEST_F(OwnConf, ARestoreCommentsOutMissingIncludesOfItsOwnFilesOnly) {
  const std::string stays = "include '../outside.conf'\ninclude_if_exists 'gone'\ninclude_dir 'conf.d'\n";
  Put("data/pg_hba.conf", "");
  Put("data/postgresql.conf", stays + "include_dir 'gone'\n");
  for (const char* file : {"outside.conf", "data/conf.d/1.conf"}) Put(file, "include 'gone'\n");
  EXPECT_EQ(RepairRestoredConf(dir_ + "/data").value().size(), 2u);
  EXPECT_EQ(ReadFile(dir_ + "/data/postgresql.conf", 1000).value(),
            stays + "# Missing after a restore: include_dir 'gone'\n");
  EXPECT_EQ(ReadFile(dir_ + "/data/conf.d/1.conf", 100).value().front(), '#');
  EXPECT_EQ(ReadFile(dir_ + "/outside.conf", 100).value(), "include 'gone'\n");
}

TEST_F(OwnConf, IsReadAsTheServerReadsIt) {
  Put("postgresql.conf",
      "# port = 1\nMax_Connections = 300\t\t# (change requires restart)\nwal_level=logical\nwork_mem 4MB\n"
      "a = 'it''s' # x\nb = 'it\\'s'\nc = 1\nc = 2\ninclude_dir = 'conf.d'\ninclude 'mainstay.conf'\n");
  Put("conf.d/2.conf", "d = 2");
  Put("conf.d/1.conf", "d = 1\ne = 1");
  Put("conf.d/3.conf.old", "d = 3");
  Put("mainstay.conf", "wal_level = 'replica'\n");
  EXPECT_EQ(ReadOwnConf(dir_), (Parameters{{"max_connections", "300"},
                                           {"wal_level", "logical"},
                                           {"work_mem", "4MB"},
                                           {"a", "it's"},
                                           {"b", "it's"},
                                           {"c", "2"},
                                           {"d", "2"},
                                           {"e", "1"}}));
}

TEST_F(OwnConf, ReplacesPresetsOnly) {
  EXPECT_EQ(With({}), Parameters{}) << "no such file";
  Put("postgresql.conf",
      "max_connections = 300\nwal_level = logical\nmax_wal_senders = 0\nsynchronous_commit = off\n"
      "logging_collector = on\nport = 1\nmax_worker_processes = 8\n");
  EXPECT_EQ(With({}), (Parameters{{"max_connections", "300"}, {"wal_level", "logical"}}))
      << "neither what no cluster can have nor what equals the preset";
  EXPECT_EQ(With({{"MAX_connections", "50"}, {"wal_level", "replica"}}),
            (Parameters{{"MAX_connections", "50"}, {"wal_level", "replica"}}));
}

TEST_F(OwnConf, MissingIncludesGo) {
  Put("there.conf", "");
  const std::string stays = "include 'there.conf'\ninclude_if_exists = 'nowhere'\ninclude 'mainstay.conf'\n";
  EXPECT_EQ(WithoutMissingIncludes("include_dir = 'conf.d'\n" + stays + "include '/nowhere/x.conf'\n", dir_),
            stays);
}

}  // namespace
}  // namespace mainstay::engine::postgres
