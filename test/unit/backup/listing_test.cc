#include "lib/backup/listing.h"

#include <gtest/gtest.h>

#include <random>

#include "absl/strings/str_cat.h"

namespace mainstay::backup {
namespace {

constexpr int64_t kADay = int64_t{24} * 3600 * 1000;
constexpr int64_t kBegan = 1798000000123;

BackupInfo ABackup(int day) {
  BackupInfo out;
  out.id = NewId(kBegan + day * kADay);
  out.archive = "20261224t001500z_7f3a";
  out.start = out.end = 0x3000028 + static_cast<uint64_t>(day);
  out.timeline = 1;
  out.started_ms = kBegan + day * kADay;
  out.ended_ms = out.started_ms + 60000;
  out.server_version = 180001;
  out.streams = {{"base", "", 3, 1000000, 200000, false}};
  return out;
}

Listing AListing(int backups) {
  Listing out;
  out.catalog.archives.resize(2);  // the second without a backup
  ArchiveEntry& entry = out.catalog.archives.front();
  entry.info.id = "20261224t001500z_7f3a";
  entry.info.created_ms = kBegan;
  entry.info.reason = "the first one";
  for (int i = 0; i < backups; ++i) entry.backups.push_back(ABackup(i));
  const size_t all = entry.backups.size();
  entry.windows = {{0, 0, 0, kBegan + kADay / 2, "000000010000000000000003"},
                   {1, all - 1, 0, kBegan + backups * kADay, ""}};
  entry.wal_stored_bytes = 4711;
  entry.abandoned = {ABackup(backups)};
  entry.missing = "000000010000000000000003";
  out.catalog.damaged = {"pg/20261224t001500z_7f3a/base/20261224t001500z_7f3b/done.json: it is empty"};
  out.catalog.archives.back().info.id = "20261225t001500z_7f3a";
  DumpInfo& dump = out.dumps.emplace_back();
  dump.id = "20261224t001500z_7f3b";
  dump.started_ms = dump.ended_ms = kBegan;
  dump.server_version = 180001;
  dump.files = {{"", {"globals", "", 1, 10, 5, false}}, {"app", {"app", "", 1, 100, 50, false}}};
  out.drills.last.id = out.drills.good.id = "20261224t001500z_7f3c";
  out.drills.last.backup = out.drills.good.backup = entry.info.id;
  out.drills.last.started_ms = out.drills.last.ended_ms = kBegan;
  out.drills.good.started_ms = out.drills.good.ended_ms = kBegan;
  out.drills.last.problem = "a block is damaged";
  out.drills.last.server_version = out.drills.good.server_version = 180001;
  return out;
}

TEST(Listing, ComesOutAsItWentIn) {
  const Listing before = AListing(3);
  const auto packed = PackListing(before);
  ASSERT_TRUE(packed.ok()) << packed.status();
  const auto after = UnpackListing(*packed);
  ASSERT_TRUE(after.ok()) << after.status();
  EXPECT_EQ(DumpJson(ListingJson(*after)), DumpJson(ListingJson(before)));
  ASSERT_EQ(after->catalog.archives[0].windows.size(), 2u);
  for (size_t i = 0; i < 2; ++i) {
    const RecoveryWindow &was = before.catalog.archives[0].windows[i],
                         &is = after->catalog.archives[0].windows[i];
    EXPECT_EQ(is.first, was.first);
    EXPECT_EQ(is.last, was.last);
    EXPECT_EQ(is.complete_ms, was.complete_ms);
    EXPECT_EQ(is.missing, was.missing);
  }
  EXPECT_EQ(after->catalog.damaged, before.catalog.damaged);
  EXPECT_EQ(after->drills.good.backup, before.drills.good.backup);
  EXPECT_EQ(after->dumps[0].files[1].database, "app");
}

TEST(Listing, AYearOfHourlyOnesFitsIntoAMessage) {
  Listing year = AListing(24 * 365);
  std::mt19937_64 random(1);
  for (BackupInfo& backup : year.catalog.archives[0].backups) {  // real numbers do not compress
    backup.start = random() >> 24;
    backup.end = backup.start + (random() >> 40);
    backup.streams[0].bytes = random() >> 30;
    backup.streams[0].stored_bytes = random() >> 40;
  }
  const auto packed = PackListing(year);
  ASSERT_TRUE(packed.ok()) << packed.status();
  EXPECT_LE(packed->size(), kMaxPackedListing);
  const auto after = UnpackListing(*packed);
  ASSERT_TRUE(after.ok()) << after.status();
  EXPECT_EQ(after->catalog.archives[0].backups.size() + after->omitted, 24u * 365);
  EXPECT_EQ(DumpJson(ListingJson(*after)["archives"][0]["ranges"]),
            DumpJson(ListingJson(year)["archives"][0]["ranges"]));
}

TEST(Listing, SaysWhichTimesNeedAFormerKey) {
  Listing listing = AListing(3);
  ArchiveEntry& entry = listing.catalog.archives[0];
  EXPECT_EQ(FormerKeyBefore(listing, entry), 0);
  for (BackupInfo& backup : entry.backups) {
    backup.streams[0].encrypted = true;
    backup.keys = {&backup == &entry.backups[0] ? "a" : "b"};
  }
  EXPECT_EQ(FormerKeyBefore(listing, entry), entry.backups[1].ended_ms);
  listing.keys = std::vector<std::string>{"c"};
  EXPECT_EQ(FormerKeyBefore(listing, entry), INT64_MAX);
}

TEST(Listing, WhatIsDamagedIsRefused) {
  const std::string packed = *PackListing(AListing(3));
  EXPECT_FALSE(UnpackListing("").ok());
  EXPECT_FALSE(UnpackListing("mainstay backup list: no such bucket").ok());
  EXPECT_FALSE(UnpackListing(packed.substr(0, packed.size() / 2)).ok());
}

}  // namespace
}  // namespace mainstay::backup
