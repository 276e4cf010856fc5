// The holder's database shows its cluster's Site to the other site as the parameter mainstay.site.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_SQL_SITE_TEXT_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_SQL_SITE_TEXT_H_

#include <string>

#include "lib/election/record.h"
#include "lib/engine/site_text.h"

namespace mainstay::engine::postgres {

// A site's replication slot at its source, and its application_name there. The members' names would collide
// with those of a source that is a Mainstay cluster too.
inline constexpr char kSourceSlotPrefix[] = "mainstay_source_";
inline std::string SourceSlotName(const election::Site& site) { return kSourceSlotPrefix + site.id; }

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_SQL_SITE_TEXT_H_
