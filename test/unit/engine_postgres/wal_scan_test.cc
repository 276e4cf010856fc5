// Where a recovery to a time stops, and what settings it needs, from the bytes of the log.
#include "lib/engine/postgres/wal_scan.h"

#include <string.h>

#include <string>

#include "gtest/gtest.h"
#include "lib/engine/postgres/wal_records.h"

namespace mainstay::engine::postgres {
namespace {

constexpr uint64_t kFileOfLog = 1 << 20;
constexpr int64_t kNoonMs = 1798113600000;
constexpr int64_t kYear2000Ms = 946684800000;

// A log as the server writes it.
class LogWriter {
 public:
  explicit LogWriter(uint64_t start) : start_(start), at_(start) {}

  // Returns where the record begins.
  uint64_t Add(uint8_t manager, uint8_t operation, const std::string& data, const std::string& before = "") {
    std::string record(24, '\0');
    record += before;
    if (data.size() < 256) {
      record += '\xff';
      record += static_cast<char>(data.size());
    } else {
      const auto length = static_cast<uint32_t>(data.size());
      record += '\xfe';
      record.append(reinterpret_cast<const char*>(&length), sizeof length);
    }
    record += data;
    const auto length = static_cast<uint32_t>(record.size());
    memcpy(record.data(), &length, sizeof length);
    memcpy(record.data() + 8, &previous_, sizeof previous_);
    record[16] = static_cast<char>(operation);
    record[17] = static_cast<char>(manager);
    if (at_ % kWalPage == 0) BeginPage(0);
    const uint64_t begin = at_;
    for (size_t done = 0; done < record.size();) {
      if (at_ % kWalPage == 0) BeginPage(static_cast<uint32_t>(record.size() - done));
      const size_t now = std::min<size_t>(record.size() - done, kWalPage - at_ % kWalPage);
      Append(record.substr(done, now));
      done += now;
    }
    while (at_ % 8 != 0) Append(std::string(1, '\0'));
    previous_ = begin;
    return begin;
  }
  uint64_t Commit(int64_t unix_ms, const std::string& before = "") {
    return Add(1, 0x80, Number((unix_ms - kYear2000Ms) * 1000) + "and more", before);
  }
  void Fill(size_t bytes) { Add(10, 0, std::string(bytes, '\xff')); }
  template <typename T>
  static std::string Number(T value) {
    return std::string(reinterpret_cast<const char*>(&value), sizeof value);
  }
  // The rest of this file is not used.
  void Switch() { Append(std::string(kFileOfLog - at_ % kFileOfLog, '\0')); }
  const std::string& bytes() const { return bytes_; }
  uint64_t start() const { return start_; }

 private:
  void BeginPage(uint32_t left) {
    std::string header(at_ % kFileOfLog == 0 ? 40 : 24, '\0');
    memcpy(header.data() + 8, &at_, sizeof at_);
    memcpy(header.data() + 16, &left, sizeof left);
    Append(header);
  }
  void Append(const std::string& bytes) {
    bytes_ += bytes;
    at_ += bytes.size();
  }
  const uint64_t start_;
  uint64_t at_;
  uint64_t previous_ = 0;
  std::string bytes_;
};

WalScan Scan(const LogWriter& log, uint64_t from, int64_t target_ms, size_t bytes = SIZE_MAX,
             size_t step = 777) {
  WalScan out(kFileOfLog, from, target_ms);
  const std::string all = log.bytes().substr(0, bytes);
  for (size_t at = 0; at < all.size(); at += step) out.Write(log.start() + at, all.substr(at, step));
  out.Finish();
  return out;
}

TEST(WalScan, TablespacesUntilTheTime) {
  const std::string folder = "/" + std::string(900, 'x');
  for (size_t before = 7000; before < 8200; before += 8) {  // a page ends anywhere in the record
    LogWriter log(3 * kFileOfLog);
    log.Fill(before);
    const uint64_t at = log.Add(5, 0, LogWriter::Number(16400) + folder + '\0');
    log.Add(5, 0x10, LogWriter::Number(16400));  // dropped
    log.Commit(kNoonMs + 1000);
    log.Add(5, 0, LogWriter::Number(16401) + "/later" + '\0');
    ASSERT_EQ(Scan(log, 0, kNoonMs).tablespaces(), (std::map<std::string, uint64_t>{{folder, at}})) << before;
  }
}

TEST(WalScan, StopsAtTheFirstTransactionAfterTheTime) {
  LogWriter log(3 * kFileOfLog);
  log.Fill(100);
  log.Commit(kNoonMs);
  log.Fill(50'000);  // over pages
  log.Commit(kNoonMs + 1000, std::string("\xfd\x01\x02", 3) + std::string("\xfc\x01\x02\x03\x04", 5));
  for (int i = 0; i < 500; ++i) log.Fill(static_cast<size_t>(i) * 7 % 300);
  log.Switch();
  log.Fill(10);
  const uint64_t last = log.Commit(kNoonMs + 5000);
  log.Fill(20'000);
  EXPECT_TRUE(Scan(log, 0, kNoonMs + 4999).passed());
  EXPECT_FALSE(Scan(log, 0, kNoonMs + 5000).passed()) << "one that ended at that time is still taken";
  EXPECT_EQ(Scan(log, 0, 0).newest_ms(), kNoonMs + 5000);
  EXPECT_FALSE(Scan(log, last + 1, kNoonMs).passed()) << "before the backup ended";
  EXPECT_EQ(Scan(log, 0, 0, last - log.start()).newest_ms(), kNoonMs + 1000);
  for (const size_t step : {1ul, 8192ul, 1ul << 22}) {
    EXPECT_TRUE(Scan(log, 0, kNoonMs + 4999, SIZE_MAX, step).passed());
    EXPECT_FALSE(Scan(log, 0, kNoonMs + 5000, SIZE_MAX, step).passed());
  }
}

// Pieces of a segment overlap, and one may be missing.
TEST(WalScan, PiecesThatOverlapOrLack) {
  LogWriter log(kFileOfLog);
  for (int i = 0; i < 3000; ++i) i % 100 == 50 ? log.Commit(kNoonMs + i), void() : log.Fill(200);
  const std::string& bytes = log.bytes();
  WalScan scan(kFileOfLog, 0, kNoonMs + 10'000);
  scan.Write(kFileOfLog, bytes.substr(0, 300'000));
  scan.Write(kFileOfLog + 100'000, bytes.substr(100'000, 100'000));
  EXPECT_EQ(scan.newest_ms(), kNoonMs + 1250);
  scan.Write(kFileOfLog + 200'000, bytes.substr(200'000, 200'000));
  scan.Write(kFileOfLog + 500'100, bytes.substr(500'100));
  scan.Finish();
  EXPECT_EQ(scan.newest_ms(), kNoonMs + 2950);
  EXPECT_FALSE(scan.passed());
}

TEST(WalScan, SettingsThatChanged) {
  LogWriter log(kFileOfLog);
  const auto change = [&](int connections, int prepared) {
    std::string data;
    for (const int value : {connections, 8, 10, prepared, 64, 1}) data += LogWriter::Number<int32_t>(value);
    log.Add(0, 0x60, data);
  };
  change(100, 20);
  change(300, 0);
  const StandbyMinimums most = Scan(log, 0, 0).minimums();
  EXPECT_EQ(most.at("max_connections"), 300);
  EXPECT_EQ(most.at("max_prepared_transactions"), 20);
  EXPECT_EQ(most.at("max_locks_per_transaction"), 64);
}

}  // namespace
}  // namespace mainstay::engine::postgres
