// A made-up listing with every kind of entry.
#ifndef MAINSTAY_TEST_UNIT_BACKUP_LISTING_CASE_H_
#define MAINSTAY_TEST_UNIT_BACKUP_LISTING_CASE_H_

#include "lib/backup/postgres/listing.h"

namespace mainstay::backup {

inline constexpr int64_t kADay = int64_t{24} * 3600 * 1000;
inline constexpr int64_t kBegan = 1798000000123;

inline BackupInfo ABackup(int day) {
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

inline Listing AListing(int backups) {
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

}  // namespace mainstay::backup

#endif  // MAINSTAY_TEST_UNIT_BACKUP_LISTING_CASE_H_
