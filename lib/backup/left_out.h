// The list in done.json of what a base backup or dump does not contain. Each entry is "WHAT: WHY".
#ifndef MAINSTAY_LIB_BACKUP_LEFT_OUT_H_
#define MAINSTAY_LIB_BACKUP_LEFT_OUT_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "lib/base/json.h"
#include "lib/base/strings.h"

namespace mainstay::backup {

inline constexpr size_t kMaxLeftOut = 100;
inline constexpr size_t kMaxLeftOutBytes = 2048;  // of an entry

// Within the bounds, so that done.json stays readable.
inline void WriteLeftOut(const std::vector<std::string>& all, OrderedJson* done) {
  for (size_t i = 0; i < all.size() && i < kMaxLeftOut; ++i) {
    const bool rest = i + 1 == kMaxLeftOut && all.size() > kMaxLeftOut;
    // Invalid UTF-8 grows when it is written.
    (*done)["left_out"].push_back(rest ? absl::StrCat(all.size() - i, " more")
                                       : Cut(all[i], kMaxLeftOutBytes / 4));
  }
}

inline absl::StatusOr<std::vector<std::string>> ReadLeftOut(const JsonView& done) {
  if (!done.Has("left_out")) return std::vector<std::string>();
  return done.Strings("left_out", kMaxLeftOut, kMaxLeftOutBytes);
}

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_LEFT_OUT_H_
