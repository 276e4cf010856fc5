// Formats and parses wall clock time (UTC timestamps) for logs, audit and records. No decision may rest on
// it.
//
// Units: milliseconds since 1970-01-01 UTC.
#ifndef MAINSTAY_LIB_BASE_WALL_CLOCK_H_
#define MAINSTAY_LIB_BASE_WALL_CLOCK_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"

namespace mainstay {

int64_t UnixMillis();  // now

// "2026-11-24T06:18:21Z": whole seconds (rounded down), as client-go's metav1.Time has it.
std::string FormatUtcSeconds(int64_t unix_ms);
// "2026-11-24T06:18:21.123Z"
std::string FormatUtcMillis(int64_t unix_ms);
// Parses both formats, and those of operators and PostgreSQL: "2026-11-24 06:18:21.123456+01",
// "2026-11-24 06:18 UTC". Fractions have 1 to 9 digits and are truncated to milliseconds. Returns nullopt
// without a time zone, or for a date that does not exist.
std::optional<int64_t> ParseUtc(absl::string_view text);

}  // namespace mainstay

#endif  // MAINSTAY_LIB_BASE_WALL_CLOCK_H_
