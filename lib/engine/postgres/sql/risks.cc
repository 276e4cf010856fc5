#include "lib/engine/postgres/sql/risks.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "lib/base/strings.h"

namespace mainstay::engine::postgres {
namespace {

constexpr uint64_t kNearlyLost = 5;  // a fifth of the cap is left

}  // namespace

std::vector<std::string> LibraryNames(absl::string_view value) {
  std::vector<std::string> out;
  for (absl::string_view name : absl::StrSplit(value, ',')) {
    while (!name.empty() && absl::StrContains(" \t\"'", name.front())) name.remove_prefix(1);
    while (!name.empty() && absl::StrContains(" \t\"'", name.back())) name.remove_suffix(1);
    if (!name.empty()) out.emplace_back(name);
  }
  return out;
}

std::string PreloadedName(absl::string_view setting, absl::string_view library) {
  const bool plugin = setting == "local_preload_libraries" && !absl::StrContains(library, '/');
  return absl::StrCat(plugin ? "$libdir/plugins/" : "", library);
}

std::vector<std::string> LibraryFiles(absl::string_view name, absl::string_view search,
                                      absl::string_view libdir) {
  std::vector<std::string> out;
  const auto add = [&](const std::string& path) {
    out.push_back(path);
    out.push_back(path + ".so");
  };
  const auto full = [&](absl::string_view path) { return absl::StrReplaceAll(path, {{"$libdir", libdir}}); };
  if (absl::StrContains(name, '/')) {
    add(full(name));
    return out;
  }
  for (const absl::string_view dir : absl::StrSplit(search, ':', absl::SkipEmpty()))
    add(absl::StrCat(full(dir), "/", name));
  return out;
}

std::string HbaLineThatRejectsAll(const std::vector<std::string>& hba, bool ssl) {
  for (const std::string& line : hba) {
    const std::vector<std::string> words =
        absl::StrSplit(line.substr(0, line.find('#')), absl::ByAnyChar(" \t"), absl::SkipEmpty());
    if (words.empty() || (words[0] == "hostssl" && !ssl)) continue;
    if (words.back() != "reject") return "";  // also a `local` line: the clients may be in the pod
    const bool any_link = words[0] == "host" || (words[0] == "hostnossl" && !ssl);
    if (any_link && words.size() == 5 && words[1] == "all" && words[2] == "all" && words[3] == "all")
      return line;
  }
  return "";
}

std::string SlotRisk(const SlotFacts& slot, uint64_t cap) {
  const std::string limit = absl::StrCat("postgresql.slot_wal_cap (", cap >> 20, " MB)");
  if (slot.wal_status == "lost") {
    if (!slot.member.empty()) return "";  // it is made again, and the member is cloned if it needs that
    return absl::StrCat("the replication slot ", slot.name, " is lost: it needed more WAL than ", limit,
                        " keeps. Drop and recreate it, then resynchronize its consumer");
  }
  const bool near = slot.safe_wal.has_value() && *slot.safe_wal < cap / kNearlyLost;
  if (slot.wal_status != "unreserved" && !near) return "";
  const std::string left = absl::StrCat(slot.safe_wal.value_or(0) >> 20, " MB of WAL away from ", limit);
  if (!slot.member.empty())
    return absl::StrCat(
        "the member ", slot.member, " is ", left,
        ": after that it can only be cloned. Bring it back, or remove it with `mainstay forget`");
  return absl::StrCat("the replication slot ", slot.name, " is ", left,
                      ", where it is lost: let its consumer read, or raise that limit");
}

std::string Readable(absl::string_view bytes) {
  std::string json;
  AppendJsonString(&json, bytes);
  if (!absl::StrContains(json, "\xef\xbf\xbd")) return std::string(bytes);
  std::string out;
  for (const char c : bytes) {
    if (absl::ascii_isprint(static_cast<unsigned char>(c))) {
      out.push_back(c);
    } else {
      absl::StrAppend(&out, "\\x", absl::Hex(static_cast<unsigned char>(c), absl::kZeroPad2));
    }
  }
  return out;
}

std::string HexOfBytes(absl::string_view expression) {
  return absl::StrCat("encode(replace((", expression, ")::text, chr(92), repeat(chr(92), 2))::bytea, 'hex')");
}

}  // namespace mainstay::engine::postgres
