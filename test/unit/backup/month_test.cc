// What a month of archiving with a lag of 10 s costs: each of its 324,000 steps, with the bill of the storage.
#include <gtest/gtest.h>

#include <map>

#include "absl/strings/match.h"
#include "lib/backup/postgres/wal_archiver.h"
#include "test/unit/backup/probed_primary.h"

namespace mainstay::backup {
namespace {

constexpr uint64_t kUploads = uint64_t{30} * 24 * 450;

// Of WAL it keeps only the sizes.
class BilledStore : public store::ObjectStore {
 public:
  absl::Status PutNew(const std::string& name, const store::Content& content, MonoTime) override {
    ++requests;
    sent += content.size();
    sizes[name] = content.size();
    return absl::EndsWith(name, ".json") ? content.Read(0, content.size(), &texts_[name]) : absl::OkStatus();
  }
  absl::Status Get(const std::string& name, const store::Range&, const store::Sink& sink, MonoTime) override {
    ++requests;
    return texts_.count(name) == 0 ? absl::NotFoundError(name) : sink(texts_[name]);
  }
  absl::StatusOr<std::vector<store::ObjectInfo>> List(const store::ListQuery& query, MonoTime) override {
    ++requests;
    std::vector<store::ObjectInfo> out;
    for (auto it = sizes.lower_bound(std::max(query.prefix, query.after + '\0'));
         it != sizes.end() && absl::StartsWith(it->first, query.prefix) && out.size() < query.limit; ++it)
      out.push_back({it->first, it->second});
    return out;
  }
  absl::Status Delete(const std::string& name, MonoTime) override {  // is free
    sizes.erase(name);
    return absl::OkStatus();
  }
  absl::StatusOr<bool> RefusesOverwrites(MonoTime) override { return true; }
  void Interrupt() override {}
  std::string Describe() const override { return "a test"; }

  uint64_t requests = 0, sent = 0;
  std::map<std::string, uint64_t> sizes;

 private:
  std::map<std::string, std::string> texts_;
};

// Has no log in memory: one file of noise, which does not compress, is each segment in turn.
class EndlessPrimary : public FakePrimary {
 public:
  EndlessPrimary() {
    std::mt19937 rng(3);
    for (char& c : noise_) c = static_cast<char>(rng());
  }
  void EightSeconds(uint64_t bytes) {
    now_ms += 8'000;
    for (end_ += bytes; made_ <= end_; made_ += kTestSegment) {
      memcpy(noise_.data() + 8, &made_, sizeof made_);
      std::ofstream(Path(made_), std::ios::binary) << noise_;
      std::filesystem::remove(Path(made_ - 2 * kTestSegment));
    }
  }
  absl::StatusOr<PrimaryFacts> Probe(MonoTime) override {
    return PrimaryFacts{true, 1, end_, end_, now_ms, kTestSegment, "7312", 150020, slots};
  }
  absl::Status AdvanceSlot(const std::string&, uint64_t to, MonoTime) override {
    slots.at(0).restart = to;
    return absl::OkStatus();
  }

 private:
  std::string Path(uint64_t at) const {
    return wal() + "/" + engine::postgres::WalFileName(1, at, kTestSegment);
  }
  std::string noise_ = std::string(kTestSegment, '\0');
  uint64_t end_ = log().size(), made_ = 3 * kTestSegment;
};

// `times`: so often a byte may be sent, in pieces that grow and in its segment.
void ExpectBill(uint64_t bytes_an_upload, uint64_t times) {
  EndlessPrimary primary;
  BilledStore store;
  WalArchiver archiver({.cluster = "pg", .wal_dir = primary.wal()}, &primary, &store);
  for (uint64_t i = 0; i < kUploads; ++i) {
    primary.EightSeconds(bytes_an_upload);
    ASSERT_EQ(archiver.Step(), absl::OkStatus()) << i;
  }
  const uint64_t written = kUploads * bytes_an_upload, segments = written / kTestSegment;
  uint64_t kept = 0;
  for (const auto& [name, size] : store.sizes) kept += size;
  EXPECT_EQ(archiver.status().begun, 1u);
  EXPECT_LE(store.requests, kUploads + 2 * segments + 20);
  EXPECT_LE(store.sent, times * written);
  EXPECT_GE(kept, written);
  EXPECT_LE(kept, written + written / 100);
  EXPECT_LE(store.sizes.size(), segments + 20);
}

// Segments are a sixteenth of the usual size, and so is what is written.
TEST(AMonth, FewWrites) { ExpectBill(832 / 16, 10); }
TEST(AMonth, Busy) { ExpectBill(kTestSegment / 75, 5); }  // a segment in ten minutes

// No more uploads than archive_timeout = 5min makes, but of a few KB each.
TEST(AMonth, Idle) {
  ProbedPrimary primary;
  BilledStore store;
  WalArchiver archiver({.cluster = "pg",
                        .wal_dir = primary.wal(),
                        .idle_interval = std::chrono::minutes(5),
                        .idle_clock = &primary},
                       &primary, &store);
  for (uint64_t i = 0; i < kUploads; ++i) {
    primary.Pass(std::chrono::seconds(8));
    ASSERT_EQ(archiver.Step(), absl::OkStatus()) << i;
  }
  EXPECT_LE(store.requests, 288u * 30);
  EXPECT_LE(store.sent / store.requests, 16u << 10);
  EXPECT_LE(primary.now_ms - archiver.status().uploaded_ms, 300'000);
}

}  // namespace
}  // namespace mainstay::backup
