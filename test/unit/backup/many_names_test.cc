// A busy database writes 400,000 segments in the time that backups are kept: the agent's container has little memory.
#include <gtest/gtest.h>
#include <malloc.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "absl/strings/match.h"
#include "lib/backup/postgres/restore_plan.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/postgres/wal/wal_records.h"
#include "lib/store/directory_store.h"
#include "test/store/storage_process.h"

namespace mainstay::backup {
namespace {

using namespace std::chrono_literals;
using store::In;
using store::ObjectInfo;

constexpr uint64_t kUsual = 16 << 20;
constexpr size_t kMegabyte = 1 << 20;

size_t Allocated() {
  const struct mallinfo2 now = mallinfo2();
  return now.uordblks + now.hblkhd;
}

// Has only names, which it makes up when it is asked.
class ManyNames : public store::ObjectStore {
 public:
  explicit ManyNames(uint64_t segments) : segments_(segments) {
    info_ = {"pg", "20261124t000000z_aaaa", "7312", 170010, kUsual, kUsual, 1795478400000, "", "test"};
    BackupInfo backup;
    backup.id = "20261124t000001z_bbbb";
    backup.archive = info_.id;
    backup.start = 2 * kUsual + 40;
    backup.end = backup.start + 100;
    backup.timeline = 1;
    backup.started_ms = backup.ended_ms = info_.created_ms + 5000;
    backup.server_version = info_.server_version;
    small_ = {{info_.Folder() + "archive.json", ToJson(info_)},
              {backup.Folder(info_) + "done.json", ToJson(backup)}};
  }
  absl::Status PutNew(const std::string&, const store::Content&, MonoTime) override {
    return absl::UnimplementedError("");
  }
  absl::Status Get(const std::string& name, const store::Range&, const store::Sink& sink, MonoTime) override {
    const auto it = small_.find(name);
    return it == small_.end() ? absl::NotFoundError(name) : sink(it->second);
  }
  absl::StatusOr<std::vector<ObjectInfo>> List(const store::ListQuery& query, MonoTime) override {
    most = std::max(most, Allocated());
    ++lists;
    std::vector<ObjectInfo> out;
    for (const auto& [name, text] : small_)
      if (absl::StartsWith(name, query.prefix) && name > query.after && out.size() < query.limit)
        out.push_back({name, text.size()});
    const std::string wal = info_.Folder() + "wal/";
    if (!absl::StartsWith(wal, query.prefix) && !absl::StartsWith(query.prefix, wal)) return out;
    if (query.after > wal && !absl::StartsWith(query.after, wal)) return out;
    uint64_t n = 1;
    if (absl::StartsWith(query.after, wal)) {
      const auto after = ParseWalObject(
          absl::StrCat(absl::string_view(query.after).substr(info_.Folder().size(), 28), ".zst"), kUsual);
      n = after ? after->start / kUsual : 1;
    }
    for (; n <= segments_ + 1 && out.size() < query.limit; ++n) {
      const std::string file = engine::postgres::WalFileName(1, n * kUsual, kUsual);
      const std::string name =
          info_.Folder() + (n <= segments_ ? SegmentObject(file) : TailObject(file, 0, 4711, kEndMs));
      if (absl::StartsWith(name, query.prefix) && name > query.after) out.push_back({name, 9});
    }
    return out;
  }
  absl::Status Delete(const std::string&, MonoTime) override { return absl::UnimplementedError(""); }
  absl::StatusOr<bool> RefusesOverwrites(MonoTime) override { return true; }
  void Interrupt() override {}
  std::string Describe() const override { return "a test"; }

  static constexpr int64_t kEndMs = 1798070400000;
  size_t most = 0;  // allocated at any request
  int lists = 0;

 private:
  const uint64_t segments_;
  ArchiveInfo info_;
  std::map<std::string, std::string> small_;
};

TEST(ManyNamesTest, AMonthOfABusyDatabase) {
  constexpr uint64_t kSegments = 400'000;
  ManyNames store(kSegments);
  const size_t before = Allocated();
  const auto catalog = ReadCatalog(&store, "pg", In(60s));
  ASSERT_TRUE(catalog.ok()) << catalog.status();
  ASSERT_EQ(catalog->archives.at(0).windows.size(), 1u);
  EXPECT_EQ(catalog->archives[0].windows[0].complete_ms, ManyNames::kEndMs);
  EXPECT_EQ(catalog->archives[0].wal_stored_bytes, 9 * kSegments);
  EXPECT_LT(store.most - before, 8 * kMegabyte) << "what `backup list` takes";
  EXPECT_LT(store.lists, 100);
  const auto plan = PlanRestore(&store, *catalog, 0, In(60s));
  ASSERT_TRUE(plan.ok()) << plan.status();
  EXPECT_EQ(plan->wal.segments.size(), kSegments);
  EXPECT_LT(std::max(store.most, Allocated()) - before, 24 * kMegabyte) << "what a restore takes";
}

// A directory is read once, whatever is in it.
TEST(ManyNamesTest, InADirectory) {
  constexpr int kFiles = 60'000;
  const store::TempDir dir;
  std::filesystem::create_directories(dir.path() + "/pg/wal");
  for (int i = 0; i < kFiles; ++i) std::ofstream(absl::StrCat(dir.path(), "/pg/wal/", 100'000 + i));
  const auto store = store::MakeDirectoryStore(dir.path());
  const size_t before = Allocated();
  size_t most = 0;
  int count = 0;
  const MonoTime began = BootClock().Now();
  ASSERT_TRUE(store
                  ->ListAll(
                      "pg/", "",
                      [&](const ObjectInfo&) {
                        if (count++ % 1000 == 0) most = std::max(most, Allocated());
                      },
                      In(60s))
                  .ok());
  EXPECT_EQ(count, kFiles);
  EXPECT_LT(most - before, 3 * kMegabyte);
  const Duration once = BootClock().Now() - began;
  EXPECT_EQ(store->List({"pg/", "", 1}, In(60s))->size(), 1u);
  EXPECT_LT(once, 10s);
}

}  // namespace
}  // namespace mainstay::backup
