// A storage with archives of one day, made by a test object by object.
#ifndef MAINSTAY_TEST_UNIT_BACKUP_ARCHIVES_H_
#define MAINSTAY_TEST_UNIT_BACKUP_ARCHIVES_H_

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <memory>
#include <string>

#include "absl/strings/str_format.h"
#include "lib/backup/postgres/restore_plan.h"
#include "lib/base/wall_clock.h"
#include "lib/store/directory_store.h"
#include "test/unit/backup/fake_primary.h"

namespace mainstay::backup {

inline int64_t At(const std::string& time) { return *ParseUtc("2026-12-24T" + time + "Z"); }

class ArchivesTest : public ::testing::Test {
 protected:
  void Put(const std::string& name, const std::string& text) {
    ASSERT_EQ(store_->PutNew(name, store::Content::OfText(text), store::In(std::chrono::seconds(10))),
              absl::OkStatus());
  }
  ArchiveInfo Archive(const std::string& time, uint64_t begin, const std::string& system_id = "7312") {
    ArchiveInfo info{"pg", NewId(At(time)), system_id, 150020, kTestSegment, begin * kTestSegment, At(time),
                     "",   "test"};
    Put(info.Folder() + "archive.json", ToJson(info));
    return info;
  }
  BackupInfo Backup(const ArchiveInfo& archive, const std::string& ended, uint64_t start, uint64_t end) {
    BackupInfo info;
    info.archive = archive.id;
    info.started_ms = At(ended) - 1000;
    info.id = NewId(info.started_ms);
    info.start = start;
    info.end = end;
    info.timeline = 1;
    info.ended_ms = At(ended);
    info.server_version = 150020;
    info.streams = {{"base", "", 1, 100, 10}};
    Put(info.Folder(archive) + "done.json", ToJson(info));
    return info;
  }
  void Segments(const ArchiveInfo& archive, uint32_t timeline, uint64_t from, uint64_t to) {
    for (uint64_t n = from; n < to; ++n) Put(archive.Folder() + SegmentObject(File(timeline, n)), "x");
  }
  void Tail(const ArchiveInfo& archive, const std::string& file, uint64_t from, uint64_t to,
            const std::string& time) {
    Put(archive.Folder() + TailObject(file, from, to, At(time)), "x");
  }
  // When the storage says that it was written.
  void WrittenAt(const std::string& name, const std::string& time) {
    const timespec when{At(time) / 1000, 0};
    const timespec both[] = {when, when};
    ASSERT_EQ(utimensat(AT_FDCWD, (dir_.path() + "/" + name).c_str(), both, 0), 0);
  }
  static std::string File(uint32_t timeline, uint64_t n) {
    return absl::StrFormat("%08X%08X%08X", timeline, 0, n);
  }
  absl::StatusOr<RestorePlan> Plan(const std::string& time) {
    const auto catalog = ReadCatalog(store_.get(), "pg", store::In(std::chrono::seconds(10)));
    if (!catalog.ok()) return catalog.status();
    return PlanRestore(store_.get(), *catalog, time.empty() ? 0 : At(time),
                       store::In(std::chrono::seconds(10)));
  }

  store::TempDir dir_;
  std::unique_ptr<store::ObjectStore> store_ = store::MakeDirectoryStore(dir_.path());
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_TEST_UNIT_BACKUP_ARCHIVES_H_
