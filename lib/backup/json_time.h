// Parses the timestamps in a backup's JSON metadata.
//
// Errors: as JsonView's.
#ifndef MAINSTAY_LIB_BACKUP_JSON_TIME_H_
#define MAINSTAY_LIB_BACKUP_JSON_TIME_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/json.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"

namespace mainstay::backup {

// Milliseconds since 1970.
inline absl::StatusOr<int64_t> ReadTime(const JsonView& view, absl::string_view key) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string text, view.String(key, 64));
  const auto ms = ParseUtc(text);
  if (!ms) return view.Wrong(key, "a time such as 2026-12-24T00:15:00Z");
  return *ms;
}

// The same; 0 when it is missing or empty.
inline absl::StatusOr<int64_t> ReadTimeOr0(const JsonView& view, absl::string_view key) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::string text, view.StringOr(key, 64, ""));
  if (text.empty()) return 0;
  return ReadTime(view, key);
}

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_JSON_TIME_H_
