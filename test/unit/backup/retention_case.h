// An archive of empty objects that grows by a clock of the test.
#ifndef MAINSTAY_TEST_UNIT_BACKUP_RETENTION_CASE_H_
#define MAINSTAY_TEST_UNIT_BACKUP_RETENTION_CASE_H_

#include <gtest/gtest.h>

#include "lib/backup/postgres/restore_plan.h"
#include "lib/backup/postgres/retention.h"
#include "lib/base/wall_clock.h"
#include "lib/store/directory_store.h"
#include "test/unit/backup/fake_primary.h"

namespace mainstay::backup {

class RetentionTest : public ::testing::Test {
 protected:
  static constexpr int64_t kHour = 3600 * 1000;
  static constexpr int64_t kDay = 24 * kHour;

  void Put(const std::string& name) {
    ASSERT_EQ(store_->PutNew(name, store::Content::OfText("x"), store::In(std::chrono::seconds(10))),
              absl::OkStatus());
  }
  void Put(const std::string& name, const std::string& text) {
    ASSERT_EQ(store_->PutNew(name, store::Content::OfText(text), store::In(std::chrono::seconds(10))),
              absl::OkStatus());
  }
  void BeginArchive() {
    info_ = {"pg", NewId(now_), system_id_, 150020, kTestSegment, segment_ * kTestSegment, now_, "", "test"};
    Put(info_.Folder() + "archive.json", ToJson(info_));
    ++archives_;
  }
  std::string File(uint64_t n) const {
    return engine::postgres::WalFileName(1, n * kTestSegment, kTestSegment);
  }
  // Six hours: a segment, and what there is of the next.
  void PassTime() {
    now_ += 6 * kHour;
    Put(info_.Folder() + SegmentObject(File(segment_++)));
    Put(info_.Folder() + TailObject(File(segment_), 0, 1000, now_));
    if (!last_tail_.empty()) {
      ASSERT_TRUE(store_->Delete(last_tail_, store::In(std::chrono::seconds(10))).ok());
    }
    last_tail_ = info_.Folder() + TailObject(File(segment_), 0, 1000, now_);
  }
  // `builds_on`: nothing: it is a full one.
  void Backup(bool completed, const BackupInfo* builds_on = nullptr) {
    BackupInfo b;
    if (builds_on != nullptr) {
      b.builds_on = builds_on->id;
      b.block_bytes = 8192;
    }
    b.id = NewId(now_);
    b.archive = info_.id;
    b.started_ms = b.ended_ms = now_;
    b.start = segment_ * kTestSegment + 10;
    b.end = b.start + 10;
    b.timeline = 1;
    b.server_version = 150020;
    Put(b.Folder(info_) + "base-000001.tar.zst");
    if (completed) Put(b.Folder(info_) + "done.json", ToJson(b));
  }
  Catalog Read() { return *ReadCatalog(store_.get(), "pg", store::In(std::chrono::seconds(10))); }

  store::TempDir dir_;
  std::unique_ptr<store::ObjectStore> store_ = store::MakeDirectoryStore(dir_.path());
  ArchiveInfo info_;
  std::string system_id_ = "7312";
  int64_t now_ = *ParseUtc("2026-01-01T00:00:00Z");
  uint64_t segment_ = 3;
  int archives_ = 0;
  std::string last_tail_;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_TEST_UNIT_BACKUP_RETENTION_CASE_H_
