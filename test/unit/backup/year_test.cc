// Retention over a year: at each step every promised second can be restored.
#include "test/unit/backup/retention_case.h"

namespace mainstay::backup {
namespace {

using namespace std::chrono_literals;
using store::In;

// A major upgrade each quarter begins an archive of another cluster; now and then the deleter's clock is days behind.
TEST_F(RetentionTest, AYearOfUpgradesAndClocksSetBack) {
  std::mt19937 rng(9);
  const int64_t keep = 10 * kDay;
  std::vector<int64_t> promised;
  for (int day = 0; day < 365; day += 2) {
    const bool upgrade = day % 92 == 0;
    if (upgrade) {
      last_tail_.clear();
      system_id_ += "1";
      BeginArchive();
      PassTime();
    }
    Backup(upgrade || rng() % 4 != 0);
    promised.push_back(now_ + kHour);
    now_ += 42 * kHour;
    PassTime();
    const int64_t clock = now_ - (rng() % 5 == 0 ? static_cast<int64_t>(rng() % 30) * kDay : 0);
    ASSERT_EQ(Expire(store_.get(), PlanExpiry(HistoryOf(Read(), info_.id), clock - keep), clock),
              absl::OkStatus());
    const Catalog left = Read();
    for (auto t = promised.rbegin(); t != promised.rend() && *t >= now_ - keep; ++t)
      ASSERT_EQ(PlanRestore(store_.get(), left, *t, In(10s)).status(), absl::OkStatus()) << day;
  }
  const Catalog left = Read();
  ASSERT_EQ(left.archives.size(), 4u) << "those of before an upgrade are for a person to delete";
  for (const ArchiveEntry& archive : left.archives) EXPECT_LE(archive.backups.size(), 10u);
}

}  // namespace
}  // namespace mainstay::backup
