// A standby's pg_wal beside another cluster's archive: what is copied, and what must not be.
#include "lib/backup/postgres/wal_feed.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include "absl/strings/str_cat.h"
#include "lib/backup/postgres/site_notes.h"
#include "lib/base/result.h"
#include "test/unit/backup/archiver_fixture.h"

namespace mainstay::backup {
namespace {

using ::testing::HasSubstr;
using Kind = WalFit::Kind;

constexpr uint64_t kSize = kTestSegment, kFirst = 3 * kSize, kLocalEnd = kFirst + 100'000;

class WalFeedTest : public WalArchiverTest {
 protected:
  WalFeedTest() {
    Begin("20260101t000000z_0001", kFirst);
    EXPECT_TRUE(AtomicWriteFile(Path(1, kFirst), Padded(Bytes(kFirst, kLocalEnd - kFirst))).ok());
  }

  // A page header that FindWalEnd accepts, and no record after it: the log ends where the caller says.
  static std::string Bytes(uint64_t start, size_t length, char filler = 'x') {
    std::string out(length, filler);
    const uint32_t head[] = {0x0002D110, 1, static_cast<uint32_t>(start), 0, 0, 0, 0, 0, kSize, 8192};
    memcpy(out.data(), head, sizeof head);
    return out;
  }
  static std::string Padded(std::string bytes) { return bytes.append(kSize - bytes.size(), '\0'); }
  static std::string Name(uint32_t timeline, uint64_t start) {
    return engine::postgres::WalFileName(timeline, start, kSize);
  }
  std::string Path(uint32_t timeline, uint64_t start) const {
    return wal_.path() + "/" + Name(timeline, start);
  }
  std::string Local(uint32_t timeline, uint64_t start) const {
    return ReadFile(Path(timeline, start), kSize).value_or("");
  }

  void Put(const std::string& object, const std::string& text) {
    ASSERT_EQ(store_.PutNew(info_.Folder() + object, store::Content::OfText(text), In(10s)),
              absl::OkStatus());
  }
  void Begin(const std::string& id, uint64_t begin) {
    info_ = {"pg", id, "7312", 150020, kSize, begin, info_.created_ms + 1000};
    Put("archive.json", ToJson(info_));
  }
  void PutWal(uint32_t timeline, uint64_t start, size_t length, char filler = 'x') {
    std::string packed;
    Compressor out([&](absl::string_view piece) {
      packed.append(piece.data(), piece.size());
      return absl::OkStatus();
    });
    ASSERT_TRUE(out.Write(Bytes(start, length, filler)).ok() && out.Finish().ok());
    const std::string file = Name(timeline, start);
    Put(length == kSize ? SegmentObject(file) : TailObject(file, 0, length, 5), packed);
  }
  void PutFork(uint64_t at) {
    Put(HistoryObject(2), "1\t" + engine::postgres::FormatLsn(at) + "\tno reason\n");
  }
  absl::Status Round() {
    MAINSTAY_RETURN_IF_ERROR(feed_.Look(std::max(kLocalEnd, feed_.fit().local)));
    for (bool more = true; more;) {
      MAINSTAY_ASSIGN_OR_RETURN(more, feed_.Feed(UINT64_MAX));
    }
    return absl::OkStatus();
  }
  void ExpectRound(Kind kind, uint64_t local) {
    ASSERT_EQ(Round(), absl::OkStatus());
    EXPECT_EQ(feed_.fit().kind, kind) << feed_.fit().why;
    EXPECT_EQ(feed_.fit().local, local);
  }

  TempDir wal_;
  ArchiveInfo info_;
  bool held_ = false;
  WalFeed feed_{&store_, {"pg", "7312", wal_.path(), [this](absl::FunctionRef<absl::Status()> change) {
                            return held_ ? absl::CancelledError("held") : change();
                          }}};
};

TEST_F(WalFeedTest, ASegmentGrowsInPlaceAndARecycledOneIsReplaced) {
  struct stat before {
  }, after{};
  ASSERT_EQ(stat(Path(1, kFirst).c_str(), &before), 0);
  ASSERT_TRUE(AtomicWriteFile(Path(1, kFirst + kSize), Bytes(kSize, kSize, 'o')).ok());
  PutWal(1, kFirst, 200'000);
  ExpectRound(Kind::kFollows, kFirst + 200'000);
  PutWal(1, kFirst, kSize);
  PutWal(1, kFirst + kSize, 500);
  ExpectRound(Kind::kFollows, kFirst + kSize + 500);
  EXPECT_TRUE(feed_.fit().whole);
  ASSERT_EQ(stat(Path(1, kFirst).c_str(), &after), 0);
  EXPECT_EQ(before.st_ino, after.st_ino);
  EXPECT_TRUE(Local(1, kFirst) == Bytes(kFirst, kSize));
  EXPECT_TRUE(Local(1, kFirst + kSize) == Padded(Bytes(kFirst + kSize, 500)));
}

TEST_F(WalFeedTest, NothingIsWrittenWhileTheEngineWorks) {
  const std::string before = Local(1, kFirst);
  PutWal(1, kFirst, 200'000);
  held_ = true;
  EXPECT_TRUE(absl::IsCancelled(Round()));
  EXPECT_TRUE(Local(1, kFirst) == before);
  held_ = false;
  ExpectRound(Kind::kFollows, kFirst + 200'000);
}

TEST_F(WalFeedTest, TheSameTimelineWithOtherContentIsNotFollowed) {
  const std::string before = Local(1, kFirst);
  PutWal(1, kFirst, 200'000, 'y');
  ExpectRound(Kind::kForked, kLocalEnd);
  EXPECT_EQ(feed_.fit().shared, 0);
  EXPECT_TRUE(Local(1, kFirst) == before);
}

TEST_F(WalFeedTest, ATimelineCountsOnceItHasWal) {
  PutWal(1, kFirst, kLocalEnd - kFirst);
  PutFork(kLocalEnd);
  ExpectRound(Kind::kFollows, kLocalEnd);
  EXPECT_FALSE(feed_.fit().whole);
  PutWal(2, kFirst, 200'000);
  ExpectRound(Kind::kFollows, kFirst + 200'000);
  EXPECT_TRUE(feed_.fit().whole);
  EXPECT_TRUE(ReadFile(wal_.path() + "/00000002.history", 100).ok());
  EXPECT_TRUE(Local(2, kFirst) == Padded(Bytes(kFirst, 200'000)));
}

TEST_F(WalFeedTest, AFormerTimelineGetsItsEndFromTheNextOne) {
  PutWal(1, kFirst, kLocalEnd - kFirst);
  PutFork(kLocalEnd + 800);
  PutWal(2, kFirst, 200'000);
  ExpectRound(Kind::kFollows, kFirst + 200'000);
  EXPECT_TRUE(Local(1, kFirst) == Padded(Bytes(kFirst, kLocalEnd + 800 - kFirst)));

  Put(HistoryObject(3), absl::StrCat("1\t", engine::postgres::FormatLsn(kLocalEnd + 800), "\tno reason\n2\t",
                                     engine::postgres::FormatLsn(kFirst + kSize + 400), "\tno reason\n"));
  PutWal(2, kFirst, kSize);
  PutWal(3, kFirst + kSize, 5000);
  ExpectRound(Kind::kFollows, kFirst + kSize + 5000);
  EXPECT_TRUE(Local(2, kFirst + kSize) == Padded(Bytes(kFirst + kSize, 400)));
}

TEST_F(WalFeedTest, AMajorUpgradeOfTheSourceEndsTheFollowing) {
  PutWal(1, kFirst, 200'000);
  ExpectRound(Kind::kFollows, kFirst + 200'000);
  PutWal(1, kFirst, 210'000);
  info_ = {.cluster = "pg",
           .id = "20260101t000001z_0001",
           .system_id = "9999",
           .server_version = 180006,
           .segment = kSize,
           .created_ms = info_.created_ms + 1000,
           .former = info_.id,
           .former_system_id = "7312"};
  Put("archive.json", ToJson(info_));
  ExpectRound(Kind::kFollows, kFirst + 210'000);
  EXPECT_FALSE(feed_.fit().whole);
  ExpectRound(Kind::kWaits, kFirst + 210'000);
  EXPECT_THAT(feed_.fit().why, HasSubstr("has run PostgreSQL 18 since"));
}

TEST_F(WalFeedTest, ATimelineThatForksEarlierIsKeptFromTheServer) {
  PutFork(kLocalEnd - 8);
  PutWal(2, kFirst, 200'000);
  ExpectRound(Kind::kForked, kLocalEnd);
  EXPECT_EQ(feed_.fit().shared, kLocalEnd - 8);
  EXPECT_FALSE(ReadFile(wal_.path() + "/00000002.history", 100).ok());
  PutWal(2, kFirst, 210'000);
  ExpectRound(Kind::kForked, kLocalEnd);
  EXPECT_EQ(feed_.fit().end, kFirst + 210'000);
}

TEST_F(WalFeedTest, AnEarlierArchiveLeadsToTheNewestButNotBeyondItsFork) {
  PutWal(1, kFirst, kSize);
  PutWal(1, kFirst + kSize, 9000);
  Begin("20260101t000001z_0001", kFirst + kSize);
  PutFork(kFirst + kSize + 800);
  PutWal(2, kFirst + kSize, 5000);
  ExpectRound(Kind::kFollows, kFirst + kSize + 800);
  ExpectRound(Kind::kFollows, kFirst + kSize + 5000);
}

TEST_F(WalFeedTest, NoGapIsSkipped) {
  PutWal(1, kFirst, kSize);
  PutWal(1, kFirst + 2 * kSize, 500);
  ExpectRound(Kind::kFollows, kFirst + kSize);
  EXPECT_FALSE(feed_.fit().whole);
  ExpectRound(Kind::kGap, kFirst + kSize);
  EXPECT_THAT(feed_.fit().why, HasSubstr(Name(1, kFirst + kSize)));
  Put(SegmentObject(Name(1, kFirst + kSize)), "no zstd");
  EXPECT_TRUE(absl::IsDataLoss(Round()));
  EXPECT_EQ(feed_.fit().kind, Kind::kGap);
  EXPECT_EQ(Local(1, kFirst + kSize), "");
  ASSERT_TRUE(store_.Delete(info_.Folder() + SegmentObject(Name(1, kFirst + kSize)), In(10s)).ok());
  PutWal(1, kFirst + kSize, kSize);
  ExpectRound(Kind::kFollows, kFirst + 2 * kSize + 500);
}

TEST_F(WalFeedTest, AnArchiveThatHasLessOrIsGoneIsWaitedFor) {
  PutWal(1, kFirst, 5000);
  ExpectRound(Kind::kWaits, kLocalEnd);
  PutWal(1, kFirst, 200'000);
  ExpectRound(Kind::kFollows, kFirst + 200'000);
  std::filesystem::remove_all(dir_.path() + "/pg");
  ExpectRound(Kind::kWaits, kFirst + 200'000);
}

TEST_F(WalArchiverTest, TheNewestNoteCountsWhateverTheClocksSay) {
  SiteNotes ours(&store_, "pg", "7312"), theirs(&store_, "pg", "7312");
  EXPECT_FALSE(theirs.Newest(In(10s))->has_value());
  for (const int64_t unix_ms : {5000, 9000, 1000}) {
    ASSERT_EQ(ours.Store({.behind = static_cast<uint64_t>(unix_ms), .unix_ms = unix_ms}, In(10s)),
              absl::OkStatus());
    EXPECT_EQ(theirs.Newest(In(10s))->value_or(SiteNote{}).behind, unix_ms);
  }
  EXPECT_EQ(store_.List({"pg/"}, In(10s))->size(), 1);
  EXPECT_TRUE(ListArchives(&store_, "pg", In(10s))->empty());
}

TEST_F(WalArchiverTest, ASitesNewArchiveBeginsBeforeItsPromotion) {
  FakePrimary old, promoted;
  const uint64_t fork = old.log().size();
  promoted.TakeOver(old, fork, {});
  promoted.Write(2 * kSize);
  WalArchiver archiver(
      {.cluster = "pg", .wal_dir = promoted.wal(), .spool_dir = dir_.path(), .from_fork = true}, &promoted,
      &store_);
  StepUntilGood(&archiver);
  const ArchiveInfo info = Archives().back();
  EXPECT_TRUE(info.from_fork);
  ASSERT_EQ(info.begin, fork - fork % kSize);
  EXPECT_TRUE(Stored(info, 2) == promoted.log().substr(info.begin));
}

}  // namespace
}  // namespace mainstay::backup
