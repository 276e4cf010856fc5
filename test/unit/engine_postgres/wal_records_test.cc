// Reading records of the write-ahead log from its bytes, and where two lines of timelines part.
#include "lib/engine/postgres/wal/wal_records.h"

#include <string.h>

#include <string>

#include "gtest/gtest.h"
#include "lib/engine/postgres/wal/history.h"
#include "lib/engine/postgres/wal/lsn.h"

namespace mainstay::engine::postgres {
namespace {

constexpr uint64_t kWalFile = 1 << 20;
constexpr uint8_t kXlog = 0, kXact = 1, kHeap = 10;

// Writes records into pages as the server does.
class WalPages {
 public:
  explicit WalPages(uint64_t start) : start_(start), at_(start) {}

  // Returns where the record ends.
  uint64_t Add(uint8_t manager, uint8_t info, uint32_t length) {
    std::string record(length, 'x');
    memcpy(record.data(), &length, sizeof length);
    record[16] = static_cast<char>(info);
    record[17] = static_cast<char>(manager);
    size_t done = 0;
    while (done < record.size()) {
      if (at_ % kWalPage == 0) BeginPage(static_cast<uint32_t>(done == 0 ? 0 : record.size() - done));
      const size_t now = std::min(record.size() - done, static_cast<size_t>(kWalPage - at_ % kWalPage));
      bytes_.append(record, done, now);
      at_ += now;
      done += now;
    }
    while (at_ % 8 != 0) {
      bytes_ += '\0';
      ++at_;
    }
    return at_;
  }
  // Behind a switch to the next file: zeros to the end of this one.
  void Zeros(size_t n) {
    bytes_.append(n, '\0');
    at_ += n;
  }
  absl::string_view From(uint64_t page) const { return absl::string_view(bytes_).substr(page - start_); }
  std::string& bytes() { return bytes_; }

 private:
  void BeginPage(uint32_t left) {
    std::string header(at_ % kWalFile == 0 ? 40 : 24, '\0');
    header[0] = 0x10;
    memcpy(header.data() + 8, &at_, sizeof at_);
    memcpy(header.data() + 16, &left, sizeof left);
    bytes_ += header;
    at_ += header.size();
  }
  const uint64_t start_;
  uint64_t at_;
  std::string bytes_;
};

TEST(WalRecords, EndsAtTheLastCompleteRecord) {
  constexpr uint64_t kStart = 5 * kWalFile;
  WalPages wal(kStart);
  const uint64_t first = wal.Add(kHeap, 0, 101);
  const uint64_t commit = wal.Add(kXact, 0x80, 46);  // flags beside the operation
  const uint64_t large = wal.Add(kHeap, 0x20, 20'000);
  const auto read = [&](uint64_t limit) {
    return ReadWalRecords(kStart, wal.From(kStart).substr(0, limit - kStart), limit, kWalFile);
  };
  EXPECT_EQ(read(large)->end, large);
  EXPECT_EQ(read(large - 8)->end, commit) << "the beginning of a record is not a record";
  EXPECT_TRUE(read(commit)->timed);
  EXPECT_EQ(read(commit - 1)->end, first);
  EXPECT_FALSE(read(first)->timed);
  EXPECT_EQ(read(first - 1)->end, 0U);
  // From the middle of the large one on: its rest is no record of its own.
  const uint64_t last = wal.Add(kXlog, 0x90, 42);
  const auto rest = ReadWalRecords(kStart + kWalPage, wal.From(kStart + kWalPage), last, kWalFile);
  EXPECT_EQ(rest->end, last);
  EXPECT_TRUE(rest->timed) << "the end of a recovery";
}

TEST(WalRecords, OnlySomeRecordsHoldAnExactTime) {
  struct Case {
    uint8_t manager, info;
    bool timed;
  };
  for (const Case& c :
       {Case{kXact, 0x00, true}, Case{kXact, 0x20, true}, Case{kXact, 0x30, true}, Case{kXact, 0x50, false},
        Case{kXact, 0x60, false}, Case{kXlog, 0x00, false}, Case{kXlog, 0x10, false}, Case{kXlog, 0x70, true},
        Case{kXlog, 0x90, true}, Case{kHeap, 0x00, false}}) {
    WalPages wal(0);
    const uint64_t end = wal.Add(c.manager, c.info, 50);
    EXPECT_EQ(ReadWalRecords(0, wal.From(0), end, kWalFile)->timed, c.timed)
        << int{c.manager} << " " << int{c.info};
  }
}

// A record's header may begin at the end of a page and go on behind the next one's.
TEST(WalRecords, HeadersCrossPages) {
  for (uint32_t before = 0; before <= 40; before += 8) {
    WalPages wal(kWalPage);
    wal.Add(kHeap, 0, static_cast<uint32_t>(kWalPage) - 24 - 40 + before);
    const uint64_t end = wal.Add(kXact, 0, 64);
    const auto read = ReadWalRecords(kWalPage, wal.From(kWalPage), end, kWalFile);
    EXPECT_EQ(read->end, end) << before;
    EXPECT_TRUE(read->timed) << before;
  }
}

TEST(WalRecords, RestOfASwitchedFileAndForeignPages) {
  WalPages wal(0);
  const uint64_t end = wal.Add(kXlog, 0x40, 24);
  wal.Zeros(3 * kWalPage - end);
  EXPECT_EQ(ReadWalRecords(0, wal.From(0), 3 * kWalPage, kWalFile)->end, end);
  EXPECT_EQ(ReadWalRecords(kWalPage, wal.From(kWalPage), 3 * kWalPage, kWalFile)->end, 0U);
  // A file that is used again holds pages of its former place.
  EXPECT_FALSE(ReadWalRecords(kWalFile, wal.From(0), kWalFile + end, kWalFile).has_value());
  EXPECT_FALSE(ReadWalRecords(kWalFile, std::string(kWalPage, '\0'), kWalFile + 80, kWalFile).has_value());
  // Nothing reads past the end, whatever the lengths say.
  wal.bytes()[40] = wal.bytes()[41] = wal.bytes()[42] = wal.bytes()[43] = '\xff';
  EXPECT_EQ(ReadWalRecords(0, wal.From(0), 3 * kWalPage, kWalFile)->end, 0U);
  EXPECT_EQ(ReadWalRecords(0, wal.From(0).substr(0, 10), 10, kWalFile)->end, 0U);
}

TEST(WalRecords, NextRecord) {
  WalPages wal(0);
  const uint64_t first = wal.Add(kHeap, 0, 100);
  const uint64_t second = wal.Add(kHeap, 0, 9000);
  EXPECT_EQ(WalRecordEnd(0, wal.From(0).substr(0, kWalPage), kWalFile), first);
  EXPECT_EQ(WalRecordEnd(first, wal.From(0).substr(0, kWalPage), kWalFile), second);
  wal.Zeros(2 * kWalPage - second);
  EXPECT_EQ(WalRecordEnd(second, wal.From(kWalPage), kWalFile), std::nullopt);
}

TEST(WalRecords, FileNames) {
  EXPECT_EQ(WalFileName(2, 0x1'0300'0000, 16 << 20), "000000020000000100000003");
  EXPECT_EQ(WalFileName(10, 0x1'0300'0000 - 1, 1 << 20), "0000000A000000010000002F");
}

TEST(History, DivergencePointMatchesPgRewind) {
  const Lineage leader{5, {{1, 100}, {3, 200}}};
  EXPECT_EQ(DivergencePoint(Lineage{1, {}}, leader), 100U);
  EXPECT_EQ(DivergencePoint(Lineage{2, {{1, 80}}}, leader), 80U);
  EXPECT_EQ(DivergencePoint(Lineage{3, {{1, 100}}}, leader), 200U);
  EXPECT_EQ(DivergencePoint(Lineage{3, {{1, 90}}}, leader), 90U) << "another timeline 3";
  EXPECT_EQ(DivergencePoint(Lineage{4, {{1, 100}, {3, 150}}}, leader), 150U);
  EXPECT_EQ(DivergencePoint(Lineage{5, {{1, 90}}}, leader), UINT64_MAX)
      << "it compares the last numbers only";
  EXPECT_EQ(DivergencePoint(Lineage{4, {{2, 90}}}, leader), 0U);
  EXPECT_EQ(SharedUntil(leader, 300, 5), 300U);
  EXPECT_EQ(SharedUntil(leader, 300, 3), 200U);
  EXPECT_EQ(SharedUntil(leader, 300, 4), 0U);
}

}  // namespace
}  // namespace mainstay::engine::postgres
