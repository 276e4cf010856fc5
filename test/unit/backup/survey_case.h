// An archive in memory that grows by a clock of the test, on a storage that counts requests and takes its time.
#ifndef MAINSTAY_TEST_UNIT_BACKUP_SURVEY_CASE_H_
#define MAINSTAY_TEST_UNIT_BACKUP_SURVEY_CASE_H_

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/backup/patient_store.h"
#include "lib/backup/postgres/summary.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/postgres/wal/lsn.h"
#include "lib/engine/postgres/wal/wal_records.h"

namespace mainstay::backup {

// Each request takes 50 ms of its own clock, and a listing one request for each 1000 names, as in S3.
class CountingStore : public store::ObjectStore, public Clock {
 public:
  absl::Status PutNew(const std::string& name, const store::Content&, MonoTime deadline) override {
    MAINSTAY_RETURN_IF_ERROR(Request(name, deadline));
    if (!std::exchange(room_, false)) return absl::ResourceExhaustedError("the storage is full");
    objects[name] = "x";
    return absl::OkStatus();
  }
  absl::Status Get(const std::string& name, const store::Range&, const store::Sink& sink,
                   MonoTime deadline) override {
    MAINSTAY_RETURN_IF_ERROR(Request(name, deadline));
    const auto it = objects.find(name);
    return it == objects.end() ? absl::NotFoundError(name + " is not there") : sink(it->second);
  }
  absl::StatusOr<std::vector<store::ObjectInfo>> List(const store::ListQuery& query,
                                                      MonoTime deadline) override {
    MAINSTAY_RETURN_IF_ERROR(Request(query.prefix, deadline));
    std::vector<store::ObjectInfo> out;
    for (auto it = objects.lower_bound(std::max(query.prefix, query.after + '\0'));
         it != objects.end() && absl::StartsWith(it->first, query.prefix) && out.size() < query.limit; ++it) {
      if (!out.empty() && out.size() % 1000 == 0) MAINSTAY_RETURN_IF_ERROR(Request(query.prefix, deadline));
      out.push_back({it->first, it->second.size(), written_ms});
    }
    return out;
  }
  absl::Status Delete(const std::string& name, MonoTime deadline) override {
    MAINSTAY_RETURN_IF_ERROR(Request(name, deadline));
    if (locked && objects.count(name) > 0) return absl::PermissionDeniedError("object lock");
    if (objects.erase(name) > 0) room_ = true;
    return absl::OkStatus();
  }
  absl::StatusOr<bool> RefusesOverwrites(MonoTime) override { return true; }
  void Interrupt() override {}
  std::string Describe() const override { return "a test"; }
  MonoTime Now() const override { return now_; }

  std::map<std::string, std::string> objects;
  int requests = 0;
  int64_t written_ms = 0;  // of every object
  bool locked = false;     // it refuses deletions
  std::string denied;      // and requests for names that contain this

 private:
  absl::Status Request(const std::string& name, MonoTime deadline) {
    ++requests;
    now_ += std::chrono::milliseconds(50);
    if (!denied.empty() && absl::StrContains(name, denied)) return absl::PermissionDeniedError("403");
    return now_ > deadline ? absl::DeadlineExceededError("too late") : absl::OkStatus();
  }
  MonoTime now_ = BootClock().Now();
  bool room_ = false;  // it is full until something is deleted
};

class SurveyTest : public ::testing::Test {
 protected:
  static constexpr int64_t kHour = 3600 * 1000;
  static constexpr uint64_t kSegment = 16 << 20;

  SurveyTest() { BeginArchive(); }

  void BeginArchive() {
    info_ = {"pg", NewId(now_), "7312", 180000, kSegment, next_ * kSegment, now_, info_.id, "because"};
    storage_->objects[info_.Folder() + "archive.json"] = ToJson(info_);
  }
  std::string File(uint64_t n) const {
    return engine::postgres::WalFileName(TimelineOfSegment(lineage_, n * kSegment, kSegment), n * kSegment,
                                         kSegment);
  }
  std::string Segment(uint64_t n) const { return info_.Folder() + SegmentObject(File(n)); }
  // `pieces`: so many of each segment stay, as on a storage that refuses deletions.
  void AnHour(int segments = 3, int pieces = 0) {
    now_ += kHour;
    for (int i = 0; i < segments; ++i, ++next_) {
      for (int j = 0; j < pieces; ++j)
        storage_->objects[info_.Folder() + TailObject(File(next_), j, j + 1, now_)] = "x";
      storage_->objects[Segment(next_)] = "x";
    }
    storage_->objects.erase(tail_);
    tail_ = info_.Folder() + TailObject(File(next_), 0, 1000, now_);
    storage_->objects[tail_] = "x";
  }
  // The new timeline begins so many bytes into the unfinished segment.
  void Failover(uint64_t offset = 900) {
    history_ += absl::StrCat(lineage_.current, "\t", engine::postgres::FormatLsn(next_ * kSegment + offset),
                             "\tno reason\n");
    lineage_ = *engine::postgres::ParseHistory(lineage_.current + 1, history_);
    storage_->objects[info_.Folder() + HistoryObject(lineage_.current)] = history_;
    tail_.clear();
  }
  // An hour follows it.
  BackupInfo Backup(const BackupInfo* builds_on = nullptr) {
    BackupInfo b;
    b.id = NewId(now_);
    b.archive = info_.id;
    b.started_ms = b.ended_ms = now_;
    b.start = next_ * kSegment + 100;
    b.end = b.start + 100;
    b.timeline = b.end_timeline = lineage_.current;
    b.server_version = 180000;
    b.keys = keys_;
    b.streams = {{"base", "", 2, 20, 2, 0, !keys_.empty()}, {kManifest, "", 1, 10, 1, 0, !keys_.empty()}};
    b.streams.insert(b.streams.end(), tablespaces_.begin(), tablespaces_.end());
    if (builds_on != nullptr) b.builds_on = builds_on->id;
    b.block_bytes = 8192;
    for (const BackupStream& stream : b.streams) {
      for (uint32_t part = 1; part <= stream.parts; ++part)
        storage_->objects[b.Folder(info_) + PartName(stream, part)] = "x";
    }
    storage_->objects[b.Folder(info_) + "done.json"] = ToJson(b);
    if (!fails_over_) AnHour(segments_an_hour_, pieces_);
    return b;
  }
  void Lose(const std::string& prefix) {
    ASSERT_GT(std::erase_if(storage_->objects,
                            [&](const auto& object) { return absl::StartsWith(object.first, prefix); }),
              0u);
  }

  absl::Status LookOnce() {
    const ArchiveStatus status{.active = true,
                               .archive = info_.id,
                               .stored = next_ * kSegment + 1000,
                               .lineage = std::make_shared<const engine::postgres::Lineage>(lineage_)};
    return survey_->Look(status, keys_, keep_since_ms_);
  }
  const ArchiveSummary& Look() {
    for (int i = 0; i < 1000; ++i) {
      EXPECT_EQ(LookOnce(), absl::OkStatus());
      if (!survey_->summary().unfinished) break;
    }
    EXPECT_FALSE(survey_->summary().unfinished);
    return survey_->summary();
  }
  void AnotherAgent() { survey_ = std::make_unique<ArchiveSurvey>(store_.get(), "pg"); }

  CountingStore* const storage_ = new CountingStore;
  const std::unique_ptr<store::ObjectStore> store_ =
      WithTimeForEachRequest(std::unique_ptr<store::ObjectStore>(storage_), kRequestTimeout, storage_);
  std::unique_ptr<ArchiveSurvey> survey_ = std::make_unique<ArchiveSurvey>(store_.get(), "pg");
  int64_t now_ = *ParseUtc("2026-01-01T00:00:00Z"), keep_since_ms_ = 0;
  uint64_t next_ = 3;  // the unfinished segment
  engine::postgres::Lineage lineage_{1, {}};
  ArchiveInfo info_;
  std::string history_, tail_;
  std::vector<std::string> keys_;
  std::vector<BackupStream> tablespaces_;
  int segments_an_hour_ = 3, pieces_ = 0;
  bool fails_over_ = false;  // before that hour
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_TEST_UNIT_BACKUP_SURVEY_CASE_H_
