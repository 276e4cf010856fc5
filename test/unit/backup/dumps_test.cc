// Logical dumps on a storage: what is listed, what is kept, and what comes back.
#include "lib/backup/dumps.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <string.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <set>
#include <thread>

#include "absl/strings/match.h"
#include "lib/age/age_keys.h"
#include "lib/backup/dump_pipe.h"
#include "lib/backup/postgres/dump_names.h"
#include "lib/backup/postgres/layout.h"
#include "lib/backup/transfer_store.h"
#include "lib/store/directory_store.h"
#include "test/store/storage_process.h"
#include "test/unit/backup/test_keys.h"

namespace mainstay::backup {
namespace {

using namespace std::chrono_literals;
using store::In;
using store::TempDir;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr int64_t kFirstDump = 1766535300000;
constexpr int64_t kOneDay = 24LL * 3600 * 1000;

class DumpsTest : public ::testing::Test {
 protected:
  // As MakeDump stores one.
  DumpInfo Store(int64_t when_ms, const std::string& text, bool complete = true,
                 std::vector<AgeRecipient> recipients = {}) {
    DumpInfo info;
    info.id = NewId(when_ms);
    info.started_ms = info.ended_ms = when_ms;
    info.server_version = 150020;
    PartWriter writer(store_.get(), DumpFolder("pg", info.id), DumpPartName, {1000, std::move(recipients)},
                      [](const BackupProgress&) {});
    for (const char* name : {kGlobals, "app"}) {
      writer.Begin({name});
      EXPECT_TRUE(writer.Data(text).ok());
      EXPECT_TRUE(writer.End().ok());
      info.files.push_back({name == kGlobals ? "" : name, writer.streams().back()});
    }
    EXPECT_TRUE(CheckParts(store_.get(), DumpFolder("pg", info.id), DumpPartName, writer.streams()).ok());
    if (complete) Put(DumpFolder("pg", info.id) + "done.json", ToJson(info));
    return info;
  }
  void Put(const std::string& name, const std::string& text) {
    EXPECT_TRUE(store_->PutNew(name, store::Content::OfText(text), In(10s)).ok());
  }
  std::vector<std::string> Listed() {
    std::vector<std::string> out;
    const auto dumps = ReadDumps(store_.get(), "pg", In(10s));
    EXPECT_TRUE(dumps.ok()) << dumps.status();
    for (const DumpInfo& dump : *dumps) out.push_back(dump.id);
    return out;
  }
  static std::string Text(const std::string& path) {
    std::ifstream in(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
  }
  static std::string Random(size_t bytes) {
    std::string out;
    for (uint32_t x = 7; out.size() < bytes; x = x * 1664525 + 1013904223) out += static_cast<char>(x >> 24);
    return out;
  }

  TempDir dir_, to_;
  std::unique_ptr<store::ObjectStore> store_ = store::MakeDirectoryStore(dir_.path());
};

TEST_F(DumpsTest, PartsGrowThenEndAtTheLastNumberAndEachIsMissed) {
  PartWriter writer(store_.get(), "pg/", DumpPartName, {1000, {}, 20}, [](const BackupProgress&) {});
  writer.Begin({"app"});
  absl::Status written;
  for (uint64_t i = 0; written.ok() && i < 100000; ++i)
    written = writer.Data(std::to_string(i * 0x9e3779b97f4a7c15));
  EXPECT_TRUE(absl::IsOutOfRange(written)) << written;
  const auto parts = store_->List({.prefix = "pg/"}, In(10s));
  ASSERT_EQ(parts->size(), 20u);
  EXPECT_LT((*parts)[1].size, 2000u);
  EXPECT_GE((*parts)[2].size, 5000u);
  Put((*parts)[6].name + ".copy", std::string((*parts)[6].size, 'x'));
  EXPECT_TRUE(CheckParts(store_.get(), "pg/", DumpPartName, writer.streams()).ok());
  ASSERT_TRUE(store_->Delete((*parts)[6].name, In(10s)).ok());
  EXPECT_TRUE(absl::IsDataLoss(CheckParts(store_.get(), "pg/", DumpPartName, writer.streams())));
}

TEST(Dumps, OddNamesAreEscapedAndOthersStayAsEarlierShimsTakeThem) {
  EXPECT_EQ(EscapeDatabaseName("-Größe & a/b"), "-Größe & a/b");
  EXPECT_EQ(EscapeDatabaseName("ann's a=b\\\n"), "ann\\'s a\\=b\\\\\\\n");
  EXPECT_EQ(EscapeDatabaseName("x://y"), "x:\\/\\/y");
}

TEST(Dumps, DatabasesThatEveryServerHasAreNotCreated) {
  EXPECT_EQ(LoadCommand({"", {kGlobals}}), "psql -f globals.sql postgres");
  EXPECT_EQ(LoadCommand({"a-b", {"db_7"}}), "pg_restore --create -d postgres db_7.dump");
  EXPECT_EQ(LoadCommand({"postgres", {"postgres"}}), "pg_restore -d postgres postgres.dump");
  EXPECT_EQ(LoadCommand({"template1", {"template1"}}), "pg_restore -d template1 template1.dump");
}

TEST_F(DumpsTest, WhatIsLeftOutIsKeptHoweverMuchItIs) {
  DumpInfo dump = Store(kFirstDump, "x");
  EXPECT_TRUE(ParseDumpInfo(ToJson(dump))->left_out.empty());
  dump.left_out.assign(5000, std::string(3000, '\xe9'));
  dump.left_out[0] = "this: why";
  const absl::StatusOr<DumpInfo> read = ParseDumpInfo(ToJson(dump));
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(read->left_out.front(), "this: why");
  EXPECT_EQ(read->left_out.back(), "4901 more");
  EXPECT_TRUE(ParseDumpInfo(ToJson(*read)).ok()) << "as in a coordinator's listing";
}

TEST_F(DumpsTest, ComeBackAsTheyWere) {
  const std::string text = Random(2'000'000);
  const DumpInfo dump = Store(kFirstDump, text);
  EXPECT_GT(dump.files[1].stream.parts, 5u);
  ASSERT_THAT(Listed(), ElementsAre(dump.id));
  const std::string to = to_.path() + "/new";
  const auto fetch = [&](const std::string& where) {
    return FetchDump(store_.get(), "pg", (*ReadDumps(store_.get(), "pg", In(10s)))[0], where,
                     [](const BackupProgress&) {});
  };
  ASSERT_EQ(fetch(to), absl::OkStatus());
  EXPECT_EQ(Text(to + "/globals.sql"), text);
  EXPECT_EQ(Text(to + "/app.dump"), text);
  EXPECT_FALSE(fetch(to).ok()) << "it overwrites nothing";
  // One part less is noticed, and leaves no file that looks whole.
  ASSERT_TRUE(
      store_->Delete(DumpFolder("pg", dump.id) + DumpPartName(dump.files[1].stream, 5), In(10s)).ok());
  EXPECT_THAT(std::string(fetch(to_.path() + "/other").message()), HasSubstr("app-000005.dump.zst"));
  EXPECT_FALSE(std::filesystem::exists(to_.path() + "/other/app.dump"));
}

TEST_F(DumpsTest, EncryptedOnesNeedTheKey) {
  const DumpInfo dump = Store(kFirstDump, "secret", true, *ParseRecipients({kPublic}));
  const auto objects = store_->List({.prefix = "pg/"}, In(10s));
  for (const store::ObjectInfo& object : *objects)
    EXPECT_TRUE(absl::EndsWith(object.name, ".age") || absl::EndsWith(object.name, "done.json"))
        << object.name;
  to_.Write("identity", kPrivate);
  const auto open = OpenForTransfers({"file://" + dir_.path()}, to_.path() + "/identity");
  ASSERT_TRUE(open.ok()) << open.status();
  ASSERT_TRUE(FetchDump(open->get(), "pg", dump, to_.path() + "/new", [](const BackupProgress&) {}).ok());
  EXPECT_EQ(Text(to_.path() + "/new/app.dump"), "secret");
}

TEST_F(DumpsTest, TheNewestAreKept) {
  std::vector<std::string> ids;
  for (int day = 0; day < 5; ++day) ids.push_back(Store(kFirstDump + day * kOneDay, "x").id);
  const std::string given_up = Store(kFirstDump + 2 * kOneDay, "x", false).id;
  const std::string running = Store(kFirstDump + 4 * kOneDay, "x", false).id;
  Put("pg/dumps/" + ids[0] + "/notes.txt", "somebody's own");
  ASSERT_EQ(ExpireDumps(store_.get(), "pg", {"7001"}, 2, kFirstDump + 4 * kOneDay + 1000), absl::OkStatus());
  EXPECT_THAT(Listed(), ElementsAre(ids[3], ids[4]));
  std::set<std::string> left;
  const auto objects = store_->List({.prefix = "pg/"}, In(10s));
  for (const store::ObjectInfo& object : *objects) left.insert(object.name);
  EXPECT_EQ(left.count("pg/dumps/" + ids[0] + "/notes.txt"), 1u);
  EXPECT_EQ(left.size(), 1u + 2 * 3 + 2) << "the note, two dumps, and the one that is being made";
  EXPECT_EQ(left.count(DumpFolder("pg", running) + "app-000001.dump.zst"), 1u);
  EXPECT_EQ(left.count(DumpFolder("pg", given_up) + "app-000001.dump.zst"), 0u);
}

TEST(DumpNames, AreGoodForObjects) {
  EXPECT_EQ(DumpStreamName("app", 5), "app");
  EXPECT_EQ(DumpStreamName("Orders_2", 5), "Orders_2");
  for (const char* name : {"globals", "db_7", "a b", "Größe", "a/b", "", "../x", "a-b"})
    EXPECT_EQ(DumpStreamName(name, 16385), "db_16385") << name;
}

TEST(DumpInfoTest, OthersAreRefused) {
  DumpInfo info;
  info.id = NewId(kFirstDump);
  info.server_version = 150020;
  info.files = {{"", {"globals"}}, {"a b", {"db_5"}}};
  const std::string good = ToJson(info);
  ASSERT_TRUE(ParseDumpInfo(good).ok()) << ParseDumpInfo(good).status();
  EXPECT_EQ(ToJson(*ParseDumpInfo(good)), good);
  for (const auto& [from, to] :
       {std::pair{"db_5", "../x"}, std::pair{"db_5", "globals"}, std::pair{"\"dump\"", "\"x\""},
        std::pair{"150020", "1"}, std::pair{"\"parts\":0", "\"parts\":-1"}}) {
    std::string bad = good;
    ASSERT_NE(bad.find(from), std::string::npos) << from;
    bad.replace(bad.find(from), strlen(from), to);
    EXPECT_FALSE(ParseDumpInfo(bad).ok()) << bad;
  }
}

TEST(DumpPipeTest, CarriesWhatIsWrittenAndGoes) {
  const TempDir dir;
  const std::string data = dir.path() + "/data";
  ASSERT_EQ(mkfifo((data + ".dump-0000").c_str(), 0600), 0);  // left by a killed process
  std::ofstream(data + ".dump-note") << "no pipe";
  std::string path;
  {
    auto pipe = DumpPipe::Make(data);
    ASSERT_TRUE(pipe.ok()) << pipe.status();
    path = pipe->path();
    EXPECT_FALSE(std::filesystem::exists(data + ".dump-0000"));
    EXPECT_TRUE(std::filesystem::exists(data + ".dump-note"));
    EXPECT_TRUE(DumpPipe::Make(data).ok() && std::filesystem::exists(path)) << "one that is read stays";
    char buffer[100];
    EXPECT_EQ(*pipe->Read(buffer, sizeof buffer, 10ms), 0u) << "nobody writes yet";
    std::thread writer([&] { std::ofstream(path) << "hello"; });
    std::string got;
    while (got.size() < 5) {
      const auto n = pipe->Read(buffer, sizeof buffer, 10ms);
      if (n.ok()) got.append(buffer, *n);
    }
    writer.join();
    EXPECT_EQ(got, "hello");
  }
  EXPECT_FALSE(std::filesystem::exists(path));
}

}  // namespace
}  // namespace mainstay::backup
