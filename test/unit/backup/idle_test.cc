// An idle cluster uploads rarely, and a client's write never waits for that.
#include "test/unit/backup/archiver_fixture.h"
#include "test/unit/backup/probed_primary.h"

namespace mainstay::backup {
namespace {

class IdleTest : public WalArchiverTest {
 protected:
  void Start(Duration interval) {
    archiver_ = std::make_unique<WalArchiver>(
        WalArchiver::Options{
            .cluster = "pg", .wal_dir = primary_.wal(), .idle_interval = interval, .idle_clock = &primary_},
        &primary_, &store_);
    ASSERT_EQ(archiver_->Step(), absl::OkStatus());
  }
  int UploadsIn(Duration time) {
    const int before = store_.puts;
    for (Duration passed{}; passed < time; passed += 10s) {
      primary_.Pass(10s);
      EXPECT_EQ(archiver_->Step(), absl::OkStatus());
    }
    return store_.puts - before;
  }
  bool AllIsStored() { return Stored(Archives().at(0)) == primary_.records.bytes(); }

  ProbedPrimary primary_;
  std::unique_ptr<WalArchiver> archiver_;
};

TEST_F(IdleTest, UploadsAreRareOnceNobodyWrites) {
  Start(5min);
  EXPECT_EQ(UploadsIn(290s), 29) << "the seconds after a write can be restored at once";
  EXPECT_FALSE(archiver_->status().idle);
  EXPECT_EQ(UploadsIn(1h), 12);
  EXPECT_TRUE(AllIsStored());
  const int64_t uploaded_ms = primary_.now_ms;
  EXPECT_EQ(UploadsIn(2min), 0);
  const ArchiveStatus status = archiver_->status();
  EXPECT_TRUE(status.idle);
  EXPECT_EQ(status.uploaded_ms, uploaded_ms);
  EXPECT_EQ(status.complete_ms, primary_.now_ms) << "nothing is at risk, so the archive does not lag";
  EXPECT_EQ(primary_.slots.at(0).restart, status.stored);
  EXPECT_LT(status.stored, status.flushed);
}

TEST_F(IdleTest, WithoutNewWalNoLaterTimeCanBeRestored) {
  Start(5min);
  ASSERT_EQ(UploadsIn(10s), 1);
  const int64_t uploaded_ms = primary_.now_ms;
  primary_.now_ms += 10'000;
  ASSERT_EQ(archiver_->Step(), absl::OkStatus());
  EXPECT_EQ(archiver_->status().uploaded_ms, uploaded_ms);
  EXPECT_EQ(archiver_->status().complete_ms, primary_.now_ms);
}

TEST_F(IdleTest, AWriteGoesOutWithTheNextStep) {
  Start(5min);
  primary_.records.Add(10, 0, "a row", "", 7);
  UploadsIn(10min + 20s);
  ASSERT_FALSE(AllIsStored());
  primary_.records.CommitOf(7);
  EXPECT_EQ(UploadsIn(10s), 1);
  EXPECT_TRUE(AllIsStored());
  EXPECT_FALSE(archiver_->status().idle);
}

TEST_F(IdleTest, AWriteThatTheStorageRefusedDoesNotWait) {
  Start(5min);
  UploadsIn(6min);
  primary_.records.Fill(100);
  store_.refused = ".zst";
  for (int i = 0; i < 60; ++i) {
    primary_.Pass(10s);
    ASSERT_FALSE(archiver_->Step().ok());
    ASSERT_FALSE(archiver_->status().idle);
  }
  store_.refused.clear();
  EXPECT_EQ(UploadsIn(10s), 1);
  EXPECT_TRUE(AllIsStored());
}

TEST_F(IdleTest, ARestartedAgentDoesNotKnowWhatWasWritten) {
  Start(5min);
  UploadsIn(6min);
  primary_.records.Fill(100);
  primary_.Pass(1s);
  Start(5min);
  EXPECT_TRUE(AllIsStored());
}

TEST_F(IdleTest, CanBeTurnedOff) {
  Start(0s);
  EXPECT_EQ(UploadsIn(20min), 120);
}

}  // namespace
}  // namespace mainstay::backup
