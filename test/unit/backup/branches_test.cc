// Archives with several timelines, discarded branches and changed keys: a restore takes the right past.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "lib/backup/postgres/copy_settings.h"
#include "lib/backup/postgres/manifest_writer.h"
#include "lib/backup/postgres/restorable_backups.h"
#include "lib/backup/postgres/restore.h"
#include "lib/backup/postgres/retention.h"
#include "lib/backup/postgres/wal_histories.h"
#include "lib/backup/zstd.h"
#include "lib/engine/postgres/datadir/own_conf.h"
#include "lib/engine/postgres/wal/lsn.h"
#include "test/unit/backup/archives.h"
#include "test/unit/engine_postgres/log_writer.h"

namespace mainstay::backup {
namespace {

using namespace std::chrono_literals;
using store::In;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

class BranchesTest : public ArchivesTest {
 protected:
  using Cause = BackupNeed::Cause;
  static constexpr uint64_t kSegment3 = 3 * kTestSegment, kSegment5 = 5 * kTestSegment;

  void Rewrite(const BackupInfo& backup) {
    ASSERT_EQ(store_->Delete(backup.Folder(a_) + "done.json", In(10s)), absl::OkStatus());
    Put(backup.Folder(a_) + "done.json", ToJson(backup));
  }
  // Timeline 2 begins at 0x100 of segment 5.
  void Failover() {
    Put(a_.Folder() + HistoryObject(2), "1\t0/500100\tno recovery target specified\n");
    Segments(a_, 1, 3, 5);
    Segments(a_, 2, 5, 16);
    Tail(a_, File(2, 16), 0, 900, "09:00:00");
  }
  Catalog All() { return *ReadCatalog(store_.get(), "pg", In(10s)); }
  // Returns the ids that are left.
  std::vector<std::string> Restorable(const std::vector<std::string>& keys, Cause expected) {
    std::vector<BackupInfo> backups = *ReadBackups(store_.get(), a_.Folder(), In(10s));
    const auto need = KeepRestorable(store_.get(), a_, keys, In(10s), &backups);
    EXPECT_TRUE(need.ok() && need->cause == expected) << need.status() << need.value_or(BackupNeed()).why;
    std::vector<std::string> out;
    for (const BackupInfo& backup : backups) out.push_back(backup.id);
    return out;
  }
  BackupInfo Encrypted(const char* ended, uint64_t segment, std::vector<std::string> keys,
                       bool from_standby) {
    BackupInfo out = Backup(a_, ended, segment * kTestSegment + 40, segment * kTestSegment + 300);
    out.streams[0].encrypted = true;
    out.keys = std::move(keys);
    out.from_standby = from_standby;
    Rewrite(out);
    return out;
  }
  ArchiveInfo Successor(const std::string& reason) {
    ArchiveInfo out = a_;
    out.created_ms = At("09:00:05");
    out.id = NewId(out.created_ms);
    out.former = a_.id;
    out.reason = reason;
    Put(out.Folder() + "archive.json", ToJson(out));
    return out;
  }

  const ArchiveInfo a_ = Archive("01:00:00", 3);
  BackupInfo good_ = Backup(a_, "02:00:00", kSegment3 + 40, kSegment3 + 300);
};

TEST_F(BranchesTest, ABackupWhoseEndAFailoverLostIsPassedOver) {
  const BackupInfo lost = Backup(a_, "03:00:00", kSegment5 + 40, kSegment5 + 0x200);
  EXPECT_THAT(Restorable({}, Cause::kNone), ElementsAre(good_.id, lost.id));
  Failover();
  for (const char* time : {"", "04:00:00"}) EXPECT_EQ(Plan(time)->backup.id, good_.id) << time;
  EXPECT_THAT(Restorable({}, Cause::kUnusable), ElementsAre(good_.id));
  Catalog named = All();
  EXPECT_THAT(std::string(SelectBackup(lost.id, &named).message()), HasSubstr("that a failover lost"));

  BackupInfo next = Backup(a_, "06:00:00", 7 * kTestSegment + 40, 7 * kTestSegment + 300);
  next.timeline = next.end_timeline = 2;
  Rewrite(next);
  EXPECT_THAT(Restorable({}, Cause::kNone), ElementsAre(good_.id, next.id));
  ASSERT_EQ(Expire(store_.get(), PlanExpiry(All(), At("04:00:00")), At("09:00:00")), absl::OkStatus());
  EXPECT_EQ(Plan("04:00:00")->backup.id, good_.id);
  ASSERT_EQ(Expire(store_.get(), PlanExpiry(All(), At("06:00:00")), At("09:00:00")), absl::OkStatus());
  EXPECT_EQ(ReadBackups(store_.get(), a_.Folder(), In(10s))->size(), 1U) << "it expires with the one before";
}

TEST_F(BranchesTest, AStandbysBackupAcrossASwitch) {
  BackupInfo across = Backup(a_, "03:00:00", kSegment5 + 40, kSegment5 + 0x200);
  across.from_standby = true;
  Failover();
  const auto chosen_with = [&](uint32_t end_timeline) {
    across.end_timeline = end_timeline;
    Rewrite(across);
    return Plan("")->backup.id;
  };
  Tail(a_, File(1, 5), 0, 0x100, "02:59:00");
  EXPECT_EQ(chosen_with(2), across.id);
  EXPECT_EQ(chosen_with(1), good_.id);
  EXPECT_EQ(chosen_with(0), across.id) << "timeline 1 never got that far";
  Tail(a_, File(1, 5), 0x100, 0x200, "03:00:00");
  EXPECT_EQ(chosen_with(0), good_.id);
  EXPECT_EQ(chosen_with(2), across.id);
}

TEST_F(BranchesTest, BackupsOfATimelineThatIsNoAncestor) {
  BackupInfo across = Backup(a_, "03:00:00", kSegment5 + 40, kSegment5 + 0x200);
  across.from_standby = true;
  Rewrite(across);
  BackupInfo on = Backup(a_, "04:00:00", 6 * kTestSegment + 40, 6 * kTestSegment + 300);
  on.timeline = 2;
  Rewrite(on);
  Failover();
  EXPECT_THAT(Restorable({}, Cause::kNone), ElementsAre(good_.id, across.id, on.id));
  Put(a_.Folder() + HistoryObject(3), "1\t0/500900\tno recovery target specified\n");
  Segments(a_, 3, 5, 8);
  EXPECT_THAT(Restorable({}, Cause::kUnusable), ElementsAre(good_.id));
  EXPECT_EQ(Plan("")->backup.id, good_.id);
}

TEST_F(BranchesTest, TheRangeBeginsWhereThePresentKeysDo) {
  EXPECT_THAT(Restorable({"a"}, Cause::kOtherKeys), ElementsAre(good_.id)) << "it is not encrypted";
  const BackupInfo unknown = Encrypted("03:00:00", 4, {}, true);
  EXPECT_THAT(Restorable({"a"}, Cause::kUnknownKeys), ElementsAre(good_.id, unknown.id));
  const BackupInfo old = Encrypted("04:00:00", 5, {"a"}, true);
  EXPECT_THAT(Restorable({"a"}, Cause::kNone), ElementsAre(old.id)) << "the key may have changed before it";
  EXPECT_THAT(Restorable({"a", "b"}, Cause::kOtherKeys), ElementsAre(old.id));
  EXPECT_THAT(Restorable({}, Cause::kOtherKeys), ElementsAre());
  EXPECT_THAT(Restorable({"b"}, Cause::kOtherKeys), ElementsAre());
  Encrypted("05:00:00", 6, {"b"}, true);
  EXPECT_THAT(Restorable({"b"}, Cause::kOtherKeys), ElementsAre())
      << "its first WAL may be for the other key";
  const BackupInfo fresh = Encrypted("06:00:00", 6, {"b"}, false);
  EXPECT_THAT(Restorable({"b"}, Cause::kNone), ElementsAre(fresh.id));
}

TEST(KeyFingerprints, DoNotDependOnTheOrder) {
  const AgeRecipient one{std::string(32, '1')}, two{std::string(32, '2')};
  EXPECT_EQ(KeyFingerprints({one, two, one}), KeyFingerprints({two, one}));
  EXPECT_NE(KeyFingerprints({one}), KeyFingerprints({two}));
}

TEST_F(BranchesTest, WhatARestoreDiscardedIsNotTheNewestState) {
  Failover();
  const ArchiveInfo later = Successor(kBeganByRestore);
  EXPECT_THAT(std::string(Plan("").status().message()), HasSubstr("Give a time"));
  Put(later.Folder() + HistoryObject(3), "1\t0/400100\tbefore 2026-12-24 03:30:00.501234+01\n");
  const auto back = Plan("");
  ASSERT_TRUE(back.ok()) << back.status();
  EXPECT_EQ(back->target_ms, At("02:30:00") + 500);
  EXPECT_THAT(back->lost, HasSubstr("restored to an earlier time"));
  EXPECT_TRUE(absl::IsDataLoss(CheckNoRecentLoss(store_.get(), All(), 0, In(10s))));
  EXPECT_EQ(Plan("02:30:00")->lost, "");
  const auto named = PlanRestore(store_.get(), HistoryOf(All(), a_.id), 0, In(10s));
  ASSERT_TRUE(named.ok()) << named.status();
  EXPECT_EQ(named->lost, "");
}

TEST_F(BranchesTest, ARestoreToATimeThatIsGoneLeavesNoNewestState) {
  Failover();
  const ArchiveInfo later = Successor(kBeganByRestore);
  Put(later.Folder() + HistoryObject(3), "1\t0/400100\tbefore 2026-12-01 03:30:00+00\n");
  const absl::Status refused = Plan("").status();
  EXPECT_TRUE(absl::IsFailedPrecondition(refused)) << refused;
  EXPECT_THAT(std::string(refused.message()), HasSubstr("Give a time"));
}

TEST_F(BranchesTest, ALaterArchiveWithoutABackupIsNamed) {
  Failover();
  EXPECT_EQ(Plan("")->lost, "");
  const std::string damaged = "pg/" + NewId(At("10:00:00")) + "/archive.json";
  Put(damaged, "{");
  EXPECT_THAT(Plan("").status().ToString(), HasSubstr("a later archive is damaged"));
  ASSERT_EQ(store_->Delete(damaged, MonoTime::Never()), absl::OkStatus());
  const ArchiveInfo later = Successor("the storage was out of reach");
  Put(later.Folder() + HistoryObject(2), "1\t0/500100\tbefore 2026-12-24 03:30:00+00\n");
  const auto plan = Plan("");
  ASSERT_TRUE(plan.ok()) << plan.status();
  EXPECT_THAT(plan->lost, HasSubstr(later.id));
}

TEST(Timelines, PositionsThatFall) {
  const engine::postgres::Lineage lineage{3, {{1, 9 * kTestSegment + 8}, {2, 4 * kTestSegment + 8}}};
  for (uint64_t n = 0; n < 12; ++n)
    EXPECT_EQ(TimelineOfSegment(lineage, n * kTestSegment, kTestSegment), n < 4 ? 1U : 3U) << n;
  const std::vector<WalRange> ranges = WalRanges(lineage, {1, 8, 5 * kTestSegment});
  ASSERT_EQ(ranges.size(), 2U);
  EXPECT_EQ(ranges[0].end, 4 * kTestSegment + 8);
  EXPECT_EQ(ranges[1].timeline, 3U);
}

// One segment with a commit at each full hour. A switchover came between those of 4 and 5 o'clock.
class RestoreTimelineTest : public BranchesTest {
 protected:
  void SetUp() override {
    engine::postgres::LogWriter log(kSegment3);
    for (int hour = 2; hour < 9; ++hour) {
      if (hour == 5) switched_ = log.end();
      log.Fill(10'000);
      log.Commit(At(absl::StrCat("0", hour, ":00:00")));
    }
    wal_ = log.bytes();
    std::string packed;
    Compressor pack([&](absl::string_view piece) {
      absl::StrAppend(&packed, piece);
      return absl::OkStatus();
    });
    ASSERT_TRUE(pack.Write(wal_).ok() && pack.Finish().ok());
    Put(a_.Folder() + TailObject(File(2, 3), 0, wal_.size(), At("08:00:00")), packed);
    const std::string history = absl::StrCat("1\t", engine::postgres::FormatLsn(switched_), "\tswitchover\n");
    Put(a_.Folder() + HistoryObject(2), history);
    Put(a_.Folder() + HistoryObject(3), history + "2\t0/3F0000\tit stored no WAL\n");
    good_.streams.clear();
    Rewrite(good_);
  }
  std::string SettingsOfRestoreTo(const char* time) {
    const auto plan = Plan(time);
    EXPECT_TRUE(plan.ok()) << plan.status();
    Restore restore(plan.value_or(RestorePlan()), copy_.path() + "/data", store_.get());
    EXPECT_EQ(restore.Run([](const RestoreProgress&) {}), absl::OkStatus());
    return Restored("data/postgresql.auto.conf");
  }
  std::string Restored(const std::string& name) const {
    return ReadFile(copy_.path() + "/" + name, 2 * kTestSegment).value_or("missing");
  }

  store::TempDir copy_;
  std::string wal_;
  uint64_t switched_ = 0;
};

TEST_F(RestoreTimelineTest, ATimeBeforeTheSwitchLiesOnTheEarlierTimeline) {
  EXPECT_THAT(SettingsOfRestoreTo("03:30:00"), HasSubstr("recovery_target_timeline = '1'"));
  std::string expected = wal_.substr(0, switched_ - kSegment3);
  expected.resize(kTestSegment);
  EXPECT_TRUE(Restored("data.wal/" + File(1, 3)) == expected);
  for (const char* taken : {"data.wal/00000002.history", "data.wal/00000003.history"})
    EXPECT_NE(Restored(taken), "missing") << taken;
}

TEST_F(RestoreTimelineTest, ReplayPassesTheSwitchOnItsWayToTheNextCommit) {
  EXPECT_THAT(SettingsOfRestoreTo("04:30:00"), HasSubstr("recovery_target_timeline = '2'"));
  EXPECT_TRUE(Restored("data.wal/" + File(2, 3)).starts_with(wal_));
}

TEST_F(RestoreTimelineTest, ACopyOfTheNewestStateLeavesTheOriginalAlone) {
  const std::string settings = SettingsOfRestoreTo("");
  for (const char* line : {"recovery_target_timeline = '2'", "\narchive_mode = off\n", "\nssl = off\n"})
    EXPECT_THAT(settings, HasSubstr(line));
}

TEST(InheritedSettings, ANewClusterKeepsNeitherArchivingNorTlsWithoutItsFiles) {
  const store::TempDir dir;
  const auto write = [&](const char* name, const char* text) {
    ASSERT_EQ(AtomicWriteFile(dir.path() + "/" + name, text), absl::OkStatus());
  };
  write("postgresql.conf", "include 'more.conf'\nssl = on\n");
  write("more.conf", "archive_mode = on\n");
  write("postgresql.auto.conf", "work_mem = '8MB'\narchive_command = 'x=1 cp %p /a'\nssl_key_file = 'key'\n");
  write("server.crt", "");
  write("key", "");
  EXPECT_THAT(*DropInheritedSettings(dir.path()), ElementsAre("archive_mode", "archive_command"));
  EXPECT_EQ(engine::postgres::ReadOwnConf(dir.path()).at("archive_mode"), "off");
  EXPECT_THAT(*ReadFile(dir.path() + "/postgresql.auto.conf", 999), Not(HasSubstr("archive_command")));
  ASSERT_EQ(unlink((dir.path() + "/key").c_str()), 0);
  EXPECT_THAT(*DropInheritedSettings(dir.path()), ElementsAre("ssl", "ssl_key_file"));
  EXPECT_EQ(engine::postgres::ReadOwnConf(dir.path()).at("ssl"), "off");
  EXPECT_EQ(*ReadFile(dir.path() + "/postgresql.auto.conf", 999), "work_mem = '8MB'\n");
}

TEST(InheritedSettings, OnlyMissingLibrariesAreDropped) {
  const store::TempDir dir;
  const auto write = [&](const std::string& name, const std::string& text) {
    ASSERT_EQ(AtomicWriteFile(dir.path() + "/" + name, text), absl::OkStatus());
  };
  const auto read = [&](const std::string& name) { return *ReadFile(dir.path() + "/" + name, 999); };
  write("postgresql.conf", "include 'more.conf'\ninclude 'mainstay.conf'\n");
  write("more.conf", "shared_preload_libraries 'gone,kept'  # of old\n");
  write("mainstay.conf", "shared_preload_libraries = 'kept'\nlocal_preload_libraries = 'kept'\n");
  write("postgresql.auto.conf",
        "session_preload_libraries = '\"it''s\", gone'\ndynamic_library_path = '/own'\n");
  const auto is_missing = [](const std::string& library, const std::string& path) {
    return path != "/own" || (library != "kept" && library != "it's");
  };
  EXPECT_THAT(*DropLibraries(dir.path(), is_missing),
              ElementsAre("gone (session_preload_libraries)", "gone (shared_preload_libraries)",
                          "kept (local_preload_libraries)"));
  EXPECT_EQ(engine::postgres::ReadOwnConf(dir.path()).at("shared_preload_libraries"), "\"kept\"");
  EXPECT_THAT(read("postgresql.conf"), ::testing::EndsWith("include 'mainstay.conf'\n"));
  EXPECT_EQ(read("mainstay.conf"), "shared_preload_libraries = 'kept'\nlocal_preload_libraries = ''\n");
  EXPECT_EQ(read("postgresql.auto.conf"),
            "session_preload_libraries = '\"it''s\"'\ndynamic_library_path = '/own'\n");
  EXPECT_THAT(*DropLibraries(dir.path(), is_missing), ElementsAre());
}

TEST(InheritedSettings, ARestoreInPlaceKeepsThePresentTlsFiles) {
  const store::TempDir dir;
  const std::string present = dir.path() + "/data", restored = dir.path() + "/earlier";
  const auto write = [&](const std::string& path, const std::string& text) {
    ASSERT_EQ(MakeDirs(DirName(path), 0700), absl::OkStatus());
    ASSERT_EQ(AtomicWriteFile(path, text), absl::OkStatus());
  };
  write(present + "/mainstay.conf",
        "ssl = 'on'\nssl_key_file = '" + present + "/keys/k'\nssl_ca_file = 'tls/ca'\n");
  write(present + "/server.crt", "renewed");
  write(present + "/keys/k", "key");
  write(dir.path() + "/secret/ca", "authority");
  ASSERT_EQ(symlink((dir.path() + "/secret").c_str(), (present + "/tls").c_str()), 0);
  write(restored + "/server.crt", "expired");
  write(restored + "/postgresql.auto.conf", "ssl_crl_file = '/gone'\narchive_mode = 'on'\n");
  EXPECT_THAT(*KeepTlsFiles(present, restored), ElementsAre("ssl_crl_file"));
  EXPECT_EQ(*ReadFile(restored + "/server.crt", 99), "renewed");
  EXPECT_EQ(*ReadFile(restored + "/keys/k", 99), "key");
  write(dir.path() + "/secret/ca", "rotated");
  EXPECT_EQ(*ReadFile(restored + "/tls/ca", 99), "rotated");
  EXPECT_EQ(*ReadFile(restored + "/postgresql.auto.conf", 99), "archive_mode = 'on'\n");
}

}  // namespace
}  // namespace mainstay::backup
