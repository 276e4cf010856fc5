// Why a new archive says that it began. `status` takes the gap of a restore for one that was asked for.
#include "lib/backup/postgres/wal_histories.h"
#include "test/unit/backup/archiver_fixture.h"

namespace mainstay::backup {
namespace {

TEST_F(WalArchiverTest, ASlotThatIsDroppedAfterARestoreIsNotBlamedOnIt) {
  FakePrimary old, restored;
  ASSERT_EQ(Agent(&old)->Step(), absl::OkStatus());
  const std::string first = Archives().at(0).Folder();
  restored.TakeOver(old, old.log().size(), {});
  std::ofstream(restored.wal() + "/00000002.history") << "1\t0/300064\tbefore 2026-12-24 03:30:00+00\n";
  const auto next_reason = [&] {
    restored.slots.clear();
    restored.Write(1000);
    const auto archiver = Agent(&restored);
    EXPECT_EQ(archiver->Step(), absl::OkStatus());
    for (const ArchiveInfo& info : Archives())
      if (info.id == archiver->status().archive) return info.reason;
    return std::string();
  };
  EXPECT_EQ(next_reason(), kBeganByRestore);
  // Archives of the same second sort randomly, so leave only one predecessor.
  ASSERT_EQ(store_.Delete(first + "archive.json", In(10s)), absl::OkStatus());
  EXPECT_EQ(next_reason(), "no member had an archive slot, as after a demotion or with restore.cluster");
}

}  // namespace
}  // namespace mainstay::backup
