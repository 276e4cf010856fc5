#include "lib/engine/postgres/sql/site_text.h"

#include <map>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace mainstay::engine::postgres {
namespace {

bool IsSiteId(absl::string_view text) {
  return text.size() <= 32 && text.find_first_not_of("0123456789abcdef") == absl::string_view::npos;
}

}  // namespace

std::string SiteText(const election::Site& site) {
  if (site.id.empty()) return "";
  return absl::StrCat("id=", site.id, " turn=", site.turn, " following=", site.following ? "yes" : "no",
                      " successor=", site.successor, " end=", site.end);
}

std::optional<election::Site> ParseSiteText(absl::string_view text) {
  std::map<std::string, std::string> fields;
  for (const absl::string_view word : absl::StrSplit(text, ' ', absl::SkipEmpty()))
    fields.insert(absl::StrSplit(word, absl::MaxSplits('=', 1)));
  election::Site site{.id = fields["id"], .successor = fields["successor"]};
  const bool read = absl::SimpleAtoi(fields["turn"], &site.turn) &&
                    absl::SimpleAtoi(fields["end"], &site.end) &&
                    absl::SimpleAtob(fields["following"], &site.following);
  if (!read || site.turn < 0 || site.turn > election::kMaxTurn) return std::nullopt;
  if (site.id.empty() || !IsSiteId(site.id) || !IsSiteId(site.successor)) return std::nullopt;
  return site;
}

}  // namespace mainstay::engine::postgres
