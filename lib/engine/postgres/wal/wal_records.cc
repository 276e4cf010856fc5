#include "lib/engine/postgres/wal/wal_records.h"

#include <string.h>

#include <algorithm>

#include "absl/strings/str_format.h"
#include "lib/engine/postgres/wal/crc32c.h"
#include "lib/engine/postgres/wal/lsn.h"

namespace mainstay::engine::postgres {
namespace {

constexpr uint64_t kWalRecordHeader = 24;

template <typename T>
T WalNumber(absl::string_view bytes, uint64_t at) {
  T out{};
  memcpy(&out, bytes.data() + at, sizeof out);
  return out;
}

// Where the first record of the page begins: behind the header and what is left of a record that began
// before. May lie on a later page.
uint64_t FirstRecord(uint64_t page, absl::string_view bytes, uint64_t segment) {
  const auto left = WalNumber<uint32_t>(bytes, 16);
  return left == 0 ? page + PageHeader(page, segment) : RecordEnd(page, left, segment);
}

// Whether the record holds an exact time, by its resource manager and operation (maybe on the next page).
std::optional<bool> IsTimed(uint64_t start, uint64_t at, absl::string_view bytes, uint64_t segment) {
  constexpr uint64_t kInfo = 16;
  const uint64_t next = (at / kWalPage + 1) * kWalPage;
  const uint64_t info = at + kInfo < next ? at + kInfo : at + kInfo + PageHeader(next, segment);
  if (info + 1 >= start + bytes.size()) return std::nullopt;
  const auto operation = static_cast<uint8_t>(bytes[info - start]);
  const auto manager = static_cast<uint8_t>(bytes[info + 1 - start]);
  // Transactions: commit, prepare, abort, and both of prepared ones (not: assignment, invalidations).
  if (manager == 1) return (operation & 0x70) <= 0x40;
  // The log itself: a restore point, the end of a recovery. A checkpoint's time is in seconds only.
  if (manager == 0) return (operation & 0xF0) == 0x70 || (operation & 0xF0) == 0x90;
  return false;
}

}  // namespace

std::optional<WalRecords> ReadWalRecords(uint64_t start, absl::string_view bytes, uint64_t limit,
                                         uint64_t segment) {
  WalRecords out;
  const uint64_t end = start + bytes.size();
  for (uint64_t page = start; page < end;) {
    if (end - page < kWalRecordHeader) return out;
    const auto address = WalNumber<uint64_t>(bytes, page - start + 8);
    if (address != page) {
      // Behind a switch to the next file the rest of the pages is zeros, headers too.
      if (address != 0 || page % segment == 0) return std::nullopt;
      page += kWalPage;
      continue;
    }
    uint64_t at = FirstRecord(page, bytes.substr(page - start), segment);
    const uint64_t first_page = page;
    page += kWalPage;
    // What is left of a long record fills whole pages; their headers say the same again.
    while (at < end && at / kWalPage == first_page / kWalPage) {
      const auto length = end - at < 4 ? 0 : WalNumber<uint32_t>(bytes, at - start);
      if (length < kWalRecordHeader) break;  // the log ends here, or the rest of this file was skipped
      const uint64_t next = RecordEnd(at, length, segment);
      if (next > limit) return out;
      out.end = std::max(out.end, next);
      out.timed = out.timed || IsTimed(start, at, bytes, segment).value_or(false);
      at = next;
    }
  }
  return out;
}

std::optional<uint64_t> WalRecordEnd(uint64_t at, absl::string_view page, uint64_t segment) {
  if (page.size() != kWalPage || WalNumber<uint64_t>(page, 8) != at / kWalPage * kWalPage)
    return std::nullopt;
  if (at % kWalPage == 0) at += PageHeader(at, segment);
  if (at % kWalPage > kWalPage - 4) return std::nullopt;
  const auto length = WalNumber<uint32_t>(page, at % kWalPage);
  if (length < kWalRecordHeader) return std::nullopt;
  return RecordEnd(at, length, segment);
}

bool IsShutdownCheckpoint(absl::string_view record) {
  constexpr size_t kInfo = 16, kManager = 17, kCrc = 20;
  if (record.size() <= kWalRecordHeader || WalNumber<uint32_t>(record, 0) != record.size()) return false;
  return record[kManager] == 0 && (static_cast<uint8_t>(record[kInfo]) & 0xF0) == 0 &&
         Crc32c(Crc32c(0, record.substr(kWalRecordHeader)), record.substr(0, kCrc)) ==
             WalNumber<uint32_t>(record, kCrc);
}

std::string WalFileName(uint32_t timeline, uint64_t position, uint64_t segment) {
  const uint64_t number = position / segment;
  const uint64_t per_file = (uint64_t{1} << 32) / segment;
  return absl::StrFormat("%08X%08X%08X", timeline, number / per_file, number % per_file);
}

}  // namespace mainstay::engine::postgres
