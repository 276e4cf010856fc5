#include "lib/rabbitmq/definitions/stored_backups.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <filesystem>

#include "lib/backup/transfer_store.h"
#include "lib/base/file.h"
#include "lib/base/random.h"
#include "lib/rabbitmq/definitions/backups.h"
#include "lib/rabbitmq/definitions/definitions.h"
#include "test/unit/backup/test_keys.h"

namespace mainstay::rabbitmq {
namespace {

class StoredBackups : public ::testing::Test {
 protected:
  StoredBackups() { std::filesystem::create_directories(dir_); }
  ~StoredBackups() override { std::filesystem::remove_all(dir_); }
  std::unique_ptr<store::ObjectStore> Open(const std::string& identity = "") {
    return backup::OpenForTransfers({.url = "file://" + dir_}, identity).value();
  }
  StoredBackup Put(const ArchiveName& archive, int64_t ms, const std::vector<std::string>& recipients = {}) {
    return StoreBackup(Open().get(), archive, definitions_, ms, recipients).value();
  }
  std::vector<int64_t> Times(const ArchiveName& archive, int64_t since_ms = 0) {
    const auto all = ListStored(Open().get(), archive, since_ms).value();
    std::vector<int64_t> out;
    for (const StoredBackup& stored : all) out.push_back(stored.unix_ms);
    return out;
  }
  const std::string dir_ = AbsolutePath(::testing::TempDir() + "mainstay-stored-" + RandomHex(4));
  const Json definitions_ = Json::parse(R"({"vhosts": [{"name": "orders"}]})");
  const ArchiveName any_{"shop", ""}, own_{"shop", ArchiveId("one", "db")};
};

TEST_F(StoredBackups, ATimeSelectsTheLastBackupUpToIt) {
  EXPECT_TRUE(absl::IsNotFound(ChooseStored(Open().get(), any_, 0).status()));
  for (const int ms : {10, 20, 30}) Put(own_, ms);
  for (const auto& [time, chosen] : {std::pair{0, 30}, {20, 20}, {29, 20}, {99, 30}})
    EXPECT_EQ(ChooseStored(Open().get(), any_, time).value().unix_ms, chosen);
  EXPECT_TRUE(absl::IsNotFound(ChooseStored(Open().get(), any_, 9).status()));
  EXPECT_THAT(Times(own_, 20), testing::ElementsAre(20, 30));
}

TEST_F(StoredBackups, RetentionKeepsTheHorizonTheLastAndForeignFiles) {
  const std::string foreign = dir_ + "/" + Put(own_, 10).Object() + ".saved";
  ASSERT_TRUE(AtomicWriteFile(foreign, "x").ok());
  for (const int ms : {20, 30}) Put(own_, ms);
  ASSERT_TRUE(ExpireStored(Open().get(), own_, 25).ok());
  EXPECT_THAT(Times(own_), testing::ElementsAre(20, 30));
  ASSERT_TRUE(ExpireStored(Open().get(), own_, 999).ok());
  EXPECT_THAT(Times(own_), testing::ElementsAre(30));
  EXPECT_TRUE(std::filesystem::exists(foreign));
}

TEST_F(StoredBackups, NeitherACopyNorASuccessorBuriesThem) {
  for (const int ms : {10, 20}) Put(own_, ms);
  for (const std::string& id : {ArchiveId("one", "staging"), ArchiveId("two", "db")}) {
    Put({"shop", id}, 30);
    ASSERT_TRUE(ExpireStored(Open().get(), {"shop", id}, 999).ok());
  }
  EXPECT_THAT(Times(own_), testing::ElementsAre(10, 20));
  EXPECT_THAT(ChooseStored(Open().get(), any_, 0).status().ToString(), testing::HasSubstr(own_.ToString()));
  EXPECT_EQ(ChooseStored(Open().get(), any_, 29).value().unix_ms, 20);
  EXPECT_EQ(ChooseStored(Open().get(), ParseArchiveName(own_.ToString()).value(), 0).value().unix_ms, 20);
}

TEST_F(StoredBackups, ARestoredClusterReplacesThoseThatHadEnded) {
  const ArchiveName next{"shop", ArchiveId("two", "db")};
  Put(own_, 10);
  ASSERT_TRUE(MarkRestored(Open().get(), next, 20).ok());
  EXPECT_EQ(ChooseStored(Open().get(), any_, 0).value().unix_ms, 10);
  Put(next, 20);
  EXPECT_EQ(ChooseStored(Open().get(), any_, 0).value().unix_ms, 20);
  EXPECT_EQ(ChooseStored(Open().get(), any_, 19).value().unix_ms, 10);
  Put(own_, 30);  // so the other is a copy
  for (const int time : {0, 25})
    EXPECT_TRUE(absl::IsInvalidArgument(ChooseStored(Open().get(), any_, time).status()));
}

TEST_F(StoredBackups, AnEncryptedOneNeedsTheKey) {
  const StoredBackup stored = Put(own_, 10, {backup::kPublic});
  EXPECT_THAT(FetchStored(Open().get(), stored).status().ToString(), testing::HasSubstr("restore.identity"));
  ASSERT_TRUE(AtomicWriteFile(dir_ + "/key", backup::kPrivate).ok());
  EXPECT_EQ(FetchStored(Open(dir_ + "/key").get(), stored).value(), BackupText(definitions_));
}

TEST_F(StoredBackups, ATruncatedOneIsRefused) {
  const StoredBackup stored = Put(own_, 10);
  const std::string path = dir_ + "/" + stored.Object(), whole = ReadFile(path, 4096).value();
  for (const size_t size : {whole.size() - 1, size_t{0}}) {
    ASSERT_TRUE(AtomicWriteFile(path, whole.substr(0, size)).ok());
    EXPECT_TRUE(absl::IsDataLoss(FetchStored(Open().get(), stored).status())) << size;
  }
}

TEST(BackupText, AnImportGivesQueuesTheirFormerType) {
  const Json backup = Json::parse(BackupText(Json::parse(R"({
      "vhosts": [{"name": "/", "metadata": {"default_queue_type": "quorum"}}],
      "parameters": [{"vhost": "/", "component": "shovel", "name": "move", "value": {"src-queue": "old"}}],
      "queues": [{"vhost": "/", "name": "old", "type": "classic", "arguments": {}}]})")));
  const std::vector<Json> parts = SplitDefinitions(backup, 1 << 20);
  ASSERT_EQ(parts.size(), 2U);
  EXPECT_EQ(TextOf(parts[0].at("queues")[0]["arguments"], "x-queue-type"), "classic");
  EXPECT_EQ(parts[1].at("parameters"), backup["parameters"]);
}

TEST_F(StoredBackups, Names) {
  for (const char* wrong : {"", "shop/", "../shop", "shop/12", "shop/0123456789abcdef/x"})
    EXPECT_FALSE(ParseArchiveName(wrong).ok()) << wrong;
}

}  // namespace
}  // namespace mainstay::rabbitmq
