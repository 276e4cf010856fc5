// The requests that a year of hourly backups takes, on a storage that answers in 50 ms. The clients of S3 and
// Google page alike, a directory gets the same calls, and none deletes in batches. Only Azure's differs.
#include <random>

#include "lib/backup/postgres/restore_plan.h"
#include "lib/backup/postgres/retention.h"
#include "test/unit/backup/azure_case.h"
#include "test/unit/backup/listing_case.h"
#include "test/unit/backup/survey_case.h"

namespace mainstay::backup {
namespace {

constexpr int kHoursAYear = 365 * 24;

// The parameter: the storage refuses deletions, so it also keeps the pieces of each segment.
class ArchiveCostTest : public SurveyTest, public ::testing::WithParamInterface<bool> {
 protected:
  ArchiveCostTest() {
    storage_->locked = GetParam();
    pieces_ = GetParam() ? 10 : 0;
  }
  void Grow(int hours) {
    for (int i = 0; i < hours; ++i) {
      if (i % 240 == 239) {
        Failover();
        AnHour();
      }
      Backup();
    }
  }
  template <typename Work>
  int Requests(Work work) {
    const int before = storage_->requests;
    work();
    return storage_->requests - before;
  }
  int CostliestLook() {
    int most = 0;
    for (int i = 0; i < 20; ++i)
      most = std::max(most, Requests([&] { EXPECT_EQ(LookOnce(), absl::OkStatus()); }));
    return most;
  }
};
INSTANTIATE_TEST_SUITE_P(Locked, ArchiveCostTest, ::testing::Bool());

TEST_P(ArchiveCostTest, ALookCostsTheSameHoweverOldTheArchiveIs) {
  const int64_t first_ms = now_;
  Grow(kHoursAYear / 4);
  Look();
  const int after_a_quarter = CostliestLook();
  Grow(kHoursAYear * 3 / 4);
  AnotherAgent();
  const int first = Requests([&] { EXPECT_EQ(LookOnce(), absl::OkStatus()); });
  EXPECT_LT(first, 120);
  EXPECT_EQ(survey_->summary().newest.ended_ms, now_ - kHour) << "backups need not wait for the rest";
  EXPECT_LT(Requests([&] { EXPECT_EQ(Look().since_ms, first_ms); }), 2 * kHoursAYear);
  EXPECT_EQ(CostliestLook(), after_a_quarter);
  EXPECT_LE(after_a_quarter, 15);
}

TEST_P(ArchiveCostTest, AnOldLossIsFoundInTurn) {
  Grow(kHoursAYear / 6);
  const BackupInfo middle = Backup();
  const uint64_t segment = next_ - 1;
  const BackupInfo next = Backup();
  Grow(kHoursAYear / 6);
  Look();
  const size_t looks = storage_->objects.size() / 1000 / kPagesALook + 2;
  Lose(middle.Folder(info_) + "base-000001");
  Lose(Segment(segment - 100));
  for (size_t i = 0; i < looks; ++i) ASSERT_EQ(LookOnce(), absl::OkStatus());
  EXPECT_EQ(survey_->summary().findings.size(), 2u);
  EXPECT_EQ(survey_->summary().since_ms, next.ended_ms);
}

// `backup list`, `backup verify`, a drill and a restore all begin so.
TEST_P(ArchiveCostTest, NoDeadlineCoversTheWholeCatalog) {
  Grow(kHoursAYear);
  const auto in_a_minute = [&] { return storage_->Now() + std::chrono::minutes(1); };
  EXPECT_TRUE(absl::IsDeadlineExceeded(ReadCatalog(storage_, "pg", in_a_minute()).status()));
  const int requests = Requests([&] {
    const MonoTime deadline = in_a_minute();
    const auto catalog = ReadCatalog(store_.get(), "pg", deadline);
    ASSERT_EQ(catalog.status(), absl::OkStatus());
    EXPECT_EQ(catalog->archives.at(0).backups.size(), size_t{kHoursAYear});
    EXPECT_EQ(PlanRestore(store_.get(), *catalog, 0, deadline).status(), absl::OkStatus());
  });
  EXPECT_LT(requests, kHoursAYear + 500);
}

TEST_P(ArchiveCostTest, ExpiryOfADay) {
  Grow(kHoursAYear);
  const Retention retention{"pg", info_.id, "", (kHoursAYear - 24) * kHour};
  const int requests =
      Requests([&] { EXPECT_EQ(ApplyRetention(store_.get(), retention, now_).ok(), !GetParam()); });
  EXPECT_LT(requests, kHoursAYear + 1500);
}

// Each backup's folder takes a request. The pieces of finished segments take none, even if they cannot be deleted.
TEST_P(ArchiveCostTest, Azure) {
  for (int i = 0; i < kHoursAYear; ++i) Backup();
  CountingAzure azure(storage_);
  const store::ListQuery recent{info_.Folder() + "wal/", Segment(next_ - 2), 1};
  const auto list_recent = [&] { EXPECT_EQ(azure.List(recent, MonoTime::Never())->size(), 1u); };
  EXPECT_GT(Requests(list_recent), 10);
  for (int i = 0; i < 3; ++i) {  // each takes the place of the last one's bookmark
    EXPECT_TRUE(azure.List({recent.prefix, Segment(4), 1}, MonoTime::Never()).ok());
    EXPECT_TRUE(azure.List({recent.prefix, "", 1000}, MonoTime::Never()).ok());
    EXPECT_LE(Requests(list_recent), 3) << "the WAL before it is paged through only once";
  }
  survey_ = std::make_unique<ArchiveSurvey>(&azure, "pg");
  ASSERT_EQ(LookOnce(), absl::OkStatus());
  EXPECT_LT(CostliestLook(), 1500);
  EXPECT_EQ(survey_->summary().newest.ended_ms, now_ - kHour);
  EXPECT_TRUE(survey_->summary().findings.empty());
  const auto read = [&] { EXPECT_TRUE(ReadCatalog(&azure, "pg", MonoTime::Never()).ok()); };
  EXPECT_LT(Requests(read), 2 * kHoursAYear + 1000);
  const Retention retention{"pg", info_.id, "", (kHoursAYear - 24) * kHour};
  const auto expire = [&] { EXPECT_EQ(ApplyRetention(&azure, retention, now_).ok(), !GetParam()); };
  EXPECT_LT(Requests(expire), 3 * kHoursAYear + 5000);
}

TEST(Listing, AYearOfHourlyOnesFitsIntoAMessage) {
  Listing year = AListing(24 * 365);
  std::mt19937_64 random(1);
  for (BackupInfo& backup : year.catalog.archives[0].backups) {  // real numbers do not compress
    backup.start = random() >> 24;
    backup.end = backup.start + (random() >> 40);
    backup.streams[0].bytes = random() >> 30;
    backup.streams[0].stored_bytes = random() >> 40;
  }
  const auto packed = PackListing(year);
  ASSERT_TRUE(packed.ok()) << packed.status();
  EXPECT_LE(packed->size(), kMaxPackedListing);
  const auto after = UnpackListing(*packed);
  ASSERT_TRUE(after.ok()) << after.status();
  EXPECT_EQ(after->catalog.archives[0].backups.size() + after->omitted, 24u * 365);
  EXPECT_EQ(DumpJson(ListingJson(*after)["archives"][0]["ranges"]),
            DumpJson(ListingJson(year)["archives"][0]["ranges"]));
}

TEST(PatientStore, AListingGoesOnWhileNamesCome) {
  auto* const storage = new CountingStore;
  const auto store =
      WithTimeForEachRequest(std::unique_ptr<store::ObjectStore>(storage), std::chrono::seconds(1), storage);
  for (int i = 0; i < 100'000; ++i) storage->objects[absl::StrCat("pg/", i)] = "";
  size_t count = 0;
  const auto each = [&count](const store::ObjectInfo&) { ++count; };
  EXPECT_EQ(store->ListAll("pg/", "", each, kNoDeadlineOfItsOwn), absl::OkStatus());
  EXPECT_EQ(count, storage->objects.size());
  auto* const slow = new CountingStore;
  const auto hasty =
      WithTimeForEachRequest(std::unique_ptr<store::ObjectStore>(slow), std::chrono::milliseconds(10), slow);
  EXPECT_TRUE(absl::IsDeadlineExceeded(hasty->ListAll("pg/", "", each, kNoDeadlineOfItsOwn)));
}

}  // namespace
}  // namespace mainstay::backup
