// Which archive a primary writes to after a major upgrade, and after its undoing.
#include "lib/backup/postgres/upgraded_archives.h"
#include "lib/base/wall_clock.h"
#include "test/unit/backup/archiver_fixture.h"
#include "test/waits.h"

namespace mainstay::backup {
namespace {

class UpgradeArchiverTest : public WalArchiverTest {
 protected:
  void SetUp() override {
    upgraded_.system_id = "8000";
    upgraded_.server_version = 180006;
    first_ = Archive(&old_, "");
  }
  // Starts an agent, and returns the archive that it writes to.
  ArchiveInfo Archive(FakePrimary* primary, const std::string& former_system_id, bool was_standby = false) {
    const int64_t before = UnixMillis();  // archives are ordered by their time
    EXPECT_TRUE(Eventually([before] { return UnixMillis() > before; }));
    primary->Write(1000);
    WalArchiver archiver({.cluster = "pg",
                          .wal_dir = primary->wal(),
                          .spool_dir = dir_.path(),
                          .former_system_id = former_system_id},
                         primary, &store_);
    if (was_standby) archiver.WasStandby();
    EXPECT_EQ(archiver.Step(), absl::OkStatus());
    return ReadArchiveInfo(&store_, "pg", archiver.status().archive, In(10s)).value_or(ArchiveInfo());
  }

  FakePrimary old_, upgraded_, held_;
  ArchiveInfo first_;
};

TEST_F(UpgradeArchiverTest, TheNewArchiveNamesTheFormerOne) {
  const ArchiveInfo second = Archive(&upgraded_, "7312");
  EXPECT_TRUE(ContinuesAcrossUpgrade(first_, second));
  EXPECT_EQ(second.reason, kBeganByUpgrade);
  EXPECT_EQ(Archive(&upgraded_, "7312").id, second.id);
  // A copy of the former data that writes here is not what the next archive follows.
  FakePrimary copy;
  Archive(&copy, "");
  upgraded_.slots.clear();
  const ArchiveInfo third = Archive(&upgraded_, "7312");
  EXPECT_EQ(third.former, second.id);
  EXPECT_FALSE(IsIntendedGap(third.reason));
}

TEST_F(UpgradeArchiverTest, TheUndoingBeginsAnArchiveOfItsOwn) {
  const ArchiveInfo second = Archive(&upgraded_, "7312");
  held_.TakeOver(old_, old_.log().size(), old_.slots);
  const ArchiveInfo third = Archive(&held_, "8000", true);
  EXPECT_TRUE(ContinuesAcrossUpgrade(second, third));
  EXPECT_EQ(third.reason, kBeganByUndo);
  EXPECT_EQ(held_.slots.size(), 1U);
  EXPECT_EQ(Archive(&held_, "8000").id, third.id);
}

TEST_F(UpgradeArchiverTest, SoItDoesOnAMemberWithoutTheSlot) {
  Archive(&upgraded_, "7312");
  held_.TakeOver(old_, old_.log().size(), {});
  EXPECT_EQ(Archive(&held_, "8000", true).reason, kBeganByUndo);
}

TEST_F(UpgradeArchiverTest, TheFormerArchiveGoesOnIfTheUpgradedDataHadNone) {
  held_.TakeOver(old_, old_.log().size(), old_.slots);
  EXPECT_EQ(Archive(&held_, "8000", true).id, first_.id);
}

}  // namespace
}  // namespace mainstay::backup
