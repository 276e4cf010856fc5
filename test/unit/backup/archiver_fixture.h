// Archivers on a storage that fails when a test wants it to.
#ifndef MAINSTAY_TEST_UNIT_BACKUP_ARCHIVER_FIXTURE_H_
#define MAINSTAY_TEST_UNIT_BACKUP_ARCHIVER_FIXTURE_H_

#include <gtest/gtest.h>

#include <functional>

#include "lib/backup/postgres/catalog.h"
#include "lib/backup/postgres/unarchived_wal.h"
#include "lib/backup/postgres/wal_archiver.h"
#include "lib/backup/zstd.h"
#include "lib/store/directory_store.h"
#include "test/unit/backup/fake_primary.h"

namespace mainstay::backup {

using namespace std::chrono_literals;
using store::In;
using store::ObjectInfo;
using store::ObjectStore;
using store::TempDir;

// Fails every so often, before or after it did what was asked.
class Flaky : public ObjectStore {
 public:
  explicit Flaky(std::unique_ptr<ObjectStore> inner) : inner_(std::move(inner)) {}
  absl::Status PutNew(const std::string& name, const store::Content& content, MonoTime deadline) override {
    ++puts;
    if (before_put) before_put();
    if (!refused.empty() && name.ends_with(refused)) return Away();
    if (Fails()) return Away();
    const absl::Status status = inner_->PutNew(name, content, deadline);
    return Fails() ? Away() : status;
  }
  absl::Status Get(const std::string& name, const store::Range& range, const store::Sink& sink,
                   MonoTime deadline) override {
    ++reads;
    if (proxy != Proxy::kNone)
      return proxy == Proxy::kPage ? sink("<html>Back soon") : absl::NotFoundError("404");
    return Fails() ? Away() : inner_->Get(name, range, sink, deadline);
  }
  absl::StatusOr<std::vector<ObjectInfo>> List(const store::ListQuery& query, MonoTime deadline) override {
    ++lists;
    if (proxy != Proxy::kNone) return absl::NotFoundError("no list");
    if (Fails()) return Away();
    return inner_->List(query, deadline);
  }
  absl::Status Delete(const std::string& name, MonoTime deadline) override {
    return Fails() ? Away() : inner_->Delete(name, deadline);
  }
  absl::StatusOr<bool> RefusesOverwrites(MonoTime) override { return true; }
  void Interrupt() override {}
  std::string Describe() const override { return inner_->Describe(); }
  std::function<void()> before_put;
  int percent = 0;
  std::string refused;  // objects whose names end so cannot be written
  enum class Proxy : uint8_t {
    kNone,
    kNothing,
    kPage
  } proxy = Proxy::kNone;              // answers in the storage's place
  int puts = 0, reads = 0, lists = 0;  // what storages ask money for

 private:
  bool Fails() { return static_cast<int>(rng_() % 100) < percent; }
  static absl::Status Away() { return absl::UnavailableError("away"); }
  const std::unique_ptr<ObjectStore> inner_;
  std::mt19937 rng_{11};
};

class WalArchiverTest : public ::testing::Test {
 protected:
  static std::string UnarchivedDir(const FakePrimary& member) {
    return member.wal() + "/" + kUnarchivedWalFolder;
  }
  std::unique_ptr<WalArchiver> Agent(FakePrimary* primary) {
    return std::make_unique<WalArchiver>(WalArchiver::Options{.cluster = "pg",
                                                              .wal_dir = primary->wal(),
                                                              .spool_dir = dir_.path(),
                                                              .kept_dir = UnarchivedDir(*primary)},
                                         primary, &store_);
  }
  static void StepUntilGood(WalArchiver* archiver) {
    for (int i = 0; i < 1000; ++i)
      if (archiver->Step().ok()) return;
    FAIL() << archiver->Step();
  }
  std::vector<ArchiveInfo> Archives() {
    std::vector<ArchiveInfo> out;
    const auto all = store_.List({.prefix = "pg/", .limit = 100'000}, In(10s));
    for (const ObjectInfo& object : *all) {
      if (object.name.find("archive.json") != std::string::npos)
        out.push_back(*ParseArchiveInfo(*store::GetText(&store_, object.name, 10'000, In(10s))));
    }
    std::sort(out.begin(), out.end(),
              [](const auto& a, const auto& b) { return a.created_ms < b.created_ms; });
    return out;
  }
  // The log as a restore would have it, from the archive's beginning on.
  std::string Stored(const ArchiveInfo& info, uint32_t timeline = 1, WalChain* chain = nullptr) {
    const auto wal = ReadWal(&store_, info, info.begin, timeline, In(10s));
    EXPECT_TRUE(wal.ok()) << wal.status();
    if (chain != nullptr) *chain = *wal;
    std::string out(wal->end, '\0');
    for (const WalObject& w : wal->segments) {
      uint64_t at = w.start + w.from;
      Decompressor plain([&](absl::string_view piece) {
        EXPECT_LE(at + piece.size(), out.size());
        out.replace(at, piece.size(), piece.data(), piece.size());
        at += piece.size();
        return absl::OkStatus();
      });
      EXPECT_TRUE(store_
                      .Get(
                          info.Folder() + ObjectOf(w, info.segment), {},
                          [&](absl::string_view piece) { return plain.Write(piece); }, In(10s))
                      .ok());
      EXPECT_TRUE(plain.Finish().ok());
    }
    return out.substr(info.begin);
  }

  TempDir dir_;
  Flaky store_{store::MakeDirectoryStore(dir_.path())};
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_TEST_UNIT_BACKUP_ARCHIVER_FIXTURE_H_
