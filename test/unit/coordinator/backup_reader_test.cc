#include "agent/coordinator/backup_reader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "agent/coordinator/planner.h"
#include "lib/backup/postgres/listing.h"

namespace mainstay::agent {
namespace {

using ::testing::HasSubstr;

TEST(BackupReader, ListsTheNewestFirst) {
  backup::Listing listing;
  for (int archive = 0; archive < 2; ++archive) {
    backup::ArchiveEntry& entry = listing.catalog.archives.emplace_back();
    entry.info.id = absl::StrCat("2026122", archive, "t001500z_7f3a");
    for (int i = 0; i < 600; ++i) {
      backup::BackupInfo& b = entry.backups.emplace_back();
      b.ended_ms = b.started_ms = 1798000000000 + (archive * 600 + i) * int64_t{3600000};
      b.id = backup::NewId(b.started_ms);
      b.archive = entry.info.id;
      b.timeline = 1;
      b.server_version = 180001;
      b.streams = {{"base", "", 1, 1000, 100, false}};
    }
  }
  v1::ListBackupsReply reply;
  ASSERT_TRUE(AddBackups(*backup::PackListing(listing), &reply).ok());
  ASSERT_EQ(reply.backups_size(), kMaxBackupsListed);
  EXPECT_EQ(reply.backups(0).id(), listing.catalog.archives[1].backups.back().id);
  EXPECT_EQ(reply.backups(0).bytes(), 1000u);
  EXPECT_EQ(reply.backups(600).id(), listing.catalog.archives[0].backups.back().id);
  EXPECT_FALSE(AddBackups("mainstay: no such bucket", &reply).ok());
}

TEST(Planner, AnOlderAgentIsNamedWithTheRemedy) {
  EXPECT_THAT(std::string(ExplainUnimplemented(absl::UnimplementedError(""), "pg-0").message()),
              HasSubstr("the agent of pg-0 is older than this coordinator and cannot do it: update it"));
  EXPECT_EQ(ExplainUnimplemented(absl::UnavailableError("gone"), "pg-0").message(), "gone");
}

}  // namespace
}  // namespace mainstay::agent
