#include "lib/rabbitmq/definitions/initial_restore.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <filesystem>

#include "absl/strings/str_replace.h"
#include "lib/base/file.h"
#include "lib/base/random.h"
#include "test/unit/rabbitmq_definitions/a_broker.h"

namespace mainstay::rabbitmq {
namespace {

class FirstRestore : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(AtomicWriteFile(restore_.note_file, "").ok()); }
  void TearDown() override { std::filesystem::remove(restore_.note_file); }
  RestoreRecord::State Advance() { return AdvanceRestore(&broker_, restore_).value().state; }

  Broker broker_;
  const FetchedBackup good_{"shop", R"({"vhosts": [{"name": "orders"}, {"name": "mail"}]})"};
  absl::StatusOr<FetchedBackup> stored_ = good_;
  InitialRestore restore_{.note_file = ::testing::TempDir() + "mainstay-note-" + RandomHex(4),
                          .fetch = [this] { return stored_; }};
};

TEST_F(FirstRestore, HappensOnceEvenIfTheNoteStays) {
  EXPECT_EQ(Advance(), RestoreRecord::kDone);
  EXPECT_EQ(broker_.definitions["vhosts"].size(), 2u);
  EXPECT_FALSE(std::filesystem::exists(restore_.note_file));
  broker_.definitions.clear();
  SetUp();
  EXPECT_EQ(Advance(), RestoreRecord::kDone);
  EXPECT_TRUE(broker_.definitions.empty());
}

TEST_F(FirstRestore, LeavesAnExistingClusterAloneEvenWithAnothersRecord) {
  std::filesystem::remove(restore_.note_file);
  EXPECT_EQ(Advance(), RestoreRecord::kNone);
  broker_.global = EncodeRestoreRecord({RestoreRecord::kPending, ""}, "two");
  EXPECT_EQ(Advance(), RestoreRecord::kNone);
  EXPECT_TRUE(broker_.definitions.empty());
}

TEST_F(FirstRestore, AnotherMemberGoesOnAfterAFailure) {
  stored_ = absl::UnavailableError("no storage");
  EXPECT_EQ(Advance(), RestoreRecord::kFailed);
  std::filesystem::remove(restore_.note_file);
  stored_ = good_;
  EXPECT_EQ(Advance(), RestoreRecord::kDone);
}

TEST_F(FirstRestore, OnceGivenUpItIsNotTakenUpAgain) {
  for (const bool wanted : {false, true}) {
    restore_.wanted = wanted;
    EXPECT_EQ(Advance(), RestoreRecord::kAbandoned);
  }
  EXPECT_TRUE(broker_.definitions.empty());
}

TEST_F(FirstRestore, AFormerLeaderImportsNothingLate) {
  restore_.fetch = [this] {
    broker_.global = EncodeRestoreRecord({RestoreRecord::kDone, ""}, broker_.cluster_id);
    return stored_;
  };
  EXPECT_EQ(Advance(), RestoreRecord::kDone);
  EXPECT_TRUE(broker_.definitions.empty());
}

TEST_F(FirstRestore, FillsInWhatTheNewClusterLeftUnset) {
  broker_.definitions = Json::parse(R"({"users": [{"name": "admin", "password_hash": "new", "limits": {}}],
      "vhosts": [{"name": "/", "metadata": {"default_queue_type": "classic", "description": "new"}}]})");
  Json expected = broker_.definitions;
  expected["users"][0]["limits"]["max-channels"] = 5;
  expected["vhosts"][0]["metadata"]["default_queue_type"] = "quorum";
  stored_->text = absl::StrReplaceAll(expected.dump(), {{"new", "old"}});
  EXPECT_EQ(Advance(), RestoreRecord::kDone);
  EXPECT_EQ(broker_.definitions, expected);
  EXPECT_THAT(broker_.global, testing::EndsWith("other settings: vhost /, user admin"));
}

TEST_F(FirstRestore, NamesWhatTheBrokerRefused) {
  broker_.refuses = "mail";
  EXPECT_EQ(Advance(), RestoreRecord::kIncomplete);
  EXPECT_THAT(broker_.global, testing::HasSubstr("vhost mail"));
}

}  // namespace
}  // namespace mainstay::rabbitmq
