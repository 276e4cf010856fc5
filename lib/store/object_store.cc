#include "lib/store/object_store.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "lib/base/result.h"

namespace mainstay::store {
namespace {

constexpr size_t kMaxName = 512;
constexpr size_t kManyNames = 5000;

bool IsPart(absl::string_view part) {
  return !part.empty() && part[0] != '.' && std::all_of(part.begin(), part.end(), [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '.' || c == '_' || c == '-';
  });
}

}  // namespace

bool IsObjectName(absl::string_view name) {
  if (name.size() > kMaxName) return false;
  const std::vector<absl::string_view> parts = absl::StrSplit(name, '/');
  return std::all_of(parts.begin(), parts.end(), &IsPart);
}

absl::Status ObjectStore::ListEach(ListQuery query, const Each& each, MonoTime deadline) {
  for (query.limit = kManyNames;;) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> page, List(query, deadline));
    for (const ObjectInfo& object : page) each(object);
    if (page.size() < kManyNames) return absl::OkStatus();
    query.after = page.back().name;
  }
}

absl::StatusOr<std::string> GetText(ObjectStore* store, const std::string& name, size_t max_bytes,
                                    MonoTime deadline) {
  std::string out;
  const Sink sink = [&](absl::string_view piece) {
    if (piece.size() > max_bytes - out.size()) {
      return absl::ResourceExhaustedError(
          absl::StrCat(name, " in ", store->Describe(), " is longer than ", max_bytes, " bytes"));
    }
    out.append(piece.data(), piece.size());
    return absl::OkStatus();
  };
  MAINSTAY_RETURN_IF_ERROR(store->Get(name, {}, sink, deadline));
  return out;
}

}  // namespace mainstay::store
