// Symbolic links in a data directory: what is stored, what is named, and what fails a backup.
#include "lib/backup/postgres/linked_files.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "lib/backup/postgres/tar_reader.h"
#include "lib/base/mounted_file.h"
#include "test/store/storage_process.h"

namespace mainstay::backup {
namespace {

class LinkedData : public testing::Test, public ServerFiles {
 protected:
  std::string Path(const std::string& name) const { return top_.path() + "/data/" + name; }
  void Put(const std::string& name, const std::string& text) const {
    std::filesystem::create_directories(DirName(top_.path() + "/" + name));
    top_.Write(name, text);
  }
  void Link(const std::string& name, const std::string& target) const {
    std::filesystem::create_directories(DirName(Path(name)));
    std::filesystem::create_symlink(top_.path() + "/" + target, Path(name));
  }

  absl::StatusOr<Layout> ReadLayout() override { return Layout{top_.path() + "/data", 15, configuration_}; }
  absl::StatusOr<Target> Stat(const std::string& name) override {
    if (!std::filesystem::exists(Path(name))) return absl::NotFoundError("not there");
    if (std::filesystem::is_directory(Path(name))) return Target{true, 4096};
    return Target{false, std::filesystem::file_size(Path(name))};
  }
  absl::StatusOr<std::vector<std::string>> List(const std::string& folder) override {
    std::vector<std::string> out;
    for (const auto& entry : std::filesystem::directory_iterator(Path(folder)))
      out.push_back(entry.path().filename());
    return out;
  }
  absl::StatusOr<std::string> Read(const std::string& name, uint64_t bytes) override {
    if (server_gone_) return absl::UnavailableError("the server is gone");
    return ReadMountedFile(Path(name), bytes);
  }

  store::TempDir top_;
  std::vector<std::string> configuration_;
  bool server_gone_ = false;
};

TEST_F(LinkedData, FilesAndConfigurationAreStoredAndTheRestIsNamed) {
  for (const char* name : {"etc/main", "etc/d/a.conf", "etc/d/b.inc", "logs/monday.log"}) Put(name, name);
  Put("large", std::string(2 << 20, 'x'));
  Link("postgresql.conf", "etc/main");
  Link("conf.d", "etc/d");
  Link("log", "logs");
  Link("notes/large", "large");
  Link("dangling", "nowhere");
  Link("pg_wal", "logs");
  configuration_ = {Path("postgresql.conf"), Path("conf.d/b.inc"), "/etc/more.conf"};
  const absl::StatusOr<LinkedFiles> linked = CollectLinkedFiles(this);
  ASSERT_TRUE(linked.ok()) << linked.status();
  using testing::StartsWith;
  EXPECT_THAT(linked->left_out, testing::ElementsAre(StartsWith("/etc/more.conf: "), StartsWith("dangling: "),
                                                     StartsWith("log/: "), StartsWith("notes/large: ")));
  const store::TempDir to;
  TarReader tar(to.path());
  ASSERT_EQ(tar.Write(linked->tar + std::string(2 * kTarBlock, '\0')), absl::OkStatus());
  ASSERT_EQ(tar.Finish(), absl::OkStatus());
  EXPECT_EQ(ReadFile(to.path() + "/postgresql.conf", 100).value_or(""), "etc/main");
  EXPECT_EQ(ReadFile(to.path() + "/conf.d/a.conf", 100).value_or(""), "etc/d/a.conf");
  EXPECT_EQ(ReadFile(to.path() + "/conf.d/b.inc", 100).value_or(""), "etc/d/b.inc");
  EXPECT_TRUE(std::filesystem::is_empty(to.path() + "/log"));
  EXPECT_FALSE(std::filesystem::exists(to.path() + "/pg_wal"));

  EXPECT_EQ(CheckStillLinked(*linked), absl::OkStatus());
  server_gone_ = true;
  EXPECT_TRUE(absl::IsUnavailable(CollectLinkedFiles(this).status()))
      << "that is no reason to leave a file out";
  ASSERT_TRUE(AtomicWriteFile(Path("postgresql.conf"), "").ok());
  EXPECT_TRUE(absl::IsAborted(CheckStillLinked(*linked)));
}

TEST_F(LinkedData, TablesBehindALinkFailTheBackup) {
  Put("space/PG_15_1/5/1", "");
  Link("pg_tblspc/9", "space");
  Link("pg_tblspc/9/PG_14_1/5", "elsewhere");
  const absl::StatusOr<LinkedFiles> none = CollectLinkedFiles(this);
  ASSERT_TRUE(none.ok()) << none.status();
  EXPECT_TRUE(none->tar.empty() && none->left_out.empty());
  for (const std::string name : {"base/6", "pg_xact", "pg_tblspc/9/PG_15_1/6"}) {
    Link(name, "elsewhere");
    EXPECT_THAT(CollectLinkedFiles(this).status().ToString(),
                testing::HasSubstr(name + " is a symbolic link"));
    std::filesystem::remove(Path(name));
  }
}

}  // namespace
}  // namespace mainstay::backup
