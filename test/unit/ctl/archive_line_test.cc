// The range that `mainstay status` names: a restore must accept both of its ends.
#include "agent/ctl/archive_line.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"

namespace mainstay::ctl {
namespace {

// After a base backup that ended at 00:01:40.5.
std::string LineAt(int64_t now, int64_t restorable_to) {
  v1::Status status;
  status.mutable_time()->set_seconds(now);
  status.mutable_archive()->mutable_restorable_from()->set_seconds(100);
  status.mutable_archive()->mutable_restorable_from()->set_nanos(500'000'000);
  status.mutable_archive()->mutable_restorable_to()->set_seconds(restorable_to);
  Cluster cluster;
  cluster.best = cluster.members["a"].own = &status;
  return absl::StrJoin(
      absl::StrSplit(ArchiveLines(cluster, false), absl::ByAnyChar(" \n"), absl::SkipEmpty()), " ");
}

TEST(ArchiveLine, BeginsWithTheFirstWholeSecond) {
  EXPECT_THAT(LineAt(110, 106),
              ::testing::HasSubstr("every second since 1970-01-01T00:01:41Z can be restored, up to 4s ago"));
}

TEST(ArchiveLine, NamesNoSecondBeforeLaterWalIsStored) {
  EXPECT_THAT(LineAt(102, 99),
              ::testing::HasSubstr("the newest state can be restored, and after the next upload"));
}

}  // namespace
}  // namespace mainstay::ctl
