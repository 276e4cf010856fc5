// Several clusters that have written below one name: none restores, or deletes, what is another one's.
#include "lib/backup/postgres/restore_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/backup/postgres/retention.h"
#include "test/unit/backup/archives.h"

namespace mainstay::backup {
namespace {

using namespace std::chrono_literals;
using store::In;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class RestorePlanTest : public ArchivesTest {
 protected:
  // An archive with a backup at its begin and WAL until `to`.
  ArchiveInfo Cluster(const std::string& from, const std::string& to, const std::string& system_id,
                      uint64_t begin = 3) {
    const ArchiveInfo info = Archive(from, begin, system_id);
    const int64_t ended = At(from) + 60'000;
    Backup(info, FormatUtcSeconds(ended).substr(11, 8), begin * kTestSegment + 40,
           begin * kTestSegment + 300);
    Tail(info, File(1, begin), 0, 900, to);
    return info;
  }
  Catalog All() { return *ReadCatalog(store_.get(), "pg", In(10s)); }
  static std::vector<std::string> Ids(const Catalog& catalog) {
    std::vector<std::string> out;
    for (const ArchiveEntry& archive : catalog.archives) out.push_back(archive.info.id);
    return out;
  }
  absl::StatusOr<RestorePlan> PlanOf(const std::string& name, const std::string& time) {
    const auto parsed = ParseArchiveName(name);
    if (!parsed.ok()) return parsed.status();
    const auto catalog = ReadCatalogOf(store_.get(), *parsed, In(10s));
    if (!catalog.ok()) return catalog.status();
    return PlanRestore(store_.get(), *catalog, time.empty() ? 0 : At(time), In(10s));
  }
};

// Two namespaces with a release of the same name, and the same backup.url.
TEST_F(RestorePlanTest, TwoClusters) {
  const ArchiveInfo production = Cluster("01:00:00", "12:00:00", "7001");
  const ArchiveInfo staging = Cluster("06:00:00", "12:00:05", "7002");
  EXPECT_EQ(Plan("05:00:00")->archive.id, production.id) << "only one has that time";
  for (const char* time : {"", "11:00:00"}) {
    const absl::Status refused = Plan(time).status();
    EXPECT_TRUE(absl::IsFailedPrecondition(refused)) << refused;
    for (const std::string& part : {production.id, staging.id, std::string("7001"), std::string("7002")})
      EXPECT_THAT(std::string(refused.message()), HasSubstr(part));
    EXPECT_EQ(PlanOf("pg/" + production.id, time)->archive.id, production.id);
    EXPECT_EQ(PlanOf("pg/" + staging.id, time)->archive.id, staging.id);
  }
  EXPECT_TRUE(absl::IsNotFound(PlanOf("pg/20261224t000000z_0000", "").status()));
  EXPECT_TRUE(absl::IsInvalidArgument(PlanOf("pg/x", "").status()));
  const int64_t quiet = At("12:00:00") - kQuietMs;
  EXPECT_THAT(Ids(HistoryOf(All(), staging.id, quiet)), ElementsAre(staging.id));
  EXPECT_THAT(Ids(HistoryOf(All(), production.id, quiet)), ElementsAre(production.id));
}

// Somebody forgot restore.cluster, and so bootstrapped an empty cluster before the right one.
TEST_F(RestorePlanTest, AnEmptyClusterBeside) {
  const ArchiveInfo lost = Cluster("01:00:00", "08:00:00", "7001");
  const ArchiveInfo empty = Cluster("08:30:00", "08:40:00", "7002");
  EXPECT_TRUE(absl::IsFailedPrecondition(Plan("").status()));
  EXPECT_EQ(Plan("07:59:50")->archive.id, lost.id);
  // Bootstrapped with the data of the lost one: the same system identifier, and its archive goes on after that one.
  const ArchiveInfo again = Cluster("09:00:00", "15:00:00", "7001");
  EXPECT_EQ(PlanOf("pg/" + again.id, "")->archive.id, again.id);
  EXPECT_EQ(PlanOf("pg/" + again.id, "07:00:00")->archive.id, lost.id);
  EXPECT_THAT(Ids(HistoryOf(All(), again.id, At("15:00:00") - kQuietMs)), ElementsAre(lost.id, again.id));
  EXPECT_THAT(Ids(LiveClusterArchives(All(), At("15:00:10"))), ElementsAre(lost.id, again.id))
      << "what a drill restores";
}

// Staging is a copy of production, bootstrapped from its archive, and writes to the same place: only the times tell.
TEST_F(RestorePlanTest, ACopyThatIsAlive) {
  const ArchiveInfo before = Cluster("01:00:00", "03:00:00", "7001");
  const ArchiveInfo production = Cluster("03:00:10", "12:00:00", "7001");
  const ArchiveInfo staging = Cluster("06:00:00", "12:00:05", "7001");
  EXPECT_TRUE(absl::IsFailedPrecondition(Plan("").status()));
  EXPECT_EQ(Plan("05:00:00")->archive.id, production.id);
  EXPECT_EQ(Plan("02:00:00")->archive.id, before.id) << "that was one cluster";
  const int64_t quiet = At("12:00:00") - kQuietMs;
  EXPECT_THAT(Ids(HistoryOf(All(), production.id, quiet)), ElementsAre(before.id, production.id));
  EXPECT_THAT(Ids(LiveClusterArchives(All(), At("12:00:10"))),
              ElementsAre(before.id, production.id, staging.id));
}

// The copy was bootstrapped just now, and its first backup is followed by an expiry.
TEST_F(RestorePlanTest, ACopyOfThisMinute) {
  const ArchiveInfo production = Cluster("01:00:00", "12:00:00", "7001");
  const ArchiveInfo staging = Cluster("11:58:00", "12:00:05", "7001");
  EXPECT_THAT(Ids(HistoryOf(All(), staging.id, At("12:00:10") - kQuietMs)), ElementsAre(staging.id));
}

// Staging keeps a day, and has only just begun to.
TEST_F(RestorePlanTest, RetentionSparesOtherClusters) {
  const ArchiveInfo production = Cluster("01:00:00", "12:00:00", "7001");
  const BackupInfo second = Backup(production, "02:00:00", 3 * kTestSegment + 400, 3 * kTestSegment + 500);
  const ArchiveInfo staging = Cluster("06:00:00", "12:00:05", "7002");
  const int64_t now = At("12:00:10");
  const Catalog own = HistoryOf(All(), staging.id, now - kQuietMs);
  ASSERT_EQ(Expire(store_.get(), PlanExpiry(own, now - 3600 * 1000), now), absl::OkStatus());
  EXPECT_EQ(PlanOf("pg/" + production.id, "01:30:00")->archive.id, production.id);
  // Production is lost, and staging goes on for a year.
  const int64_t later = now + 365LL * 24 * 3600 * 1000;
  Put(staging.Folder() + TailObject(File(1, 3), 0, 901, later), "x");
  Backup(staging, "13:00:00", 3 * kTestSegment + 400, 3 * kTestSegment + 500);
  const Catalog year = HistoryOf(All(), staging.id, later - kQuietMs);
  ASSERT_EQ(Expire(store_.get(), PlanExpiry(year, At("12:30:00")), later), absl::OkStatus());
  EXPECT_EQ(PlanOf("pg/" + production.id, "")->backup.id, second.id);
  EXPECT_EQ(PlanOf("pg/" + production.id, "01:30:00")->archive.id, production.id);
}

}  // namespace
}  // namespace mainstay::backup
