// Restores and retention across a major upgrade and its undoing.
#include "lib/backup/postgres/upgraded_archives.h"

#include <gmock/gmock.h>

#include "lib/backup/patient_store.h"
#include "lib/backup/postgres/retention.h"
#include "test/unit/backup/archives.h"

namespace mainstay::backup {
namespace {

class UpgradedArchivesTest : public ArchivesTest {
 protected:
  void SetUp() override {
    store_ = WithTimeForEachRequest(std::move(store_));
    old_ = Archive("01:00:00", 3, "15");
    Fill(old_, "01:10:00", "02:00:00");
    upgraded_ = After(old_, "02:00:10", "18", kBeganByUpgrade);
  }
  ArchiveInfo After(const ArchiveInfo& former, const std::string& time, const std::string& system_id,
                    const char* reason) {
    ArchiveInfo info = former;
    info.id = NewId(info.created_ms = At(time));
    info.system_id = system_id;
    info.former = former.id;
    info.former_system_id = former.system_id;
    info.reason = reason;
    Put(info.Folder() + "archive.json", ToJson(info));
    return info;
  }
  void WholeBackup(const ArchiveInfo& archive, const std::string& ended, uint64_t start) {
    const BackupInfo b = Backup(archive, ended, start, start + 10);
    Put(b.Folder(archive) + PartName(b.streams[0], 1), std::string(b.stored_bytes(), 'x'));
  }
  void Fill(const ArchiveInfo& archive, const std::string& from, const std::string& to) {
    WholeBackup(archive, from, archive.begin + 10);
    Tail(archive, File(1, 3), 0, 100, to);
    WrittenAt(archive.Folder() + TailObject(File(1, 3), 0, 100, At(to)), to);
  }
  std::string Chosen(const std::string& time) {
    const absl::StatusOr<RestorePlan> plan = Plan(time);
    return plan.ok() ? plan->archive.id : plan.status().ToString();
  }
  std::vector<std::string> Ids(const std::string& system_id) {
    return ReadSystemIds(store_.get(), "pg", system_id, store::In(std::chrono::seconds(10))).value();
  }
  size_t LeftAt(const std::string& time) {
    EXPECT_EQ(ApplyRetention(store_.get(),
                             {.cluster = "pg", .archive = upgraded_.id, .keep_ms = 3 * 3600'000}, At(time)),
              absl::OkStatus());
    return ReadArchiveInfos(store_.get(), "pg", store::In(std::chrono::seconds(10)))->size();
  }

  ArchiveInfo old_, upgraded_;
};

TEST_F(UpgradedArchivesTest, AreOfOneCluster) {
  EXPECT_EQ(Chosen(""), old_.id);
  EXPECT_THAT(Plan("")->lost, ::testing::HasSubstr("has no base backup"));
  Fill(upgraded_, "02:05:00", "03:00:00");
  EXPECT_EQ(Chosen(""), upgraded_.id);
  EXPECT_EQ(Chosen("01:30:00"), old_.id);
  EXPECT_EQ(Chosen("02:30:00"), upgraded_.id);
}

TEST_F(UpgradedArchivesTest, WhatWasUndoneIsRestoredOnlyByItsTime) {
  Fill(upgraded_, "02:05:00", "03:00:00");
  const ArchiveInfo undone = After(upgraded_, "03:00:10", "15", kBeganByUndo);
  EXPECT_EQ(Chosen(""), old_.id);
  EXPECT_EQ(Chosen("02:30:00"), upgraded_.id);
  Fill(undone, "03:05:00", "04:00:00");
  EXPECT_EQ(Chosen(""), undone.id);
  EXPECT_EQ(Chosen("01:30:00"), old_.id);
  EXPECT_THAT(Ids("18"), ::testing::ElementsAre("18", "15"));
}

TEST_F(UpgradedArchivesTest, TheFormerOneExpiresInItsTime) {
  EXPECT_EQ(LeftAt("09:00:00"), 2U) << "it has the only backup";
  Fill(upgraded_, "02:05:00", "06:00:00");
  WholeBackup(upgraded_, "04:50:00", upgraded_.begin + 30);
  EXPECT_EQ(LeftAt("04:59:00"), 2U);
  EXPECT_EQ(Chosen("01:59:30"), old_.id);
  EXPECT_EQ(LeftAt("05:01:00"), 1U);
}

TEST_F(UpgradedArchivesTest, AnotherClusterStaysAnother) {
  Archive("05:00:00", 3, "99");
  EXPECT_THAT(Ids("15"), ::testing::ElementsAre("15", "18"));
  EXPECT_THAT(Ids("99"), ::testing::ElementsAre("99"));
}

}  // namespace
}  // namespace mainstay::backup
