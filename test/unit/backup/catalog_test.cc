// Which backup, and which WAL, for which second.
#include "lib/backup/postgres/catalog.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/backup/postgres/restore.h"
#include "lib/backup/postgres/restore_plan.h"
#include "test/unit/backup/archives.h"

namespace mainstay::backup {
namespace {

using namespace std::chrono_literals;
using store::In;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class CatalogTest : public ArchivesTest {};

TEST_F(CatalogTest, TheNewestBackupBeforeTheTime) {
  EXPECT_TRUE(absl::IsNotFound(Plan("").status()));
  const ArchiveInfo a = Archive("01:00:00", 3);
  EXPECT_THAT(std::string(Plan("").status().message()), HasSubstr("mainstay backup"));
  const BackupInfo first = Backup(a, "02:00:00", 3 * kTestSegment + 40, 4 * kTestSegment);
  const BackupInfo second = Backup(a, "03:00:00", 6 * kTestSegment + 40, 6 * kTestSegment + 300);
  Put(a.Folder() + "base/" + NewId(At("03:30:00")) + "/base-000001.tar.zst", "being made");
  Segments(a, 1, 3, 8);
  Tail(a, File(1, 8), 0, 1000, "04:00:00");
  Tail(a, File(1, 8), 0, 4000, "04:00:20");
  Tail(a, File(1, 8), 4000, 5000, "04:00:30");
  EXPECT_EQ(Plan("02:30:00")->backup.id, first.id);
  EXPECT_EQ(Plan("03:00:00")->backup.id, second.id);
  const auto newest = Plan("");
  ASSERT_TRUE(newest.ok()) << newest.status();
  EXPECT_EQ(newest->backup.id, second.id);
  EXPECT_EQ(newest->wal.end, 8 * kTestSegment + 5000);
  EXPECT_EQ(newest->wal.complete_ms, At("04:00:30"));
  ASSERT_EQ(newest->wal.segments.size(), 4u);
  EXPECT_EQ(newest->wal.segments[2].to, 4000u) << "the longest piece";
  for (const char* time : {"01:59:59", "04:00:29", "05:00:00"}) {
    const absl::Status refused = Plan(time).status();
    EXPECT_TRUE(absl::IsOutOfRange(refused)) << time << refused;
    EXPECT_THAT(std::string(refused.message()), HasSubstr("2026-12-24T02:00:00Z to 2026-12-24T04:00:28Z"));
  }
}

TEST_F(CatalogTest, AlongTheNewestTimeline) {
  const ArchiveInfo a = Archive("01:00:00", 3);
  Backup(a, "02:00:00", 3 * kTestSegment + 40, 3 * kTestSegment + 300);
  Segments(a, 1, 3, 7);  // 5 and 6 of a primary that was frozen, and went on
  Tail(a, File(1, 7), 0, 900, "05:00:00");
  Put(a.Folder() + HistoryObject(2), "1\t0/500100\tno reason\n");
  Segments(a, 2, 5, 6);
  Tail(a, File(2, 6), 0, 50, "03:00:00");
  const auto plan = Plan("");
  ASSERT_TRUE(plan.ok()) << plan.status();
  std::vector<std::string> files;
  for (const WalObject& w : plan->wal.segments) files.push_back(FileOf(w, kTestSegment));
  EXPECT_THAT(files, ElementsAre(File(1, 3), File(1, 4), File(2, 5), File(2, 6)));
  EXPECT_EQ(plan->wal.complete_ms, At("03:00:00"));
  EXPECT_THAT(plan->wal.histories, ElementsAre("wal/00000002.history"));
}

// Everybody died when the next primary had told its history and stored nothing else: the end of the timeline
// before is all there is.
TEST_F(CatalogTest, ATimelineWithoutLogHidesNothing) {
  const ArchiveInfo a = Archive("01:00:00", 3);
  Backup(a, "02:00:00", 3 * kTestSegment + 40, 3 * kTestSegment + 300);
  Segments(a, 1, 3, 5);
  Tail(a, File(1, 5), 0, 900, "05:00:00");
  Put(a.Folder() + HistoryObject(2), "1\t0/500100\tno reason\n");
  const auto plan = Plan("04:00:00");
  ASSERT_TRUE(plan.ok()) << plan.status();
  EXPECT_EQ(plan->wal.end, 5 * kTestSegment + 900);
  EXPECT_THAT(plan->wal.histories, ElementsAre());
}

TEST_F(CatalogTest, AMissingSegmentIsNamed) {
  const ArchiveInfo a = Archive("01:00:00", 3);
  Backup(a, "02:00:00", 3 * kTestSegment + 40, 3 * kTestSegment + 300);
  Segments(a, 1, 3, 5);
  Segments(a, 1, 6, 8);
  EXPECT_EQ(Plan("")->wal.missing, File(1, 5));
  Tail(a, File(1, 8), 0, 500, "04:00:00");
  EXPECT_EQ(Plan("")->wal.missing, File(1, 5));
  const BackupInfo later = Backup(a, "03:00:00", 4 * kTestSegment + 40, 6 * kTestSegment + 300);
  const absl::Status damaged = Plan("").status();
  EXPECT_TRUE(absl::IsDataLoss(damaged)) << damaged;
  EXPECT_THAT(std::string(damaged.message()), HasSubstr(File(1, 5)));
}

TEST_F(CatalogTest, OfTwoArchivesTheLaterOneWins) {
  const ArchiveInfo a = Archive("01:00:00", 3), b = Archive("03:00:00", 9);
  Backup(a, "02:00:00", 3 * kTestSegment + 40, 3 * kTestSegment + 300);
  Segments(a, 1, 3, 5);
  Tail(a, File(1, 5), 0, 900, "03:05:00");  // of a clock that is ahead
  Backup(b, "03:02:00", 9 * kTestSegment + 40, 9 * kTestSegment + 300);
  Tail(b, File(1, 9), 0, 900, "04:00:00");
  EXPECT_EQ(Plan("03:01:00")->archive.id, a.id);
  EXPECT_EQ(Plan("03:03:00")->archive.id, b.id);
  EXPECT_EQ(Plan("")->archive.id, b.id);
}

// A rule of the storage deleted a segment: what is after the next backup can be restored all the same.
TEST_F(CatalogTest, ABackupAfterAMissingSegmentIsGood) {
  const ArchiveInfo a = Archive("01:00:00", 3);
  Backup(a, "02:00:00", 3 * kTestSegment + 40, 3 * kTestSegment + 300);
  Backup(a, "02:30:00", 4 * kTestSegment + 40, 4 * kTestSegment + 300);
  const BackupInfo good = Backup(a, "03:00:00", 7 * kTestSegment + 40, 7 * kTestSegment + 300);
  Segments(a, 1, 3, 5);
  Segments(a, 1, 6, 9);
  Tail(a, File(1, 9), 0, 900, "05:00:00");
  const auto plan = Plan("04:00:00");
  ASSERT_TRUE(plan.ok()) << plan.status();
  EXPECT_EQ(plan->backup.id, good.id);
  EXPECT_THAT(std::string(Plan("05:10:00").status().message()),
              HasSubstr("2026-12-24T03:00:00Z to 2026-12-24T04:59:58Z"));
  EXPECT_EQ(ReadCatalog(store_.get(), "pg", In(10s))->archives[0].missing, File(1, 5));
}

// One object is lost, long after the wanted time.
TEST_F(CatalogTest, EachRecoveryWindowCanBeRestored) {
  const ArchiveInfo a = Archive("01:00:00", 3);
  const BackupInfo first = Backup(a, "02:00:00", 3 * kTestSegment + 40, 3 * kTestSegment + 300);
  const BackupInfo second = Backup(a, "03:00:00", 5 * kTestSegment + 40, 5 * kTestSegment + 300);
  Segments(a, 1, 3, 8);
  Segments(a, 1, 9, 12);
  for (uint64_t n = 3; n < 8; ++n)
    WrittenAt(a.Folder() + SegmentObject(File(1, n)), absl::StrFormat("%02d:30:00", n - 2));
  Tail(a, File(1, 12), 0, 900, "09:00:00");
  const auto expect = [&](const char* time, const BackupInfo& backup) {
    const auto plan = Plan(time);
    ASSERT_TRUE(plan.ok()) << time << plan.status();
    EXPECT_EQ(plan->backup.id, backup.id) << time;
    EXPECT_EQ(plan->wal.end, 8 * kTestSegment);
  };
  expect("02:10:00", first);
  expect("05:28:58", second);  // the last whole segment was stored at 05:30
  const absl::Status refused = Plan("05:30:00").status();
  EXPECT_TRUE(absl::IsOutOfRange(refused)) << refused;
  EXPECT_THAT(std::string(refused.message()), HasSubstr("2026-12-24T02:00:00Z to 2026-12-24T05:28:58Z"));
  const BackupInfo third = Backup(a, "08:00:00", 10 * kTestSegment + 40, 10 * kTestSegment + 300);
  expect("02:10:00", first);
  expect("05:28:58", second);
  EXPECT_EQ(Plan("08:10:00")->backup.id, third.id);
  EXPECT_THAT(std::string(Plan("07:00:00").status().message()),
              HasSubstr("02:00:00Z to 2026-12-24T05:28:58Z, 2026-12-24T08:00:00Z to 2026-12-24T08:59:58Z"));
  // A copy of the archive tells when it was copied, which says little.
  for (uint64_t n = 3; n < 8; ++n) WrittenAt(a.Folder() + SegmentObject(File(1, n)), "23:00:00");
  EXPECT_FALSE(Plan("07:59:59").ok());
  EXPECT_EQ(Plan("08:00:01")->backup.id, third.id);
}

// Without its history nobody finds the timeline.
TEST_F(CatalogTest, AMissingHistoryIsNamed) {
  const ArchiveInfo a = Archive("01:00:00", 3);
  Backup(a, "02:00:00", 3 * kTestSegment + 40, 3 * kTestSegment + 300);
  Segments(a, 1, 3, 6);
  Segments(a, 2, 5, 8);
  EXPECT_EQ(Plan("")->wal.missing, "00000002.history");
}

// A backup of a primary that was none any more has what nobody else has.
TEST_F(CatalogTest, ABackupBehindTheEndOfItsTimeline) {
  const ArchiveInfo a = Archive("01:00:00", 3);
  const BackupInfo good = Backup(a, "02:00:00", 3 * kTestSegment + 40, 3 * kTestSegment + 300);
  Backup(a, "03:00:00", 5 * kTestSegment + 400, 5 * kTestSegment + 900);
  Put(a.Folder() + HistoryObject(2), "1\t0/500100\tno reason\n");
  Segments(a, 1, 3, 5);
  Segments(a, 2, 5, 7);
  Tail(a, File(2, 7), 0, 900, "05:00:00");
  EXPECT_EQ(Plan("04:00:00")->backup.id, good.id);
}

// A full disk or a tool that copies leaves small objects cut or empty.
TEST_F(CatalogTest, ADamagedObjectHidesNothingElse) {
  const ArchiveInfo a = Archive("01:00:00", 3);
  const BackupInfo first = Backup(a, "02:00:00", 3 * kTestSegment + 40, 3 * kTestSegment + 300);
  const BackupInfo second = Backup(a, "03:00:00", 4 * kTestSegment + 40, 4 * kTestSegment + 300);
  const BackupInfo third = Backup(a, "04:00:00", 4 * kTestSegment + 400, 4 * kTestSegment + 500);
  Segments(a, 1, 3, 6);
  Tail(a, File(1, 6), 0, 900, "05:00:00");
  const std::string done = second.Folder(a) + "done.json";
  ASSERT_TRUE(store_->Delete(done, In(10s)).ok());
  Put(done, ToJson(second).substr(0, 50));
  const std::string other = "pg/20260101t000000z_abcd/archive.json";
  Put(other, "");
  EXPECT_EQ(Plan("")->backup.id, third.id);
  EXPECT_EQ(Plan("03:30:00")->backup.id, first.id);
  const auto catalog = ReadCatalog(store_.get(), "pg", In(10s));
  ASSERT_TRUE(catalog.ok()) << catalog.status();
  EXPECT_THAT(catalog->damaged, ElementsAre(HasSubstr(other), HasSubstr(done)));
}

TEST_F(CatalogTest, AMissingArchiveJsonIsNamed) {
  const ArchiveInfo a = Archive("01:00:00", 3), b = Archive("03:00:00", 9);
  Backup(a, "02:00:00", 3 * kTestSegment + 40, 3 * kTestSegment + 300);
  Tail(a, File(1, 3), 0, 900, "02:30:00");
  Tail(b, File(1, 9), 0, 900, "04:00:00");
  const std::string of_a = a.Folder() + "archive.json", of_b = b.Folder() + "archive.json";
  ASSERT_TRUE(store_->Delete(of_b, In(10s)).ok());
  EXPECT_THAT(Plan("").status().ToString(), HasSubstr(of_b)) << "a restore may have discarded the end of a";
  const auto named = ReadCatalogOf(store_.get(), {"pg", a.id}, In(10s));
  EXPECT_EQ(PlanRestore(store_.get(), named.value(), 0, In(10s)).value().lost, "");
  EXPECT_THAT(Plan("03:30:00").status().ToString(), HasSubstr(of_b));
  EXPECT_THAT(ReadCatalogOf(store_.get(), {"pg", b.id}, In(10s)).status().ToString(), HasSubstr(of_b));
  Put(of_b, ToJson(b));
  ASSERT_TRUE(store_->Delete(of_a, In(10s)).ok());
  EXPECT_THAT(Plan("").status().ToString(), HasSubstr(of_a));
}

TEST_F(CatalogTest, WalThatRetentionCouldNotDeleteIsNoDamage) {
  const ArchiveInfo a = Archive("01:00:00", 3);
  Archive("03:00:00", 9);
  Segments(a, 1, 3, 5);
  ASSERT_TRUE(store_->Delete(a.Folder() + "archive.json", In(10s)).ok());
  EXPECT_THAT(ReadCatalog(store_.get(), "pg", In(10s))->damaged, ElementsAre());
}

// For a time long ago the WAL since then is not copied.
TEST_F(CatalogTest, NoMoreWalThanNeeded) {
  const ArchiveInfo a = Archive("01:00:00", 3);
  Backup(a, "02:00:00", 3 * kTestSegment + 40, 3 * kTestSegment + 300);
  Backup(a, "03:00:00", 10 * kTestSegment + 40, 10 * kTestSegment + 300);
  Backup(a, "04:00:00", 20 * kTestSegment + 40, 20 * kTestSegment + 300);
  Segments(a, 1, 3, 40);
  Tail(a, File(1, 40), 0, 900, "06:00:00");
  EXPECT_EQ(Plan("02:10:00")->wal.segments.size(), 18u) << "3 to 20";
  EXPECT_EQ(Plan("03:10:00")->wal.segments.size(), 31u) << "10 to the end: only one backup follows";
}

TEST_F(CatalogTest, ALossThatARestoreOfAnEarlierSecondMisses) {
  const auto loss = [&](const char* since) {
    const Catalog catalog = *ReadCatalog(store_.get(), "pg", In(10s));
    return std::string(CheckNoRecentLoss(store_.get(), catalog, At(since), In(10s)).message());
  };
  const ArchiveInfo a = Archive("01:00:00", 3);
  Backup(a, "02:00:00", 3 * kTestSegment + 40, 3 * kTestSegment + 300);
  Segments(a, 1, 3, 5);
  Tail(a, File(1, 5), 0, 900, "03:00:00");
  EXPECT_EQ(loss("01:00:00"), "");
  Segments(a, 1, 6, 8);
  EXPECT_THAT(loss("09:00:00"), HasSubstr(File(1, 5)));
  Backup(a, "04:00:00", 7 * kTestSegment + 40, 7 * kTestSegment + 300);
  EXPECT_THAT(loss("02:30:00"), HasSubstr(File(1, 5)));
  EXPECT_EQ(loss("09:00:00"), "") << "healed, and reported before";
  Put(a.Folder() + "base/" + NewId(At("05:00:00")) + "/done.json", "{");
  EXPECT_THAT(loss("09:00:00"), HasSubstr("done.json"));
  Backup(a, "06:00:00", 7 * kTestSegment + 400, 7 * kTestSegment + 500);
  EXPECT_EQ(loss("09:00:00"), "");
  Backup(a, "07:00:00", 9 * kTestSegment + 40, 9 * kTestSegment + 300);
  EXPECT_THAT(loss("09:00:00"), HasSubstr("WAL of the newest backup"));
}

// In restore_command a single % is the server's.
TEST_F(CatalogTest, TheServersSettingsOfARestore) {
  RestorePlan plan;
  plan.target_ms = At("02:00:00") + 500;
  const std::string settings = Restore(plan, "/a 100%/it's", store_.get()).Settings();
  EXPECT_THAT(settings, HasSubstr(R"(
restore_command = 'cp ''/a 100%%/it''\\''''s.wal''/%f "%p"'
)"));
  EXPECT_THAT(settings, HasSubstr("\nrecovery_target_time = '2026-12-24 02:00:00.500+00'\n"));
}

TEST(BackupInfo, ReadsWhatItWrote) {
  BackupInfo info;
  info.id = info.archive = "20261224t001500z_7f3a";
  info.start = 40;
  info.end = 50;
  info.timeline = 2;
  info.server_version = 180000;
  info.streams = {{"base", "", 3, 100, 10}, {"16385", "/mnt/x", 1, 5, 5}, {"backup_manifest", "", 1, 1, 1}};
  const auto read = ParseBackupInfo(ToJson(info));
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(ToJson(*read), ToJson(info));
  EXPECT_EQ(read->bytes(), 106u);
  EXPECT_EQ(PartName(info.streams[0], 3), "base-000003.tar.zst");
  EXPECT_EQ(PartName(info.streams[2], 1), "backup_manifest-000001.zst");
  info.streams[0].name = "../x";
  EXPECT_FALSE(ParseBackupInfo(ToJson(info)).ok());
}

// An increment lies where versions that do not know of it find no done.json, and names what it needs.
TEST_F(CatalogTest, Increments) {
  const ArchiveInfo a = Archive("01:00:00", 3);
  const BackupInfo full = Backup(a, "02:00:00", 3 * kTestSegment + 40, 3 * kTestSegment + 400);
  BackupInfo increment = full;
  increment.id = NewId(At("03:00:00"));
  increment.builds_on = full.id;
  increment.block_bytes = 8192;
  increment.start = 4 * kTestSegment + 40;
  increment.end = 4 * kTestSegment + 400;
  increment.ended_ms = At("03:00:00");
  increment.streams = {{"base", "", 1, 50, 5, 130}};
  increment.file_list = {"file_list", "", 1, 20, 2};
  Put(increment.Folder(a) + "done.json", ToJson(increment));
  EXPECT_EQ(increment.Folder(a), a.Folder() + "base/" + increment.id + "/increment/");
  Segments(a, 1, 3, 6);
  Tail(a, File(1, 6), 0, 100, "04:00:00");

  const auto plan = Plan("03:30:00");
  ASSERT_TRUE(plan.ok()) << plan.status();
  EXPECT_EQ(ToJson(plan->backup), ToJson(increment));
  const std::vector<const BackupInfo*> chain = plan->backup.Chain();
  ASSERT_EQ(chain.size(), 2u);
  EXPECT_EQ(chain[0]->id, full.id);
  EXPECT_EQ(plan->backup.chain_stored_bytes(), 15u);
  EXPECT_EQ(plan->backup.RoomNeeded().at("base"), 150u) << "both for a moment";
  EXPECT_EQ(Plan("02:30:00")->backup.id, full.id);

  std::string other = ToJson(increment);
  other.replace(other.find(full.id), full.id.size(), increment.id);
  EXPECT_FALSE(ParseBackupInfo(other).ok()) << "one that builds on itself";
}

}  // namespace
}  // namespace mainstay::backup
