// Site::successor and Site::grantee as one value, for the record, the state file and the other site: the 16 hex
// digits of the successor, then those of the grantee, or 16 zeros while there is none. An agent without claims
// keeps and shows that value unchanged, and takes it for another site's id. So it can neither use such a token
// nor undo a grant.
#ifndef MAINSTAY_LIB_ELECTION_SUCCESSOR_TEXT_H_
#define MAINSTAY_LIB_ELECTION_SUCCESSOR_TEXT_H_

#include <string>

#include "lib/election/record.h"

namespace mainstay::election {

inline constexpr size_t kSiteIdDigits = 16;  // also of a Claim::nonce

inline std::string SuccessorText(const Site& site) {
  if (!site.grantee) return site.successor;
  return site.successor + (site.grantee->empty() ? std::string(kSiteIdDigits, '0') : *site.grantee);
}

inline void ParseSuccessorText(const std::string& text, Site* site) {
  site->successor = text;
  site->grantee.reset();
  if (text.size() != 2 * kSiteIdDigits) return;
  site->successor.resize(kSiteIdDigits);
  const bool granted = text.find_first_not_of('0', kSiteIdDigits) != std::string::npos;
  site->grantee = granted ? text.substr(kSiteIdDigits) : "";
}

// The token waits for a claim.
inline bool Offers(const Site& site) { return site.grantee && site.grantee->empty(); }
inline bool Granted(const Site& site) { return site.grantee && !site.grantee->empty(); }

}  // namespace mainstay::election

#endif  // MAINSTAY_LIB_ELECTION_SUCCESSOR_TEXT_H_
