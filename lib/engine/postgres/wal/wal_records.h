// Parses just enough of PostgreSQL's WAL records to decide whether two servers have the same WAL.
//
// The format is that of PostgreSQL 13 to 19 with the default page size of 8 KiB.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_WAL_WAL_RECORDS_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_WAL_WAL_RECORDS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"

namespace mainstay::engine::postgres {

inline constexpr uint64_t kWalPage = 8192;

// The size of the header of the page that begins at `page`: a file's first one is longer.
inline uint64_t PageHeader(uint64_t page, uint64_t segment) { return page % segment == 0 ? 40 : 24; }

struct WalRecords {
  uint64_t end = 0;  // where the last complete record ends; 0: no record that begins here is complete
  // One of them holds the time at which it was written, in microseconds (a commit, an abort, the end of a
  // recovery): no other server can have written the same record at the same place.
  bool timed = false;
};
// Reads the records that begin in `bytes` and end by `limit`. `bytes` is the WAL from `start`, a page
// boundary. nullopt if a page has the wrong address (a segment that is unwritten or recycled).
std::optional<WalRecords> ReadWalRecords(uint64_t start, absl::string_view bytes, uint64_t limit,
                                         uint64_t segment);

// Where the record that begins right after position `at` ends; nothing when there is none. `page` is the page
// that holds that position.
std::optional<uint64_t> WalRecordEnd(uint64_t at, absl::string_view page, uint64_t segment);

// "000000020000000100000003": the file that holds the byte at `position`.
std::string WalFileName(uint32_t timeline, uint64_t position, uint64_t segment);

// Whether `record` is one whole record, and that of a clean shutdown.
bool IsShutdownCheckpoint(absl::string_view record);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_WAL_WAL_RECORDS_H_
