#include "lib/engine/redis/data/saved_files.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>
#include <fstream>

#include "absl/strings/str_cat.h"
#include "lib/base/file.h"

namespace mainstay::engine::redis {
namespace {

class Aof : public testing::Test {
 protected:
  void SetUp() override {
    std::string name = testing::TempDir() + "/aofXXXXXX";
    ASSERT_NE(mkdtemp(name.data()), nullptr);
    dir_ = name;
  }
  void TearDown() override { std::filesystem::remove_all(dir_); }
  void Write(const std::string& name, size_t bytes) {
    std::filesystem::create_directories(dir_ + "/appendonlydir");
    std::ofstream(dir_ + "/appendonlydir/" + name) << std::string(bytes, 'x');
  }
  void Manifest(const std::string& text) {
    Write("appendonly.aof.manifest", 0);
    std::ofstream(dir_ + "/appendonlydir/appendonly.aof.manifest") << text;
  }
  void Forget(const std::string& name) { std::filesystem::remove(dir_ + "/appendonlydir/" + name); }

  std::string dir_;
};

TEST_F(Aof, NothingWithoutFiles) {
  EXPECT_EQ(MarkAof(dir_), AofMark{});
  EXPECT_EQ(GrownSince(AofMark{2, 10}, dir_), INT64_MIN) << "what was noted is not there any more";
  EXPECT_EQ(MarkAof(dir_ + "/none"), AofMark{});
}

TEST_F(Aof, TheNewestFileIsTheOneThatIsAppendedTo) {
  Write("appendonly.aof.1.base.rdb", 500);
  Write("appendonly.aof.9.incr.aof", 70);
  Write("appendonly.aof.10.incr.aof", 30);
  Write("appendonly.aof.manifest", 200);
  Write("x.incr.aof", 7);
  Write("appendonly.aof.-3.incr.aof", 7);
  EXPECT_EQ(MarkAof(dir_), (AofMark{10, 30}));
}

TEST_F(Aof, GrowsByWhatWasAppended) {
  Write("appendonly.aof.1.incr.aof", 100);
  const AofMark mark = MarkAof(dir_);
  EXPECT_EQ(GrownSince(mark, dir_), 0);
  Write("appendonly.aof.1.incr.aof", 140);
  EXPECT_EQ(GrownSince(mark, dir_), 40);
  // A rewrite: further commands go to a file of their own, and the old one goes when it is done.
  Write("appendonly.aof.2.incr.aof", 5);
  EXPECT_EQ(GrownSince(mark, dir_), 45);
  Forget("appendonly.aof.1.incr.aof");
  EXPECT_EQ(GrownSince(mark, dir_), 5);
}

// A power cut before the system had written the end, or somebody put an older folder back.
TEST_F(Aof, WhatWasCutOffAtTheEndCounts) {
  Write("appendonly.aof.2.incr.aof", 100);
  const AofMark mark = MarkAof(dir_);
  Write("appendonly.aof.2.incr.aof", 90);
  EXPECT_EQ(GrownSince(mark, dir_), -10);
  Forget("appendonly.aof.2.incr.aof");
  Write("appendonly.aof.1.incr.aof", 200);
  EXPECT_EQ(GrownSince(mark, dir_), INT64_MIN);
}

TEST_F(Aof, NoMarkNoGrowth) {
  Write("appendonly.aof.1.incr.aof", 100);
  EXPECT_EQ(GrownSince(AofMark{}, dir_), 0);
}

// ---- which files there are ----

constexpr char kName[] = "appendonly.aof";

TEST_F(Aof, AFolderWithoutAManifestIsNoAppendOnlyFile) {
  EXPECT_EQ(ReadAofFiles(dir_, kName).state, FileState::kMissing);
  Write("temp-appendonly.aof.incr", 5);  // the first rewrite had begun
  EXPECT_EQ(ReadAofFiles(dir_, kName).state, FileState::kMissing);
}

TEST_F(Aof, AManifestWhoseFilesAreThereIsWhole) {
  Write("appendonly.aof.2.base.rdb", 5);
  Write("appendonly.aof.2.incr.aof", 0);
  Manifest(
      "file appendonly.aof.2.base.rdb seq 2 type b\nfile appendonly.aof.1.incr.aof seq 1 type h\n"
      "file appendonly.aof.2.incr.aof seq 2 type i startoffset 700\n");
  AofFiles files = ReadAofFiles(dir_, kName);
  EXPECT_EQ(files.state, FileState::kWhole) << files.problem;
  EXPECT_FALSE(files.outdated);
  // Other data than these were being written.
  Write("temp-appendonly.aof.incr", 5);
  EXPECT_TRUE(ReadAofFiles(dir_, kName).outdated);
  // The folder's files keep their name when the setting gets another one.
  files = ReadAofFiles(dir_, "other.aof");
  EXPECT_EQ(files.state, FileState::kWhole);
  EXPECT_EQ(files.name, kName);
}

TEST_F(Aof, WhatAManifestNamesAndIsNotThereIsNamed) {
  Write("appendonly.aof.2.incr.aof", 5);
  Manifest("file appendonly.aof.2.base.rdb seq 2 type b\nfile appendonly.aof.2.incr.aof seq 2 type i\n");
  AofFiles files = ReadAofFiles(dir_, kName);
  EXPECT_EQ(files.state, FileState::kDamaged);
  EXPECT_EQ(files.problem, "appendonlydir/appendonly.aof.2.base.rdb is missing");
  Write("appendonly.aof.2.base.rdb", 0);
  EXPECT_EQ(ReadAofFiles(dir_, kName).problem, "appendonlydir/appendonly.aof.2.base.rdb is empty");
  Manifest("");
  EXPECT_EQ(ReadAofFiles(dir_, kName).state, FileState::kDamaged);
  Manifest("what\n");
  EXPECT_EQ(ReadAofFiles(dir_, kName).state, FileState::kDamaged);
}

TEST_F(Aof, TheSingleFileOfRedis6) {
  std::ofstream(dir_ + "/appendonly.aof") << "*1";
  EXPECT_EQ(ReadAofFiles(dir_, kName).state, FileState::kWhole);
}

// ---- zero bytes that a power cut left ----

constexpr char kCommand[] = "*2\r\n$3\r\nDEL\r\n$1\r\nk\r\n";

class ZerosAtEnd : public Aof {
 protected:
  std::string Path(const std::string& name) { return dir_ + "/appendonlydir/" + name; }
  static void Put(const std::string& path, const std::string& bytes) {
    std::filesystem::create_directories(std::filesystem::path(path).parent_path());
    std::ofstream(path, std::ios::binary | std::ios::trunc) << bytes;
  }
  // What the file holds after it was made ready for a start.
  std::string Cut(const std::string& path) {
    const absl::Status cut = CutZeros(ReadAofFiles(dir_, kName));
    EXPECT_TRUE(cut.ok()) << cut;
    return ReadFile(path, 1 << 20).value_or("cannot be read");
  }
  static std::string Zeros(size_t n) { return std::string(n, '\0'); }
};

TEST_F(ZerosAtEnd, AreCutOffTheLastIncrementAlone) {
  const std::string base = Path("appendonly.aof.1.base.rdb"), first = Path("appendonly.aof.1.incr.aof"),
                    last = Path("appendonly.aof.2.incr.aof"), unlisted = Path("appendonly.aof.3.incr.aof");
  for (const std::string& path : {base, first, last, unlisted}) Put(path, kCommand + Zeros(9));
  Manifest(
      "file appendonly.aof.1.base.rdb seq 1 type b\nfile appendonly.aof.1.incr.aof seq 1 type i\n"
      "file appendonly.aof.2.incr.aof seq 2 type i\n");
  EXPECT_EQ(Cut(last), kCommand);
  for (const std::string& path : {base, first, unlisted}) EXPECT_EQ(Cut(path), kCommand + Zeros(9)) << path;
  // Names that are left to the server: the one before them is still not the last.
  for (const char* name : {"\"appendonly.aof.4.incr.aof\"", "../appendonlydir/appendonly.aof.3.incr.aof"}) {
    Manifest(absl::StrCat("file appendonly.aof.1.incr.aof seq 1 type i\nfile ", name, " seq 4 type i\n"));
    EXPECT_EQ(Cut(first), kCommand + Zeros(9)) << name;
    EXPECT_EQ(Cut(unlisted), kCommand + Zeros(9)) << name;
  }
}

TEST_F(ZerosAtEnd, HoweverManyAndNothingElse) {
  const std::string last = Path("appendonly.aof.1.incr.aof");
  Put(last, "");
  Manifest("file appendonly.aof.1.incr.aof seq 1 type i\n");
  const std::string torn = std::string(kCommand) + "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$9\r\na" + Zeros(3) + "b";
  for (const std::string& data : {std::string(), std::string(kCommand), torn, "#TS:1\r\n" + torn,
                                  std::string(5000, '*'), std::string(4096, '*')}) {
    for (const size_t zeros : {0, 1, 4095, 4096, 4097, 20000}) {
      Put(last, data + Zeros(zeros));
      EXPECT_EQ(Cut(last), data) << zeros;
      EXPECT_EQ(Cut(last), data) << "a second time";
    }
  }
}

TEST_F(ZerosAtEnd, DoNotCount) {
  const std::string last = Path("appendonly.aof.1.incr.aof");
  Put(last, std::string(kCommand) + kCommand);
  const AofMark mark = MarkAof(dir_);
  const auto one = static_cast<int64_t>(sizeof kCommand - 1);
  Put(last, kCommand + Zeros(3000));
  EXPECT_EQ(GrownSince(mark, dir_), -one);
  EXPECT_EQ(MarkAof(dir_), (AofMark{1, static_cast<uint64_t>(one)}));
  Put(last, Zeros(3000));
  EXPECT_EQ(GrownSince(mark, dir_), -2 * one);
}

TEST_F(ZerosAtEnd, OfTheSingleFileOfRedis6) {
  const std::string single = dir_ + "/appendonly.aof";
  Put(single, kCommand + Zeros(100));
  EXPECT_EQ(Cut(single), kCommand);
  // One that was rewritten begins with an RDB file, and may end with its checksum: eight zeros without one.
  const std::string rewritten = "REDIS0009\xff" + Zeros(8);
  Put(single, rewritten);
  EXPECT_EQ(Cut(single), rewritten);
  // Nothing but zeros is no data: dump.rdb may have some.
  Put(single, Zeros(100));
  EXPECT_EQ(ReadAofFiles(dir_, kName).state, FileState::kMissing);
  EXPECT_EQ(Cut(single), "");
}

// ---- dump.rdb ----

std::string Field(const std::string& name, const std::string& value) {
  return std::string("\xfa") + static_cast<char>(name.size()) + name + value;
}
std::string Text(const std::string& value) { return static_cast<char>(value.size()) + value; }

class Rdb : public Aof {
 protected:
  RdbFile Read(const std::string& bytes) {
    std::ofstream(dir_ + "/dump.rdb", std::ios::binary | std::ios::trunc) << bytes;
    return ReadRdbFile(dir_);
  }
  const std::string end_ = std::string("\xff") + std::string(8, '\0');
};

TEST_F(Rdb, TellsItsPlaceInTheHistory) {
  EXPECT_EQ(ReadRdbFile(dir_).state, FileState::kMissing);
  const std::string head =
      "REDIS0010" + Field("redis-ver", Text("7.0.15")) + Field("redis-bits", "\xc0\x40") +
      Field("repl-stream-db", std::string("\xc0\0", 2)) + Field("repl-id", Text(std::string(40, 'a')));
  for (const auto& [bytes, offset] : {std::pair(std::string("\xc0\x07"), int64_t{7}),
                                      {std::string("\xc1\x10\x27"), 10000},
                                      {std::string("\xc2\x40\x42\x0f\0", 5), 1000000},
                                      {Text("123456789012"), 123456789012}}) {
    const RdbFile file = Read(head + Field("repl-offset", bytes) +
                              Field("aof-base", std::string("\xc0\0", 2)) + "\xfe data" + end_);
    EXPECT_EQ(file.state, FileState::kWhole) << file.problem;
    EXPECT_EQ(file.replid, std::string(40, 'a'));
    EXPECT_EQ(file.offset, offset);
  }
}

TEST_F(Rdb, OfAPrimaryWithoutReplicasTellsNothing) {
  const RdbFile file = Read("VALKEY080" + Field("ctime", std::string("\xc2\x01\x02\x03\x04", 5)) + end_);
  EXPECT_EQ(file.state, FileState::kWhole) << file.problem;
  EXPECT_EQ(file.replid, "");
}

TEST_F(Rdb, TellsWhoWroteIt) {
  Read("REDIS0014" + Field("redis-ver", Text("8.8.0")) + end_);
  const SavedBy redis = ReadSavedBy(dir_ + "/dump.rdb");
  EXPECT_EQ(redis.format, 14);
  EXPECT_EQ(redis.writer.ToString(), "Redis 8.8.0");
  Read("VALKEY080" + Field("valkey-ver", Text("9.1.0")) + end_);
  const SavedBy valkey = ReadSavedBy(dir_ + "/dump.rdb");
  EXPECT_TRUE(valkey.valkey_format);
  EXPECT_EQ(valkey.format, 80);
  EXPECT_EQ(valkey.writer.ToString(), "Valkey 9.1.0");
  Read("*2\r\n$6\r\nSELECT\r\n");
  EXPECT_EQ(ReadSavedBy(dir_ + "/dump.rdb").format, 0);
  EXPECT_EQ(ReadSavedBy(dir_ + "/none").format, 0);
}

TEST_F(Rdb, WithoutItsEndIsDamaged) {
  for (const std::string& bytes :
       {std::string(), std::string("REDIS0010"), "REDIS0010" + std::string(300, 'x')})
    EXPECT_EQ(Read(bytes).problem, "dump.rdb is truncated: its end marker is missing") << bytes.size();
}

// ---- is there anything? ----

std::string DumpOf(const std::string& body) {
  return "REDIS0010\xfa\x09redis-ver\x06"
         "7.0.15\xfa\x08"
         "aof-base\xc0" +
         std::string(1, '\0') + body +
         "\xff"
         "checksum";
}

TEST_F(Aof, FilesWithoutKeysHoldNoData) {
  const auto holds = [this] { return HoldData(ReadAofFiles(dir_, "appendonly.aof"), ReadRdbFile(dir_)); };
  const auto dump = [this](const std::string& text) {
    std::ofstream(dir_ + "/dump.rdb", std::ios::binary) << text;
  };
  EXPECT_FALSE(holds()) << "no files";
  dump("");
  EXPECT_FALSE(holds()) << "touched by somebody";
  dump(DumpOf(""));
  EXPECT_EQ(ReadRdbFile(dir_).state, FileState::kWhole);
  EXPECT_FALSE(holds()) << "what a server saves that never had a key";
  dump(DumpOf(std::string("\xfe\0\xfb\x01\0\0\x01k\x01v", 10)));
  EXPECT_TRUE(holds());
  dump(DumpOf("\xf5\x03lib"));
  EXPECT_TRUE(holds()) << "a function";
  dump("REDIS0010 and no end");
  EXPECT_TRUE(holds()) << "damaged, so nobody knows";
  dump(DumpOf(""));
  Manifest("file appendonly.aof.1.base.rdb seq 1 type b\nfile appendonly.aof.1.incr.aof seq 1 type i\n");
  std::ofstream(dir_ + "/appendonlydir/appendonly.aof.1.base.rdb", std::ios::binary) << DumpOf("");
  Write("appendonly.aof.1.incr.aof", 0);
  EXPECT_FALSE(holds()) << "as a server begins them";
  Write("appendonly.aof.1.incr.aof", 1);
  EXPECT_TRUE(holds());
  Forget("appendonly.aof.1.incr.aof");
  EXPECT_TRUE(holds()) << "one is missing, so nobody knows";
  Manifest("file appendonly.aof.1.base.aof seq 1 type b\n");
  Write("appendonly.aof.1.base.aof", 0);
  EXPECT_EQ(ReadAofFiles(dir_, "appendonly.aof").state, FileState::kWhole) << "aof-use-rdb-preamble no";
  EXPECT_FALSE(holds());
}

}  // namespace
}  // namespace mainstay::engine::redis
