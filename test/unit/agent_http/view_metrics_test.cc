// The metrics of backups, by the names that the chart's alerts use.
#include "agent/http/view_metrics.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "lib/base/wall_clock.h"

namespace mainstay::agent {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class BackupMetricsTest : public ::testing::Test {
 protected:
  static constexpr int64_t kHourMs = 3'600'000;

  BackupMetricsTest() {
    archive_.stored = 100;
    archive_.flushed = 350;
    archive_.complete_ms = archive_.uploaded_ms = now_ms_;
    archive_.since_ms = archive_.created_ms = now_ms_ - 100 * kHourMs;
    archive_.backup_ms = dumps_.newest_ms = archive_.drill.proven_ms = now_ms_ - kHourMs;
    archive_.backup_interval = dumps_.interval = std::chrono::hours(1);
    archive_.drill.again_ms = kHourMs;
    archive_.drill.took_ms = 90'000;
  }
  std::map<std::string, double> Samples() const {
    rpc::StatusView view;
    view.archive = std::make_shared<rpc::ArchiveView>(archive_);
    view.dumps = std::make_shared<rpc::DumpView>(dumps_);
    metrics::Writer writer;
    WriteViewMetrics(view, MonoTime(), writer);
    const std::string page = writer.Finish();
    std::map<std::string, double> out;
    for (const absl::string_view line : absl::StrSplit(page, '\n', absl::SkipEmpty())) {
      const size_t blank = line.rfind(' ');
      if (line[0] != '#')
        out[std::string(line.substr(0, blank))] = std::stod(std::string(line.substr(blank)));
    }
    return out;
  }
  std::vector<std::string> Raised() const {
    std::vector<std::string> out;
    for (const auto& [name, value] : Samples()) {
      for (const char* flag : {"_failing", "_overdue", "_gap", "_overwrites"})
        if (absl::EndsWith(name, flag) && value != 0) out.push_back(name);
    }
    return out;
  }

  const int64_t now_ms_ = UnixMillis() / 1000 * 1000;
  rpc::ArchiveView archive_;
  rpc::DumpView dumps_;
};

TEST_F(BackupMetricsTest, Healthy) {
  EXPECT_THAT(Raised(), IsEmpty());
  const std::map<std::string, double> samples = Samples();
  const double now = static_cast<double>(now_ms_) / 1000;
  EXPECT_EQ(samples.at("mainstay_archive_lag_bytes"), 250);
  EXPECT_EQ(samples.at("mainstay_archive_oldest_restorable_timestamp_seconds"), now - 360'000);
  EXPECT_EQ(samples.at("mainstay_archive_newest_restorable_timestamp_seconds"), now);
  EXPECT_EQ(samples.at("mainstay_backup_last_success_timestamp_seconds"), now - 3600);
  EXPECT_EQ(samples.at("mainstay_restore_proven_timestamp_seconds"), now - 3600);
  EXPECT_EQ(samples.at("mainstay_restore_proven_seconds"), 90);
}

TEST_F(BackupMetricsTest, AnIdleArchiveDoesNotLag) {
  archive_.uploaded_ms -= 290'000;
  EXPECT_LT(Samples().at("mainstay_archive_lag_seconds"), 290);
  EXPECT_EQ(Samples().at("mainstay_archive_newest_restorable_timestamp_seconds"),
            static_cast<double>(archive_.uploaded_ms) / 1000);
  archive_.complete_ms = archive_.uploaded_ms;
  EXPECT_GE(Samples().at("mainstay_archive_lag_seconds"), 290);
}

TEST_F(BackupMetricsTest, TheGapOfARestoreIsToldApart) {
  archive_.gap = "why";
  EXPECT_EQ(Samples().at("mainstay_archive_gap_by_restore"), 0);
  archive_.gap_by_restore = true;
  EXPECT_EQ(Samples().at("mainstay_archive_gap_by_restore"), 1);
}

TEST_F(BackupMetricsTest, EachProblemRaisesItsOwnMetric) {
  const auto expect = [&]<typename T>(const char* metric, T& field, const std::type_identity_t<T>& bad) {
    const T good = std::exchange(field, bad);
    EXPECT_THAT(Raised(), ElementsAre(metric));
    field = good;
  };
  const int64_t long_ago_ms = now_ms_ - 3 * kHourMs;
  expect("mainstay_archive_failing", archive_.problem, "403");
  expect("mainstay_archive_gap", archive_.gap, "slot_wal_cap");
  expect("mainstay_archive_storage_overwrites", archive_.overwrites, true);
  expect("mainstay_backup_failing", archive_.backup_problem, "403");
  expect("mainstay_backup_failing", archive_.not_expired, "403");
  expect("mainstay_backup_failing", archive_.look_problem, "403");
  expect("mainstay_backup_failing", archive_.findings, {"a part is missing"});
  expect("mainstay_backup_overdue", archive_.backup_ms, long_ago_ms);
  expect("mainstay_restore_drill_failing", archive_.drill.failed_ms, now_ms_);
  expect("mainstay_restore_drill_overdue", archive_.drill.proven_ms, long_ago_ms);
  expect("mainstay_dump_failing", dumps_.problem, "403");
  expect("mainstay_dump_overdue", dumps_.newest_ms, long_ago_ms);
}

}  // namespace
}  // namespace mainstay::agent
