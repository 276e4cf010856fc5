// How the holder's database shows its cluster's Site to the other site, such as
// "id=0f3a.. turn=2 following=yes successor=91c4.. end=50331808 claim=0". The other site reads it where it gets
// the log, so nobody has to carry a token. A claim is "TURN:NONCE".
#ifndef MAINSTAY_LIB_ENGINE_SITE_TEXT_H_
#define MAINSTAY_LIB_ENGINE_SITE_TEXT_H_

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "lib/election/record.h"
#include "lib/election/successor_text.h"

namespace mainstay::engine {

// "" for a cluster that has never followed.
inline std::string SiteText(const election::Site& site) {
  if (site.id.empty()) return "";
  std::string text =
      absl::StrCat("id=", site.id, " turn=", site.turn, " following=", site.following ? "yes" : "no",
                   " successor=", election::SuccessorText(site), " end=", site.end);
  if (site.claim) absl::StrAppend(&text, " claim=", site.claim->turn);
  if (site.claim && site.claim->turn != 0) absl::StrAppend(&text, ":", site.claim->nonce);
  return text;
}

inline std::map<std::string, std::string> SiteFields(absl::string_view text) {
  std::map<std::string, std::string> fields;
  for (const absl::string_view word : absl::StrSplit(text, ' ', absl::SkipEmpty()))
    fields.insert(absl::StrSplit(word, absl::MaxSplits('=', 1)));
  return fields;
}

// Passes over names that it does not know.
inline std::optional<election::Site> ParseSiteText(absl::string_view text) {
  const auto is_id = [](absl::string_view id) {
    return id.size() <= 32 && id.find_first_not_of("0123456789abcdef") == absl::string_view::npos;
  };
  std::map<std::string, std::string> fields = SiteFields(text);
  election::Site site{.id = fields["id"]};
  election::ParseSuccessorText(fields["successor"], &site);
  const bool read = absl::SimpleAtoi(fields["turn"], &site.turn) &&
                    absl::SimpleAtoi(fields["end"], &site.end) &&
                    absl::SimpleAtob(fields["following"], &site.following);
  if (!read || site.turn < 0 || site.turn > election::kMaxTurn) return std::nullopt;
  if (site.id.empty() || !is_id(site.id) || !is_id(fields["successor"])) return std::nullopt;
  if (fields.count("claim") == 0) return site;
  // The id and the nonce go into the other site's record, where only their lengths keep them apart.
  const std::pair<std::string, std::string> claim = absl::StrSplit(fields["claim"], absl::MaxSplits(':', 1));
  const std::string& nonce = claim.second;
  int64_t turn = 0;
  if (!absl::SimpleAtoi(claim.first, &turn) || turn < 0 || turn > election::kMaxTurn) return std::nullopt;
  const bool is_nonce = is_id(nonce) && nonce.size() == election::kSiteIdDigits && nonce[0] != '0';
  if (site.id.size() != election::kSiteIdDigits || (turn == 0 ? !nonce.empty() : !is_nonce))
    return std::nullopt;
  site.claim = {turn, nonce};
  return site;
}

}  // namespace mainstay::engine

#endif  // MAINSTAY_LIB_ENGINE_SITE_TEXT_H_
