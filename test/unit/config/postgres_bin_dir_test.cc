// Where PostgreSQL's programs are looked for if postgresql.bin_dir is not set.
#include "agent/config/postgres_bin_dir.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>
#include <fstream>

#include "agent/config/config.h"

namespace mainstay::agent {
namespace {

class PostgresBinDir : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(mkdtemp(root_.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(root_); }

  std::string Dir(const std::string& major) const { return root_ + "/" + major + "/bin"; }
  void Install(const std::string& major, const std::string& program) const {
    std::filesystem::create_directories(Dir(major));
    const std::string path = Dir(major) + "/" + program;
    std::ofstream(path) << "#!/bin/sh\n";
    std::filesystem::permissions(path, std::filesystem::perms::owner_all);
  }

 private:
  std::string root_ = ::testing::TempDir() + "postgres-bin-XXXXXX";
};

TEST_F(PostgresBinDir, IsTheDefaultOrElseThatOfTheNewestServer) {
  EXPECT_EQ(FindPostgresBinDir(Dir("15")), Dir("15"));
  Install("15", "psql");
  Install("16", "postgres");
  Install("17", "postgres");
  Install("18", "psql");
  EXPECT_EQ(FindPostgresBinDir(Dir("15")), Dir("17"));
  Install("15", "postgres");
  EXPECT_EQ(FindPostgresBinDir(Dir("15")), Dir("15"));
}

TEST_F(PostgresBinDir, OneThatIsSetIsNeverReplaced) {
  Install("17", "postgres");
  const LoadedConfig loaded =
      LoadConfigText("postgresql: {bin_dir: " + Dir("15") + "}", "m.yaml", {}, nullptr);
  EXPECT_EQ(loaded.config.postgresql.bin_dir, Dir("15"));
}

}  // namespace
}  // namespace mainstay::agent
