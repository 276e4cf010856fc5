// Records of PostgreSQL's write-ahead log, read from the bytes of its files: only as much of them as tells
// whether two logs are the same one.
//
// The format is that of PostgreSQL 13 to 18 with its default page of 8 KiB. Pure functions.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_WAL_RECORDS_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_WAL_RECORDS_H_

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
// `bytes` are the log from `start`, the beginning of a page. Records count that begin in it and end at
// `limit` or before. Nothing when a page is not the log's page of that place (a file that was never written
// or is being used again).
std::optional<WalRecords> ReadWalRecords(uint64_t start, absl::string_view bytes, uint64_t limit,
                                         uint64_t segment);

// Where the record that begins right after position `at` ends; nothing when there is none. `page` is the page
// that holds that position.
std::optional<uint64_t> WalRecordEnd(uint64_t at, absl::string_view page, uint64_t segment);

// "000000020000000100000003": the file that holds the byte at `position`.
std::string WalFileName(uint32_t timeline, uint64_t position, uint64_t segment);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_WAL_RECORDS_H_
