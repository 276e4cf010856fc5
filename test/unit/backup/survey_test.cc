// Any object of an archive may vanish: a look says which, and names only the time that can still be restored.
#include "lib/backup/dumps.h"
#include "lib/backup/newest_dump.h"
#include "lib/backup/postgres/restore_plan.h"
#include "lib/backup/postgres/retention.h"
#include "lib/backup/postgres/wal_histories.h"
#include "test/unit/backup/azure_case.h"
#include "test/unit/backup/survey_case.h"

namespace mainstay::backup {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST_F(SurveyTest, AHealthyArchive) {
  EXPECT_TRUE(Look().needs_backup);
  EXPECT_THAT(Look().findings, IsEmpty());
  const BackupInfo first = Backup();
  Failover();
  AnHour();
  const BackupInfo full = Backup(), increment = Backup(&full);
  storage_->objects[absl::StrCat(info_.Folder(), "base/", NewId(now_), "/base-000001.tar.zst")] =
      "unfinished";
  const ArchiveSummary& seen = Look();
  EXPECT_EQ(seen.since_ms, first.ended_ms);
  EXPECT_EQ(seen.newest.id, increment.id);
  EXPECT_EQ(seen.gap, "");
  EXPECT_THAT(seen.findings, IsEmpty());
  EXPECT_FALSE(seen.needs_backup);
}

TEST_F(SurveyTest, AllBaseBackupsVanish) {
  const BackupInfo only = Backup();
  Look();
  Lose(info_.Folder() + "base/");
  const ArchiveSummary& seen = Look();
  EXPECT_THAT(seen.findings, ElementsAre(HasSubstr(only.Folder(info_) + "done.json is missing")));
  EXPECT_EQ(seen.since_ms, 0);
  EXPECT_EQ(seen.newest.id, "");
  EXPECT_TRUE(seen.needs_backup);
  const BackupInfo next = Backup();
  EXPECT_THAT(Look().findings, IsEmpty());
  EXPECT_EQ(seen.since_ms, next.ended_ms);
  EXPECT_FALSE(seen.needs_backup);
}

TEST_F(SurveyTest, APartOfAnIncrementsParentVanishes) {
  Backup();
  const BackupInfo full = Backup();
  Backup(&full);
  Look();
  const std::string part = full.Folder(info_) + "base-000002.tar.zst";
  Lose(part);
  for (int agent = 0; agent < 2; ++agent, AnotherAgent()) {
    const ArchiveSummary& seen = Look();
    EXPECT_THAT(seen.findings, ElementsAre(HasSubstr(part + " is missing")));
    EXPECT_EQ(seen.since_ms, 0);
    EXPECT_THAT(seen.gap, HasSubstr(part));
    EXPECT_EQ(seen.gap_from_ms, full.ended_ms);
  }
  const BackupInfo next = Backup();
  for (int agent = 0; agent < 2; ++agent, AnotherAgent()) {
    const ArchiveSummary& seen = Look();
    EXPECT_THAT(seen.findings, IsEmpty());
    EXPECT_EQ(seen.since_ms, next.ended_ms);
    EXPECT_THAT(seen.gap, HasSubstr(part));
  }
}

TEST_F(SurveyTest, TheListNamesNoTimeOfAnIncompleteBackup) {
  const BackupInfo first = Backup(), full = Backup(), increment = Backup(&full), last = Backup();
  const std::string part = full.Folder(info_) + "base-000002.tar.zst";
  Lose(part);
  Catalog catalog = *ReadCatalog(store_.get(), "pg", kNoDeadlineOfItsOwn);
  const ArchiveEntry& entry = catalog.archives.at(0);
  EXPECT_TRUE(absl::IsDataLoss(CheckChain(store_.get(), info_, entry.backups.at(2), kNoDeadlineOfItsOwn)));
  ASSERT_EQ(LeaveOutIncomplete(store_.get(), &catalog), absl::OkStatus());
  EXPECT_THAT(catalog.damaged, ElementsAre(HasSubstr(part), HasSubstr(increment.id)));
  ASSERT_EQ(entry.windows.size(), 2u);
  EXPECT_EQ(entry.backups.at(entry.windows[0].last).id, first.id);
  EXPECT_EQ(NewestSecond(entry.windows[0]), full.ended_ms - 1);
  EXPECT_EQ(entry.backups.at(entry.windows[1].first).id, last.id);
  EXPECT_EQ(entry.windows[1].complete_ms, now_);
}

TEST_F(SurveyTest, ALateUploadDoesNotLengthenTheRangeBeforeLostWal) {
  Backup();
  const BackupInfo before = Backup();
  const uint64_t lost = next_ - 1;
  AnHour();
  storage_->written_ms = now_;  // the storage was away until now
  const BackupInfo after = Backup();
  Lose(Segment(lost));
  EXPECT_EQ(Look().since_ms, after.ended_ms);
  EXPECT_EQ(Look().gap_from_ms, before.ended_ms);
  Catalog catalog = *ReadCatalog(store_.get(), "pg", kNoDeadlineOfItsOwn);
  EXPECT_EQ(PlanRestore(store_.get(), catalog, before.ended_ms + 1000, kNoDeadlineOfItsOwn).status(),
            absl::OkStatus())
      << "a restore may try";
  ASSERT_EQ(LeaveOutIncomplete(store_.get(), &catalog), absl::OkStatus());
  const std::vector<RecoveryWindow>& windows = catalog.archives.at(0).windows;
  ASSERT_EQ(windows.size(), 2u);
  EXPECT_EQ(windows[0].complete_ms, before.ended_ms);
  EXPECT_EQ(windows[1].complete_ms, now_);
}

TEST_F(SurveyTest, NoRangeSpansCreateTablespace) {
  const BackupInfo first = Backup();
  tablespaces_ = {{"16384", "pg_tblspc/16384", 1, 10, 1}};  // inside the data directory
  const BackupInfo before = Backup();
  EXPECT_EQ(Look().since_ms, first.ended_ms);
  tablespaces_ = {{"16385", "/fast", 1, 10, 1}};
  const BackupInfo after = Backup();
  tablespaces_.clear();  // DROP TABLESPACE can be replayed
  Backup();
  const ArchiveSummary& seen = Look();
  EXPECT_EQ(seen.since_ms, after.ended_ms);
  EXPECT_EQ(seen.gap, "");
  EXPECT_EQ(seen.gap_to_ms, first.ended_ms) << "an earlier gap would not seem recent";
  EXPECT_FALSE(seen.needs_backup);
  Catalog catalog = *ReadCatalog(store_.get(), "pg", kNoDeadlineOfItsOwn);
  ASSERT_EQ(LeaveOutIncomplete(store_.get(), &catalog), absl::OkStatus());
  const ArchiveEntry& entry = catalog.archives.at(0);
  ASSERT_EQ(entry.windows.size(), 2u);
  EXPECT_EQ(entry.windows[0].complete_ms, before.ended_ms);
  EXPECT_EQ(entry.backups.at(entry.windows[1].first).id, after.id);
  EXPECT_EQ(entry.windows[1].complete_ms, now_);
}

// A restore passes over a backup without done.json, so the range stays.
TEST_F(SurveyTest, ABackupInTheMiddleVanishes) {
  const BackupInfo first = Backup(), second = Backup(), third = Backup();
  Look();
  Lose(second.Folder(info_));
  const ArchiveSummary& seen = Look();
  EXPECT_THAT(seen.findings, ElementsAre(HasSubstr(second.id)));
  EXPECT_EQ(seen.since_ms, first.ended_ms);
  EXPECT_EQ(seen.newest.id, third.id);
  Backup();
  EXPECT_THAT(Look().findings, IsEmpty());
}

TEST_F(SurveyTest, SegmentsVanishAndComeBack) {
  const BackupInfo first = Backup();
  Backup();
  Look();
  const auto before = storage_->objects;
  Lose(Segment(next_ - 2));
  Lose(Segment(next_ - 1));
  const ArchiveSummary& seen = Look();
  EXPECT_THAT(seen.findings, ElementsAre(HasSubstr(File(next_ - 2) + " is missing, and so are the next 1")));
  EXPECT_EQ(seen.since_ms, 0);
  EXPECT_TRUE(seen.needs_primary);
  storage_->objects = before;
  EXPECT_THAT(Look().findings, IsEmpty());
  EXPECT_EQ(seen.since_ms, first.ended_ms);
}

// Whichever one object is lost, each hour that the range names has a plan whose objects are all there.
TEST_F(SurveyTest, TheRangeCanBeRestoredWhateverVanishes) {
  const BackupInfo first = Backup();
  Backup(&first);
  Failover();
  AnHour();
  Failover();
  AnHour();
  const BackupInfo full = Backup(), increment = Backup(&full);
  Backup(&increment);
  const auto whole = storage_->objects;
  for (const auto& [lost, content] : whole) {
    if (absl::StrContains(lost, ".tail/")) continue;  // the archiver stores it again
    SCOPED_TRACE(lost);
    storage_->objects = whole;
    AnotherAgent();
    ASSERT_EQ(Look().since_ms, first.ended_ms);
    storage_->objects.erase(lost);
    const ArchiveSummary& seen = Look();
    EXPECT_THAT(seen.findings, ::testing::Contains(HasSubstr(lost.substr(0, lost.rfind(".zst")))));
    if (seen.since_ms == 0) continue;
    const Catalog catalog = *ReadCatalog(store_.get(), "pg", kNoDeadlineOfItsOwn);
    for (int64_t time = seen.since_ms + 1000; time < now_; time += kHour) {
      const auto plan = PlanRestore(store_.get(), catalog, time, kNoDeadlineOfItsOwn);
      ASSERT_EQ(plan.status(), absl::OkStatus());
      EXPECT_EQ(plan->wal.missing, "");
      for (const BackupInfo* needed : plan->backup.Chain())
        EXPECT_EQ(*FindMissingPart(store_.get(), info_, *needed, kNoDeadlineOfItsOwn), "");
    }
  }
}

TEST_F(SurveyTest, ALostHistoryHidesNoLaterTimeline) {
  Backup();
  AnHour();
  next_ -= 5;  // the failover loses WAL that was archived
  Failover();
  AnHour(1);
  Failover();
  Backup();
  Lose(info_.Folder() + HistoryObject(2));
  const Catalog catalog = *ReadCatalog(store_.get(), "pg", kNoDeadlineOfItsOwn);
  EXPECT_EQ(catalog.archives.at(0).windows.back().complete_ms, now_);
  EXPECT_EQ(catalog.archives.at(0).highest_timeline, 3u);
}

TEST_F(SurveyTest, TheBucketIsEmptied) {
  Backup();
  Look();
  const std::string former = info_.id;
  Lose("pg/");
  const ArchiveSummary& seen = Look();
  EXPECT_TRUE(seen.lost);
  EXPECT_EQ(seen.since_ms, 0);
  BeginArchive();
  EXPECT_THAT(Look().findings, ElementsAre(HasSubstr(former + "/archive.json")));
  EXPECT_FALSE(seen.lost);
  Backup();
  EXPECT_THAT(Look().findings, IsEmpty());
}

TEST_F(SurveyTest, TheGapAfterAFormerArchive) {
  Backup();
  const int64_t complete_ms = now_;
  const std::string former = info_.Folder();
  Look();
  now_ += kHour;
  tail_.clear();
  BeginArchive();
  const ArchiveSummary& seen = Look();
  EXPECT_EQ(seen.gap, "because");
  EXPECT_EQ(seen.gap_from_ms, complete_ms);
  EXPECT_THAT(seen.findings, IsEmpty());
  Lose(former);
  EXPECT_EQ(Look().gap, "");
}

TEST_F(SurveyTest, OnlyTheGapOfARestoreEndsWithTheNextBackup) {
  Backup();
  for (const bool restored : {false, true}) {
    tail_.clear();
    BeginArchive();
    if (restored) info_.reason = kBeganByRestore;
    storage_->objects[info_.Folder() + "archive.json"] = ToJson(info_);
    EXPECT_EQ(Look().gap, info_.reason);
    Backup();
    EXPECT_EQ(Look().gap, restored ? "" : info_.reason);
  }
}

TEST_F(SurveyTest, ABackupThatAFailoverAbandoned) {
  const BackupInfo good = Backup();
  fails_over_ = true;
  Backup();
  Failover(150);
  AnHour();
  const ArchiveSummary& seen = Look();
  EXPECT_EQ(seen.newest.id, good.id);
  EXPECT_TRUE(seen.needs_backup);
}

TEST_F(SurveyTest, OtherKeys) {
  keys_ = {"0123456789abcdef"};
  Backup();
  EXPECT_FALSE(Look().needs_backup);
  keys_ = {"fedcba9876543210"};
  const ArchiveSummary& seen = Look();
  EXPECT_EQ(seen.since_ms, 0);
  EXPECT_THAT(seen.findings, ElementsAre(HasSubstr("backup.recipients changed")));
  EXPECT_TRUE(seen.needs_backup && seen.needs_primary);
  const BackupInfo next = Backup();
  EXPECT_EQ(Look().since_ms, next.ended_ms);
  EXPECT_FALSE(seen.needs_backup);
}

TEST_F(SurveyTest, AnErrorIsReturnedAndHidesNothingNewer) {
  const BackupInfo cold = Backup(), newest = Backup();
  storage_->denied = "/base/";
  EXPECT_TRUE(absl::IsPermissionDenied(LookOnce()));
  EXPECT_EQ(survey_->summary().info.id, "") << "unknown is not the same as no backup";
  storage_->denied = cold.id;
  EXPECT_TRUE(absl::IsPermissionDenied(LookOnce()));
  EXPECT_EQ(survey_->summary().since_ms, newest.ended_ms);
}

// ---- retention, on a storage that is full ----

class FullStorageTest : public SurveyTest {
 protected:
  FullStorageTest() {
    for (int i = 0; i < 6; ++i) made_.push_back(Backup());
  }
  // How many backups are left.
  size_t Expire(Retention retention) {
    retention.cluster = "pg";
    EXPECT_EQ(ApplyRetention(store_.get(), retention, now_), absl::OkStatus());
    return ReadBackups(store_.get(), info_.Folder(), kNoDeadlineOfItsOwn)->size();
  }
  std::vector<BackupInfo> made_;
};

TEST_F(FullStorageTest, ExpiryNeedsNoNewBackupAndIsNoLoss) {
  Look();
  now_ += 1000 * kHour;
  keep_since_ms_ = made_[3].ended_ms;
  EXPECT_EQ(Expire({.archive = info_.id, .keep_ms = 2 * kHour, .before_newest = true}), 3u);
  EXPECT_THAT(Look().findings, IsEmpty());
  EXPECT_EQ(Look().since_ms, made_[3].ended_ms);
  EXPECT_EQ(Expire({.archive = info_.id, .keep_ms = 2 * kHour}), 1u);
  EXPECT_THAT(Look().findings, IsEmpty());
  EXPECT_EQ(Look().since_ms, made_[5].ended_ms);
}

TEST_F(FullStorageTest, TheOldestBackupVanishesWithItsWal) {
  Look();
  Lose(made_[0].Folder(info_));
  for (uint64_t n = made_[0].start / kSegment; n < made_[1].start / kSegment; ++n) Lose(Segment(n));
  EXPECT_THAT(Look().findings, ElementsAre(HasSubstr(made_[0].id)));
  EXPECT_EQ(Look().since_ms, made_[1].ended_ms);
}

TEST_F(FullStorageTest, TheLastBackupWithAllItsPartsStays) {
  Lose(made_[5].Folder(info_) + "base-000001");
  Lose(made_[4].Folder(info_) + "backup_manifest");
  now_ += 1000 * kHour;
  EXPECT_EQ(Expire({.archive = info_.id, .keep_ms = kHour}), 3u);
  storage_->denied = made_[3].id + "/";
  EXPECT_FALSE(ApplyRetention(store_.get(), {"pg", info_.id, "", kHour}, now_).ok());
}

TEST_F(FullStorageTest, WithoutASlotOnlyAQuietArchiveOfTheSameDataExpires) {
  EXPECT_EQ(Expire({.system_id = "7312", .keep_ms = kHour}), 6u) << "a copy of the cluster may write to it";
  now_ += 3 * kHour;
  EXPECT_EQ(Expire({.system_id = "8000", .keep_ms = kHour}), 6u);
  EXPECT_EQ(Expire({.system_id = "7312", .keep_ms = kHour}), 1u);
}

// ---- dumps ----

TEST_F(SurveyTest, TheNewestDump) {
  DumpInfo dump{.system_id = "7312", .server_version = 180000, .files = {{"", {kGlobals, "", 1, 10, 1}}}};
  for (int i = 0; i < 2000; ++i, now_ += kHour) {
    dump.id = NewId(now_);
    dump.started_ms = dump.ended_ms = now_;
    storage_->objects[DumpFolder("pg", dump.id) + DumpPartName(dump.files[0].stream, 1)] = "x";
    storage_->objects[DumpFolder("pg", dump.id) + "done.json"] = ToJson(dump);
  }
  const auto find = [&](const std::string& known) {
    return *FindNewestDump(store_.get(), "pg", "7312", known);
  };
  EXPECT_EQ(find("").id, dump.id);
  storage_->requests = 0;
  EXPECT_EQ(find(dump.id).lost, "");
  EXPECT_EQ(storage_->requests, 3);
  Lose(DumpFolder("pg", dump.id) + kGlobals);
  EXPECT_THAT(find(dump.id).lost, HasSubstr("has 0 of 1 bytes"));
  Lose(DumpFolder("pg", dump.id));
  EXPECT_THAT(find(dump.id).lost, HasSubstr(dump.id + "/done.json is missing"));
}

// Azure takes a request for each folder, and a retention policy keeps the pieces of every segment.
TEST_F(SurveyTest, PiecesThatCannotBeDeletedCostARestoreNoRequests) {
  const BackupInfo backup = Backup();
  const auto requests = [&] {
    CountingAzure azure(storage_);
    const auto read = [&](store::ObjectStore* store) {
      return ReadWal(store, info_, backup.start, backup.timeline, MonoTime::Never()).value();
    };
    const WalChain all = read(storage_);
    storage_->requests = 0;
    const WalChain few = read(&azure);
    EXPECT_EQ(std::tie(few.end, few.proven_ms, few.missing, few.stored_bytes),
              std::tie(all.end, all.proven_ms, all.missing, all.stored_bytes));
    return storage_->requests;
  };
  AnHour(3, 2);
  const int at_first = requests();
  for (int i = 0; i < 50; ++i) AnHour(3, 2);
  EXPECT_EQ(requests(), at_first);
  Lose(tail_);  // only the pieces of a finished segment tell the time
  EXPECT_LE(requests(), at_first);
  AnHour(3, 2);
  Failover();
  AnHour(3, 2);
  Lose(Segment(next_ - 30));
  EXPECT_LT(requests(), at_first + 6);
}

}  // namespace
}  // namespace mainstay::backup
