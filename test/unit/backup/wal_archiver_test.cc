// The archiver beside a server that only writes WAL, and a storage that fails now and then: whatever happens,
// the archive has the log without a gap, or another archive begins.
#include "lib/backup/postgres/wal_archiver.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/backup/postgres/catalog.h"
#include "lib/backup/postgres/restore.h"
#include "lib/backup/postgres/verify.h"
#include "lib/backup/zstd.h"
#include "test/unit/backup/archiver_fixture.h"

namespace mainstay::backup {
namespace {

TEST_F(WalArchiverTest, FollowsTheLog) {
  FakePrimary primary;
  const auto archiver = Agent(&primary);
  size_t most = 0;
  for (int i = 0; i < 120; ++i) {
    primary.Write(25'000);
    ASSERT_EQ(archiver->Step(), absl::OkStatus());
    EXPECT_EQ(primary.slots.at(0).restart, primary.log().size());
    if (i % 40 != 39) continue;
    primary.RemoveOldWal();
    WalChain chain;
    const ArchiveInfo info = Archives().at(0);
    EXPECT_EQ(Stored(info, 1, &chain), primary.log().substr(info.begin));
    EXPECT_EQ(chain.complete_ms, primary.now_ms);
    most = std::max(most, chain.segments.size());
  }
  EXPECT_LE(most, 3u + 8u) << "pieces of a tail";
  EXPECT_LE(store_.List({.prefix = "pg/"}, In(10s))->size(), 3u + 8u + 2u) << "old pieces are left";
  EXPECT_EQ(archiver->status().begun, 1u);
  EXPECT_EQ(archiver->status().stored, primary.log().size());
  EXPECT_EQ(Archives().size(), 1u);
}

TEST_F(WalArchiverTest, StoresAgainWhatTheStorageLosesOfTheUnfinishedSegment) {
  FakePrimary old, primary;
  ASSERT_EQ(Agent(&old)->Step(), absl::OkStatus());
  primary.TakeOver(old, old.log().size(), old.slots);
  const auto archiver = Agent(&primary);
  for (int i = 0; i < 7; ++i) {
    primary.Write(1000);
    ASSERT_EQ(archiver->Step(), absl::OkStatus());
  }
  const ArchiveInfo info = Archives().at(0);
  store_.puts = 0;
  archiver->CheckSoon();
  ASSERT_EQ(archiver->Step(), absl::OkStatus());
  EXPECT_EQ(store_.puts, 0);
  const auto objects = *store_.List({info.Folder() + "wal/00000002"}, In(10s));
  ASSERT_EQ(objects.size(), 4u) << "the history and three pieces";
  for (const size_t i : {0, 2}) ASSERT_EQ(store_.Delete(objects[i].name, In(10s)), absl::OkStatus());
  archiver->CheckSoon();
  ASSERT_EQ(archiver->Step(), absl::OkStatus());
  EXPECT_EQ(Stored(info), primary.log().substr(info.begin));
}

// Half an hour of an idle cluster with a lag of 10 s, whose probe writes a little.
TEST_F(WalArchiverTest, AnUploadCostsOneRequest) {
  constexpr int kUploads = 180;
  FakePrimary primary;
  const auto archiver = Agent(&primary);
  ASSERT_EQ(archiver->Step(), absl::OkStatus());
  store_.puts = store_.reads = store_.lists = 0;
  for (int i = 0; i < kUploads; ++i) {
    primary.Write(1040);
    ASSERT_EQ(archiver->Step(), absl::OkStatus());
  }
  EXPECT_LE(store_.puts, kUploads + 2);
  EXPECT_LE(store_.reads + store_.lists, 2);
}

TEST_F(WalArchiverTest, AStandbyStoresNothing) {
  FakePrimary primary;
  primary.writable = false;
  EXPECT_EQ(Agent(&primary)->Step(), absl::OkStatus());
  EXPECT_TRUE(primary.slots.empty());
  EXPECT_TRUE(store_.List({.prefix = ""}, In(10s))->empty());
}

// The slot is created after archive.json was stored, and by then the log may have left that segment.
TEST_F(WalArchiverTest, ACheckpointDuringTheStartIsRetriedOnce) {
  FakePrimary primary;
  const auto archiver = Agent(&primary);
  int races = 3;
  store_.before_put = [&] {
    if (races-- > 0) primary.Write(kTestSegment);
  };
  EXPECT_TRUE(absl::IsAborted(archiver->Step())) << "two in a row are reported";
  EXPECT_EQ(archiver->Step(), absl::OkStatus());
  EXPECT_EQ(Archives().size(), 1u);
  EXPECT_EQ(primary.slots.size(), 1u);
}

// Whoever reads the newest WAL meets pieces that were replaced since it looked, or their whole segment.
TEST_F(WalArchiverTest, ReadingWhileItIsWritten) {
  FakePrimary primary;
  const auto archiver = Agent(&primary);
  primary.Write(300'000);
  ASSERT_EQ(archiver->Step(), absl::OkStatus());
  RestorePlan plan;
  plan.archive = Archives().at(0);
  for (const size_t more : {100'000, 1'500'000}) {
    plan.wal = *ReadWal(&store_, plan.archive, plan.archive.begin, 1, In(10s));
    primary.Write(more);
    ASSERT_EQ(archiver->Step(), absl::OkStatus());
    EXPECT_EQ(VerifyBackup(plan, &store_, [](const RestoreProgress&) {}), absl::OkStatus()) << more;
  }
}

// A frozen primary comes back and goes on with what nobody acknowledged: it hurts nobody.
TEST_F(WalArchiverTest, TwoPrimariesAtOnce) {
  FakePrimary old, next;
  const auto first = Agent(&old);
  old.Write(1'700'000);
  ASSERT_EQ(first->Step(), absl::OkStatus());
  next.TakeOver(old, old.log().size(), old.slots);
  const auto second = Agent(&next);
  for (int i = 0; i < 5; ++i) {
    old.Write(900'000);
    next.Write(800'000);
    EXPECT_EQ(first->Step(), absl::OkStatus());
    EXPECT_EQ(second->Step(), absl::OkStatus());
  }
  const ArchiveInfo info = Archives().at(0);
  EXPECT_EQ(Stored(info), next.log().substr(info.begin));
  EXPECT_EQ(Archives().size(), 1u);
}

TEST_F(WalArchiverTest, WhatTheServerGaveUpBeginsAnotherArchive) {
  FakePrimary primary;
  const auto archiver = Agent(&primary);
  primary.Write(1'500'000);
  ASSERT_EQ(archiver->Step(), absl::OkStatus());
  primary.Write(5'000'000);
  primary.slots[0].lost = true;
  primary.RemoveOldWal();
  ASSERT_EQ(archiver->Step(), absl::OkStatus());
  primary.Write(1'500'000);
  ASSERT_EQ(archiver->Step(), absl::OkStatus());
  const auto archives = Archives();
  ASSERT_EQ(archives.size(), 2u);
  EXPECT_EQ(archives[1].former, archives[0].id);
  EXPECT_THAT(archives[1].reason, ::testing::HasSubstr("slot_wal_cap"));
  EXPECT_EQ(Stored(archives[1]), primary.log().substr(archives[1].begin));
  EXPECT_EQ(primary.slots.size(), 1u);
}

// Two members were opened from the same timeline, and both took the next number: neither blocks the archive.
TEST_F(WalArchiverTest, TwoMembersTookTheSameTimeline) {
  FakePrimary old, one, other;
  const auto first = Agent(&old);
  old.Write(1'500'000);
  ASSERT_EQ(first->Step(), absl::OkStatus());
  one.TakeOver(old, old.log().size(), old.slots);
  one.Write(300'000);
  ASSERT_EQ(Agent(&one)->Step(), absl::OkStatus());
  other.TakeOver(old, old.log().size() - 999, old.slots);
  other.Write(2'000'000);
  const auto second = Agent(&other);
  EXPECT_TRUE(absl::IsDataLoss(second->Step()));
  EXPECT_THAT(second->status().problem, ::testing::HasSubstr("00000002.history"));
  EXPECT_GT(second->status().failing_ms, 0);
  ASSERT_EQ(second->Step(), absl::OkStatus());
  EXPECT_EQ(second->status().failing_ms, 0);
  const auto archives = Archives();
  ASSERT_EQ(archives.size(), 2u);
  EXPECT_EQ(archives[1].former, archives[0].id);
  EXPECT_EQ(Stored(archives[1], 1), other.log().substr(archives[1].begin));
}

// A rule of the storage, or a person, deletes objects: nobody learns it a month later.
TEST_F(WalArchiverTest, ADeletedArchiveIsNoticed) {
  FakePrimary primary;
  WalArchiver archiver(
      {.cluster = "pg", .wal_dir = primary.wal(), .spool_dir = dir_.path(), .info_every = 0s}, &primary,
      &store_);
  ASSERT_EQ(archiver.Step(), absl::OkStatus());
  const std::string id = Archives().at(0).id;
  ASSERT_EQ(store_.Delete("pg/" + id + "/archive.json", In(10s)), absl::OkStatus());
  primary.Write(1000);
  EXPECT_TRUE(absl::IsDataLoss(archiver.Step()));
  EXPECT_THAT(archiver.status().problem, ::testing::HasSubstr("is no longer in"));
  EXPECT_EQ(archiver.Step(), absl::OkStatus());
  EXPECT_NE(Archives().at(0).id, id);
}

// One cluster's archive begins after another one's in the same place: it is no gap of it.
TEST_F(WalArchiverTest, AnotherClustersArchiveIsNoFormerOne) {
  FakePrimary primary;
  ASSERT_EQ(Agent(&primary)->Step(), absl::OkStatus());
  const ArchiveInfo own = Archives().at(0);
  ArchiveInfo other = own;
  other.id = NewId(own.created_ms + 1000);
  other.system_id = "7999";
  ASSERT_TRUE(
      store_.PutNew(other.Folder() + "archive.json", store::Content::OfText(ToJson(other)), In(10s)).ok());
  primary.slots.clear();
  ASSERT_EQ(Agent(&primary)->Step(), absl::OkStatus());
  const auto archives = Archives();
  ASSERT_EQ(archives.size(), 3u);
  for (const ArchiveInfo& info : archives)
    EXPECT_EQ(info.former, info.id == own.id || info.id == other.id ? "" : own.id);
}

// A proxy answers for it: the slot keeps the WAL until the storage is back.
TEST_F(WalArchiverTest, WhatAProxySaysWhileTheStorageIsAway) {
  FakePrimary primary;
  ASSERT_EQ(Agent(&primary)->Step(), absl::OkStatus());
  for (const Flaky::Proxy proxy : {Flaky::Proxy::kNothing, Flaky::Proxy::kPage}) {
    primary.Write(1'200'000);
    store_.proxy = proxy;
    for (int i = 0; i < 2; ++i) EXPECT_TRUE(absl::IsUnavailable(Agent(&primary)->Step()));
    store_.proxy = Flaky::Proxy::kNone;
    ASSERT_EQ(Agent(&primary)->Step(), absl::OkStatus());
  }
  ASSERT_EQ(Archives().size(), 1u);
  EXPECT_EQ(Stored(Archives()[0]), primary.log().substr(Archives()[0].begin));
}

// A full disk cut it: the archive ends, and another one begins.
TEST_F(WalArchiverTest, ADamagedArchiveJson) {
  FakePrimary primary;
  ASSERT_EQ(Agent(&primary)->Step(), absl::OkStatus());
  const std::string object = Archives().at(0).Folder() + "archive.json";
  ASSERT_TRUE(store_.Delete(object, In(10s)).ok());
  ASSERT_TRUE(store_.PutNew(object, store::Content::OfText("{"), In(10s)).ok());
  const auto archiver = Agent(&primary);
  const absl::Status damaged = archiver->Step();
  EXPECT_TRUE(absl::IsDataLoss(damaged)) << damaged;
  EXPECT_THAT(std::string(damaged.message()), ::testing::HasSubstr(object));
  EXPECT_EQ(archiver->Step(), absl::OkStatus());
  EXPECT_EQ(ListArchives(&store_, "pg", In(10s))->size(), 2u);
}

// The storage was away for a whole term, and who leads now was cloned later, without that term's history: the
// server must find every number.
TEST_F(WalArchiverTest, ATimelineThatNeverReachedTheStorage) {
  FakePrimary old, next, third;
  ASSERT_EQ(Agent(&old)->Step(), absl::OkStatus());
  next.TakeOver(old, old.log().size(), old.slots);
  next.Write(1'200'000);
  third.TakeOver(next, next.log().size(), old.slots);
  std::filesystem::remove(third.wal() + "/00000002.history");
  third.Write(1'200'000);
  for (int i = 0; i < 2; ++i) {  // also what another agent finds
    ASSERT_EQ(Agent(&third)->Step(), absl::OkStatus());
    const ArchiveInfo info = Archives().at(0);
    WalChain chain;
    EXPECT_EQ(Stored(info, 1, &chain), third.log().substr(info.begin));
    EXPECT_THAT(chain.histories, ::testing::ElementsAre("wal/00000002.history", "wal/00000003.history"));
  }
  EXPECT_EQ(Archives().size(), 1u);
}

// Somebody dropped the slot, or switched archiving off for a day: the next archive tells that there is a gap.
TEST_F(WalArchiverTest, ALostSlotIsAGap) {
  FakePrimary primary;
  ASSERT_EQ(Agent(&primary)->Step(), absl::OkStatus());
  primary.slots.clear();
  primary.Write(1'200'000);
  ASSERT_EQ(Agent(&primary)->Step(), absl::OkStatus());
  const auto archives = Archives();
  ASSERT_EQ(archives.size(), 2u);
  EXPECT_EQ(archives[0].former, "");
  EXPECT_EQ(archives[1].former, archives[0].id);
}

// Somebody else's object has the name: it is left alone, and archiving goes on elsewhere.
TEST_F(WalArchiverTest, AnObjectInTheWay) {
  FakePrimary primary;
  const auto archiver = Agent(&primary);
  ASSERT_EQ(archiver->Step(), absl::OkStatus());
  const ArchiveInfo info = Archives().at(0);
  const std::string name =
      info.Folder() + SegmentObject(engine::postgres::WalFileName(1, info.begin, kTestSegment));
  ASSERT_EQ(store_.PutNew(name, store::Content::OfText("other"), In(10s)), absl::OkStatus());
  primary.Write(2'000'000);
  EXPECT_TRUE(absl::IsDataLoss(archiver->Step()));
  EXPECT_EQ(archiver->Step(), absl::OkStatus());
  ASSERT_EQ(Archives().size(), 2u);
  EXPECT_THAT(Archives()[1].reason, ::testing::HasSubstr("other content"));
  EXPECT_EQ(store::GetText(&store_, name, 100, In(10s)).value(), "other");
}

// The same segment, compressed by another version: no conflict.
TEST_F(WalArchiverTest, OtherBytesOfTheSameSegment) {
  FakePrimary primary;
  const auto archiver = Agent(&primary);
  ASSERT_EQ(archiver->Step(), absl::OkStatus());
  const ArchiveInfo info = Archives().at(0);
  primary.Write(2'000'000);
  std::string bytes;
  Compressor other(
      [&](absl::string_view piece) {
        bytes.append(piece.data(), piece.size());
        return absl::OkStatus();
      },
      9);
  ASSERT_TRUE(other.Write(primary.log().substr(info.begin, kTestSegment)).ok());
  ASSERT_TRUE(other.Finish().ok());
  const std::string name =
      info.Folder() + SegmentObject(engine::postgres::WalFileName(1, info.begin, kTestSegment));
  ASSERT_EQ(store_.PutNew(name, store::Content::OfText(bytes), In(10s)), absl::OkStatus());
  EXPECT_EQ(archiver->Step(), absl::OkStatus());
  EXPECT_EQ(Archives().size(), 1u);
}

// What the server may throw away is on the storage, whatever that answers or does not.
TEST_F(WalArchiverTest, NeverConfirmsWhatIsNotStored) {
  FakePrimary primary;
  std::mt19937 rng(3);
  auto archiver = Agent(&primary);
  StepUntilGood(archiver.get());
  const ArchiveInfo info = Archives().at(0);
  for (int i = 0; i < 60; ++i) {
    store_.percent = 50;
    primary.Write(rng() % 900'000);
    archiver->Step().IgnoreError();
    if (rng() % 8 == 0) archiver = Agent(&primary);
    store_.percent = 0;
    const auto stored = ReadWal(&store_, info, info.begin, 1, In(10s));
    ASSERT_TRUE(stored.ok());
    ASSERT_GE(stored->end, primary.slots.at(0).restart) << i;
  }
}

TEST_F(WalArchiverTest, ABacklogShowsBeforeItIsStored) {
  FakePrimary primary;
  ASSERT_EQ(Agent(&primary)->Step(), absl::OkStatus());
  primary.Write(18 * kTestSegment);
  const auto restarted = Agent(&primary);
  ArchiveStatus meanwhile;
  store_.before_put = [&] { meanwhile = restarted->status(); };
  ASSERT_EQ(restarted->Step(), absl::OkStatus());
  EXPECT_TRUE(meanwhile.active);
  EXPECT_NE(meanwhile.started_ms, 0);
  EXPECT_LT(meanwhile.stored, meanwhile.flushed);
}

TEST_F(WalArchiverTest, ABacklogShowsWhileTheStorageIsDown) {
  FakePrimary primary;
  primary.Write(1000);
  ASSERT_EQ(Agent(&primary)->Step(), absl::OkStatus());
  store_.percent = 100;
  const auto restarted = Agent(&primary);
  for (const uint64_t behind : {5000, 10'000}) {
    primary.Write(5000);
    EXPECT_FALSE(restarted->Step().ok());
    EXPECT_EQ(restarted->status().flushed - restarted->status().stored, behind);
  }
}

// Agents that end at any moment, failovers, a storage that fails in a third of all calls.
TEST_F(WalArchiverTest, AnythingAtAnyTime) {
  for (unsigned seed = 0; seed < 5; ++seed) {
    std::mt19937 rng(seed);
    const TempDir dir;
    auto primary = std::make_unique<FakePrimary>();
    auto archiver = Agent(primary.get());
    const size_t before = Archives().size();
    StepUntilGood(archiver.get());
    std::vector<Slot> copy = primary->slots;
    for (int i = 0; i < 40; ++i) {
      store_.percent = static_cast<int>(rng() % 35);
      primary->Write(rng() % 700'000);
      archiver->Step().IgnoreError();
      if (rng() % 4 == 0) copy = primary->slots;
      if (rng() % 3 == 0) primary->RemoveOldWal();
      if (rng() % 6 == 0) archiver = Agent(primary.get());
      if (rng() % 10 != 0) continue;
      auto next = std::make_unique<FakePrimary>();
      // A standby keeps all from its copy of the slot on; the files here are those of the old one.
      const uint64_t end = primary->log().size() - rng() % 3;
      for (Slot& slot : copy)
        slot.restart = std::min(end, std::max(slot.restart, primary->slots.at(0).restart));
      next->TakeOver(*primary, end, copy);
      archiver = Agent(next.get());
      primary = std::move(next);
    }
    store_.percent = 0;
    StepUntilGood(archiver.get());
    const auto archives = Archives();
    ASSERT_EQ(archives.size(), before + 1) << "seed " << seed;
    EXPECT_EQ(Stored(archives.back()), primary->log().substr(archives.back().begin)) << "seed " << seed;
  }
}

}  // namespace
}  // namespace mainstay::backup
