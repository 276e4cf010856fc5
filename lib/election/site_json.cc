#include "lib/election/site_json.h"

#include "lib/base/json_object.h"
#include "lib/base/result.h"
#include "lib/election/successor_text.h"

namespace mainstay::election {

void PutSite(const Site& site, OrderedJson* document) {
  if (site == Site{}) return;
  if (site.following) (*document)["v"] = kNewestFormat;
  (*document)["site"] = OrderedObject({{"id", site.id},
                                       {"since", site.since},
                                       {"following", site.following},
                                       {"turn", site.turn},
                                       {"successor", SuccessorText(site)},
                                       {"end", site.end},
                                       {"confirmed", site.confirmed},
                                       {"superseded", site.superseded}});
}

absl::StatusOr<Site> ReadSite(const JsonView& document) {
  constexpr size_t kMaxIdBytes = 32;
  Site site;
  if (!document.Has("site")) return site;
  MAINSTAY_ASSIGN_OR_RETURN(const JsonView from, document.Object("site"));
  MAINSTAY_ASSIGN_OR_RETURN(site.id, from.String("id", kMaxIdBytes));
  MAINSTAY_ASSIGN_OR_RETURN(site.since, from.Int("since", 0, INT64_MAX));
  MAINSTAY_ASSIGN_OR_RETURN(site.following, from.Bool("following"));
  MAINSTAY_ASSIGN_OR_RETURN(site.turn, from.Int("turn", 0, kMaxTurn));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string successor, from.String("successor", kMaxIdBytes));
  ParseSuccessorText(successor, &site);
  MAINSTAY_ASSIGN_OR_RETURN(site.end, from.Uint("end", UINT64_MAX));
  MAINSTAY_ASSIGN_OR_RETURN(site.confirmed, from.Bool("confirmed"));
  MAINSTAY_ASSIGN_OR_RETURN(site.superseded, from.Bool("superseded"));
  return site;
}

}  // namespace mainstay::election
