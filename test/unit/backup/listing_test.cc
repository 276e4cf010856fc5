#include "lib/backup/postgres/listing.h"

#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "test/unit/backup/listing_case.h"

namespace mainstay::backup {
namespace {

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
