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

}  // namespace
}  // namespace mainstay::agent
