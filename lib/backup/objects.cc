#include "lib/backup/objects.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/random.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"

namespace mainstay::backup {
namespace {

constexpr size_t kIdLength = 21;  // 20261224t001500z_7f3a

}  // namespace

std::string NewId(int64_t unix_ms) {
  std::string out;
  for (const char c : FormatUtcSeconds(unix_ms))
    if (c != '-' && c != ':') out += absl::ascii_tolower(static_cast<unsigned char>(c));
  return absl::StrCat(out, "_", RandomHex(2));
}

bool IsReplicationId(absl::string_view text) {
  return text.size() == 40 && text.find_first_not_of("0123456789abcdef") == absl::string_view::npos;
}

bool IsRedisSystemId(absl::string_view text) {
  return text.size() == 16 && text.find_first_not_of("0123456789abcdef") == absl::string_view::npos;
}

bool IsId(absl::string_view text) {
  return text.size() == kIdLength && text[8] == 't' && text[15] == 'z' && text[16] == '_' &&
         std::all_of(text.begin(), text.end(), [](char c) {
           return absl::ascii_isdigit(static_cast<unsigned char>(c)) || c == 't' || c == 'z' || c == '_' ||
                  (c >= 'a' && c <= 'f');
         });
}

absl::StatusOr<std::vector<std::string>> ListBelow(store::ObjectStore* store, const std::string& folder,
                                                   MonoTime deadline, size_t page) {
  std::vector<std::string> out;
  for (std::string after;;) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::vector<store::ObjectInfo> found,
                              store->List({folder, after, page}, deadline));
    std::string name;
    for (const store::ObjectInfo& object : found) {
      name = object.name.substr(folder.size(), object.name.find('/', folder.size()) - folder.size());
      if (IsId(name) && (out.empty() || out.back() != name)) out.push_back(name);
    }
    if (found.size() < page) return out;
    after = absl::StrCat(folder, name, "0");  // the character after "/"
  }
}

bool IsDamage(const absl::Status& status) {
  return absl::IsDataLoss(status) || absl::IsResourceExhausted(status);
}

absl::Status WithObjectName(const absl::Status& status, const std::string& object) {
  if (status.ok() || absl::StrContains(status.message(), object)) return status;
  return absl::Status(status.code(), absl::StrCat(object, ": ", status.message()));
}

}  // namespace mainstay::backup
