// What the status says of the archive.
#include "agent/backup/archive_view.h"

#include <gtest/gtest.h>

#include "lib/backup/postgres/catalog.h"

namespace mainstay::agent {
namespace {

TEST(ArchiveView, EndsWithTheLastTimeThatARestoreAccepts) {
  Config config;
  config.backup.url = "file:///backups";
  backup::ArchiveStatus archive;
  archive.active = true;
  EXPECT_EQ(MakeArchiveView(config, archive, {})->uploaded_ms, 0);
  backup::RecoveryWindow window;
  window.complete_ms = archive.uploaded_ms = 50'000;
  EXPECT_EQ(MakeArchiveView(config, archive, {})->uploaded_ms, backup::NewestSecond(window));
}

TEST(ArchiveView, NamesNoRangeWhileATablespaceIsInNoBackup) {
  Config config;
  config.backup.url = "file:///backups";
  backup::ArchiveStatus archive;
  archive.active = true;
  BackupStatus backups;
  backups.archive.info.id = archive.archive = "one";
  backups.archive.newest.id = "b1";
  backups.archive.newest.started_ms = 20'000;
  backups.archive.since_ms = 10'000;
  EXPECT_EQ(MakeArchiveView(config, archive, backups)->since_ms, 10'000);
  backups.new_tablespaces = {"/fast"};
  const auto view = MakeArchiveView(config, archive, backups);
  EXPECT_EQ(view->since_ms, 0);
  EXPECT_EQ(view->gap_from_ms, 20'000);
  EXPECT_EQ(view->backup, "b1");
}

}  // namespace
}  // namespace mainstay::agent
