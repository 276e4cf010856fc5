// How the holder's database shows its cluster's Site to the other site: the parameter mainstay.site, such as
// "id=0f3a.. turn=2 following=yes successor=91c4.. end=50331808". The other site reads it where it gets the WAL,
// so nobody has to carry a token.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_SQL_SITE_TEXT_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_SQL_SITE_TEXT_H_

#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "lib/election/record.h"

namespace mainstay::engine::postgres {

std::string SiteText(const election::Site& site);  // "" for a cluster that has never followed
// Passes over names that it does not know.
std::optional<election::Site> ParseSiteText(absl::string_view text);

// A site's replication slot at its source, and its application_name there. The members' names would collide
// with those of a source that is a Mainstay cluster too.
inline constexpr char kSourceSlotPrefix[] = "mainstay_source_";
inline std::string SourceSlotName(const election::Site& site) { return kSourceSlotPrefix + site.id; }

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_SQL_SITE_TEXT_H_
