// Redis' archive without a server: which bytes a restore takes, what it refuses, and what retention keeps.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "absl/strings/str_cat.h"
#include "lib/backup/part_writer.h"
#include "lib/backup/redis/lifetimes.h"
#include "lib/backup/redis/loading.h"
#include "lib/backup/redis/restore.h"
#include "lib/backup/redis/retention.h"
#include "lib/backup/redis/spool.h"
#include "lib/backup/transfer_store.h"
#include "lib/base/random.h"

namespace mainstay::backup::redis {
namespace {

using testing::HasSubstr;

int64_t At(int second) { return 1'798'000'000'000 + int64_t{second} * 1000; }
std::string Id(char digit) {
  std::string out(40, digit);
  return out;
}
std::string Mark(int second, int resumed = 0) {
  return EncodeCommand({"SPUBLISH", "mainstay:time", absl::StrCat(At(second), " ", resumed, " 5 2 0")});
}
// One write in each second, named by a letter.
std::string Write(char letter, int second) { return EncodeCommand({"INCR", {'@', letter}}) + Mark(second); }
uint64_t OffsetAt(int second) { return Write('a', 0).size() * static_cast<uint64_t>(second); }
ServerKind Kind(bool valkey, const char* version, std::vector<std::string> modules = {}) {
  return {engine::redis::ParseVersion(valkey, version), std::move(modules)};
}

class RedisArchive : public testing::Test {
 protected:
  void SetUp() override {
    std::filesystem::create_directories(dir_ + "/store");
    store_ = OpenForTransfers({"file://" + dir_ + "/store"}, "").value();
  }
  void TearDown() override { std::filesystem::remove_all(dir_); }

  void Upload() {
    const std::vector<std::string> names = spool_.Waiting().value();
    for (const std::string& name : names)
      ASSERT_TRUE(spool_.Upload(store_.get(), RootOf("c"), name, {}).ok());
  }
  void Begin(char archive, int second, char parent = 0, const std::string& system = "s",
             const std::string& restored_from = "") {
    ASSERT_TRUE(spool_
                    .AddOrigin({Id(archive), system, At(second), parent == 0 ? "" : Id(parent),
                                OffsetAt(second), restored_from, Kind(false, "8.8.0")})
                    .ok());
    Upload();
  }
  // The writes of the seconds after `second`.
  void Record(char archive, int second, const std::string& letters) {
    const uint64_t from = OffsetAt(second);
    ASSERT_TRUE(spool_.Begin({}).ok());
    for (const char letter : letters) ASSERT_TRUE(spool_.Append(Write(letter, ++second)).ok());
    ASSERT_TRUE(spool_.Finish(Id(archive), {from, OffsetAt(second), At(second)}).ok());
    Upload();
  }
  // Returns its folder.
  std::string Save(char archive, int second, const std::string& letters, const char* version = "8.8.0",
                   bool described = false) {
    Snapshot s{.id = NewId(At(second)),
               .archive = Id(archive),
               .system_id = "s",
               .offset = OffsetAt(second),
               .started_ms = At(second),
               .ended_ms = At(second),
               .time_ms = At(second),
               .server = Kind(false, version),
               .described = described};
    const std::string folder = RootOf("c") + s.Folder();
    PartWriter writer(store_.get(), folder, SnapshotPartName, {}, [](const BackupProgress&) {});
    writer.Begin({.name = "dump"});
    for (const char letter : letters) EXPECT_TRUE(writer.Data(std::string{'@', letter}).ok());
    EXPECT_TRUE(writer.End().ok());
    s.stream = writer.streams()[0];
    EXPECT_TRUE(store_->PutNew(folder + "done.json", store::Content::OfText(ToJson(s)), {}).ok());
    return absl::StrCat(dir_, "/store/", folder);
  }
  absl::StatusOr<RestorePlan> Plan(const Target& target) {
    return PlanRestore(store_.get(), ReadCatalog(store_.get(), "c").value(), target);
  }
  // The letters in the restored file, or the error.
  std::string Restored(const Target& target) {
    const auto plan = Plan(target);
    if (!plan.ok()) return plan.status().ToString();
    const auto cut = Restore(store_.get(), *plan, [](uint64_t) {}).WriteTo(dir_ + "/to", false);
    if (!cut.ok()) return cut.status().ToString();
    const std::string file = ReadFile(dir_ + "/to/appendonlydir/appendonly.aof.1.base.aof", kMaxInfo).value();
    std::string out;
    for (size_t i = 1; i < file.size(); ++i)
      if (file[i - 1] == '@') out += file[i];
    return out;
  }
  void Expire(int since, int now) {
    ASSERT_TRUE(ApplyRetention(store_.get(), ReadCatalog(store_.get(), "c").value(),
                               {"s", At(now) - At(since)}, At(now))
                    .ok());
  }
  std::string ProblemOf(size_t archive) {
    return ReadCatalog(store_.get(), "c").value().archives.at(archive).problem;
  }
  size_t Objects(char archive) { return store_->List({RootOf("c") + Id(archive)}, {}).value().size(); }

 private:
  std::string dir_ = testing::TempDir() + "/mainstay-redis-" + RandomHex(4);
  std::unique_ptr<store::ObjectStore> store_;
  Spool spool_{dir_ + "/spool"};
};

TEST_F(RedisArchive, OverlappingPiecesGiveEachWriteOnce) {
  Begin('1', 0);
  Record('1', 0, "abc");
  Record('1', 1, "bcde");
  Save('1', 1, "A");
  EXPECT_EQ(Restored({At(1)}), "A");
  EXPECT_EQ(Restored({At(4) - 1}), "Abc");
  EXPECT_EQ(Restored({At(4)}), "Abcd");
  EXPECT_EQ(Restored({}), "Abcde");
  EXPECT_THAT(Restored({At(0)}), HasSubstr("OUT_OF_RANGE"));
  EXPECT_THAT(Restored({At(6)}), HasSubstr("OUT_OF_RANGE"));
}

TEST_F(RedisArchive, WhatAFailoverLostIsRestoredOnlyByName) {
  Begin('2', 0);
  Save('2', 1, "A");
  Record('2', 0, "abxy");
  Save('2', 3, "ABX");
  Begin('1', 2, '2');
  Record('1', 1, "bcde");
  EXPECT_EQ(Restored({At(4)}), "Abcd");
  EXPECT_EQ(Restored({}), "Abcde");
  EXPECT_EQ(Restored({.archive = Id('2')}), "ABXy");
  EXPECT_EQ(Plan({At(3)})->lost_in, Id('2'));
  EXPECT_EQ(Plan({At(3)})->witnessed_ms, At(5));  // the marks of the lost piece are lost too
  EXPECT_EQ(Plan({At(5)})->lost_in, "");
}

TEST_F(RedisArchive, AHoleIsNeverSkipped) {
  Begin('1', 0);
  Save('1', 1, "A");
  Record('1', 0, "ab");
  Record('1', 3, "def");
  EXPECT_THAT(Restored({}), HasSubstr("DATA_LOSS"));
  Save('1', 5, "ABCDE");
  EXPECT_EQ(Restored({}), "ABCDEf");
  EXPECT_EQ(Restored({At(2)}), "Ab");
  EXPECT_THAT(Restored({At(4)}), HasSubstr("OUT_OF_RANGE"));
  Record('1', 2, "c");  // from a former primary's spool
  EXPECT_EQ(Restored({At(4)}), "Abcd");
}

TEST_F(RedisArchive, AnEmptySuccessorDoesNotPassForTheNewestState) {
  Begin('1', 0);
  Save('1', 1, "A");
  Begin('2', 5, 0, "restored", "s");
  Save('2', 6, "AB");
  EXPECT_EQ(Restored({}), "AB");
  Begin('3', 8, 0, "forgot");
  Save('3', 9, "");
  EXPECT_THAT(Restored({}), HasSubstr("c/restored"));
  EXPECT_EQ(Restored({.archive = "s"}), "AB");
  EXPECT_THAT(Restored({.time_ms = At(6), .system_id = "forgot"}), HasSubstr("c/restored"));
  EXPECT_EQ(Restored({.system_id = "restored"}), "AB");
  Begin('4', 11, 0, "again", "restored");
  Save('4', 12, "ABC");
  EXPECT_EQ(Restored({}), "ABC");
}

TEST_F(RedisArchive, RetentionKeepsEverySecondOfItsPeriod) {
  Begin('9', 0, 0, "other");
  Save('9', 0, "Z");
  Begin('1', 0);
  Save('1', 1, "A");
  Record('1', 0, "ab");
  Begin('2', 2, '1');
  Record('2', 2, "cd");
  Save('2', 3, "ABC");
  Record('2', 4, "efg");
  std::filesystem::remove(Save('2', 5, "ABCDE") + "dump-000001.rdb.zst");
  Expire(2, 7);
  EXPECT_EQ(Restored({At(2)}), "Ab");
  Expire(6, 7);
  EXPECT_EQ(Objects('1'), 0U);
  EXPECT_EQ(Restored({At(6)}), "ABCdef");
  Expire(1000, 2000);
  EXPECT_EQ(Restored({.system_id = "s"}), "ABCdefg");
  EXPECT_EQ(Objects('9'), 3U);
}

TEST_F(RedisArchive, ASnapshotOfANewerReplicaIsPassedOver) {
  Begin('1', 0);
  Record('1', 0, "abcdef");
  Save('1', 1, "X", "9.0.0");
  EXPECT_EQ(Restored({At(2)}), "Xb") << "there is no other";
  Save('1', 2, "AB");
  Save('1', 4, "ABCD", "9.0.0");
  EXPECT_EQ(Restored({At(5)}), "ABcde");
  EXPECT_EQ(Restored({}), "ABcdef");
  EXPECT_EQ(Restored({.backup = Plan({At(1)})->snapshot.id}), "Xbcdef");
}

TEST_F(RedisArchive, ALostDescriptionIsDamageAlsoWithoutAStream) {
  Save('1', 1, "A");  // as while the cluster follows a source
  EXPECT_EQ(ProblemOf(0), "");
  Save('1', 2, "AB", "8.8.0", true);
  EXPECT_THAT(ProblemOf(0), HasSubstr("archive.json"));
}

TEST(RedisStream, EveryCommandThatNamesADatabaseCounts) {
  const auto databases = [](const std::vector<std::string>& command) {
    StreamScanner scanner(0);
    EXPECT_TRUE(scanner.Feed(EncodeCommand(command)).ok());
    return scanner.cut().databases;
  };
  EXPECT_EQ(databases({"SELECT", "20"}), 21);
  EXPECT_EQ(databases({"move", "50", "20"}), 21);
  EXPECT_EQ(databases({"SWAPDB", "40", "1"}), 41);
  EXPECT_EQ(databases({"SWAPDB", "1", "40"}), 41);
  EXPECT_EQ(databases({"COPY", "a", "b", "REPLACE", "db", "30"}), 31);
  EXPECT_EQ(databases({"COPY", "DB", "50"}), 1);
  EXPECT_EQ(databases({"SET", "50", "50"}), 1);
}

TEST(RedisStream, AVectorIsAddedInATransaction) {
  const std::string add = EncodeCommand({"vadd", "k", "VALUES", "1", "1", "e", "CAS"});
  const std::string within = EncodeCommand({"MULTI"}) + add + EncodeCommand({"EXEC"});
  const std::string other = EncodeCommand({"SET", "VADD", add});
  const std::string stream = add + other + within + add, expected = within + other + within + within;
  for (size_t piece = 1; piece <= stream.size(); ++piece) {
    StreamScanner scanner(0);
    std::string output;
    for (size_t at = 0; at < stream.size(); at += piece) {
      ASSERT_TRUE(scanner.Feed(stream.substr(at, piece)).ok());
      output += scanner.output();
    }
    ASSERT_EQ(output, expected);
    ASSERT_EQ(scanner.cut().bytes, output.size());
  }
}

TEST(RedisStream, CommandsOfModulesAreNoticed) {
  StreamScanner scanner(0);
  ASSERT_TRUE(
      scanner.Feed(EncodeCommand({"SET", "a.b", "1"}) + EncodeCommand({"json.set", "k", "$", "1"}) + Mark(1))
          .ok());
  EXPECT_FALSE(scanner.cut().module_commands);
  ASSERT_TRUE(scanner.Feed(EncodeCommand({"BF.MADD", "k", "1"}) + Mark(2)).ok());
  EXPECT_TRUE(scanner.cut().module_commands);
}

TEST(RedisStream, TheKeysAreKnownOnlyAtAMark) {
  StreamScanner scanner(0);
  ASSERT_TRUE(scanner.Feed(Write('a', 1) + EncodeCommand({"PING"})).ok());
  EXPECT_EQ(scanner.cut().keys, 5);
  ASSERT_TRUE(scanner.Feed(EncodeCommand({"DEL", "k"})).ok());
  EXPECT_EQ(scanner.cut().keys, -1);
}

TEST(RedisLoading, GetsOnlyTheSettingsOfTheData) {
  const Snapshot stored{.stream = {.parts = 1},
                        .settings = {{"databases", "64"},
                                     {"ts-retention-policy", "9"},
                                     {"ts-global-password", "x"},
                                     {"loadmodule", "x.so"},
                                     {"hll-sparse-max-bytes", "1\nport 1"}}};
  const Snapshot read = ParseSnapshot(ToJson(stored)).value();
  EXPECT_EQ(SettingsToLoad(read, {}), (Settings{{"databases", "64"}, {"ts-retention-policy", "9"}}));
  const Settings known = {{"databases", "16"}};
  EXPECT_EQ(SettingsToLoad(read, {.databases = 99}, &known), (Settings{{"databases", "99"}}));
  EXPECT_EQ(SettingsToLoad({}, {}), known);
}

TEST(RedisLoading, TheCauseOfACrashIsAtTheHeadOfItsReport) {
  const std::string before = "1:S 01 Jan # WARNING overcommit\n1:S 01 Jan # Bad file format\n";
  EXPECT_EQ(ExitReason("first\n" + before + "1:S 01 Jan # Error condition on socket for SYNC: refused\n"),
            "WARNING overcommit Bad file format");
  EXPECT_EQ(
      ExitReason(before +
                 "\n=== REDIS BUG REPORT START: Cut & paste ===\n1:S 01 Jan # === ASSERTION FAILED ===\n"
                 "1:S 01 Jan # ==> aof.c:1 'x' is not true\n\n------ STACK TRACE ------\nmain\nfooter\n"),
      "=== ASSERTION FAILED === ==> aof.c:1 'x' is not true");
}

TEST(RedisStream, NeitherAValueNorATransactionIsCut) {
  const std::string whole = Write('a', 1) + EncodeCommand({"SET", "k", Mark(2)});
  const std::string stream = whole + EncodeCommand({"MULTI"}) + Write('b', 2);
  StreamScanner newest(0), timed(At(2));
  ASSERT_TRUE(newest.Feed(stream).ok());
  EXPECT_EQ(newest.cut().bytes, whole.size());
  ASSERT_TRUE(timed.Feed(stream + EncodeCommand({"EXEC"}) + Mark(9, 1)).ok());
  EXPECT_EQ(timed.cut().bytes, OffsetAt(1));
  EXPECT_EQ(timed.cut().unmarked_until_ms, At(9));
  EXPECT_TRUE(absl::IsDataLoss(StreamScanner(0).Feed(stream.substr(1))));
}

TEST(RedisStream, OnlyTheTimesOfFieldsAreDelayed) {
  const auto commands = [](const std::string& time, const std::string& after_hash) {
    return EncodeCommand({"RESTORE", "hash\r\n", "0", "\x19\x01", "REPLACE"}) + after_hash +
           EncodeCommand({"RESTORE", "set", "0", "\x02\x19"}) +
           EncodeCommand({"HPEXPIREAT", "k", time, "FIELDS", "1", "7"}) +
           EncodeCommand({"SET", "k", "v", "PXAT", "7"}) +
           EncodeCommand({"hsetex", "PXAT", "FXX", "PXAT", time, "FIELDS", "1", "PXAT", "7"}) +
           EncodeCommand({"HSETEX", "k", "FIELDS", "1", "PXAT", "7", "pxat", time});
  };
  const std::string stream = commands("7", "");
  for (size_t split = 0; split < stream.size(); ++split) {
    StreamScanner scanner(0, true);
    ASSERT_TRUE(scanner.Feed(stream.substr(0, split)).ok());
    std::string output = scanner.output();
    ASSERT_TRUE(scanner.Feed(stream.substr(split)).ok());
    output += scanner.output();
    ASSERT_EQ(output, commands("10000000000007", DelayFieldsOf("hash\r\n")));
    ASSERT_EQ(scanner.cut().bytes, output.size());
  }
}

TEST(RedisLayout, AChangedDigitIsNoticed) {
  std::string text = ToJson(Origin{.created_ms = At(0), .fork = 777});
  ASSERT_EQ(ParseOrigin(text).value().fork, 777U);
  text[text.find("777")] = '6';
  EXPECT_TRUE(absl::IsDataLoss(ParseOrigin(text).status()));
}

TEST(RedisLayout, ASnapshotOfAnEarlierReleaseHasNoSettings) {
  OrderedJson json = OrderedJson::parse(ToJson(Snapshot{.stream = {.parts = 1}}));
  for (const char* field : {"settings", "described", "checksum"}) ASSERT_EQ(json.erase(field), 1U);
  EXPECT_THAT(ParseSnapshot(WithChecksum(json)).value().settings, testing::IsEmpty());
}

TEST(RedisLayout, WhichServerLoadsWhat) {
  EXPECT_TRUE(CheckCanLoad(Kind(true, "9.0.1"), {Kind(false, "7.2.4")}).ok());
  EXPECT_FALSE(CheckCanLoad(Kind(true, "9.0.1"), {Kind(false, "7.2.4"), Kind(false, "7.4.0")}).ok());
  EXPECT_FALSE(CheckCanLoad(Kind(true, "8.0.1"), {Kind(true, "8.1.0")}).ok());
  EXPECT_FALSE(CheckCanLoad(Kind(false, "8.8.0"), {Kind(true, "9.0.0")}).ok());
  EXPECT_TRUE(CheckCanLoad(Kind(false, "8.8.0", {"bf"}), {Kind(false, "8.8.2", {"bf"})}).ok());
  EXPECT_FALSE(CheckCanLoad(Kind(false, "8.8.0"), {Kind(false, "8.8.0", {"bf"})}).ok());
}

}  // namespace
}  // namespace mainstay::backup::redis
