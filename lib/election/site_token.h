// The token by which one site hands over to another (rules X1 and X4: docs/ARCHITECTURE.md).
//
// All that a site stores can be copied, so the token cannot be addressed to anything on its disks or in its lock.
// The site that issued it decides who uses it:
//
//   offered   `demote` has recorded it, and every member has stored that (demote.confirm)
//   claimed   `promote` at the other site shows a nonce of its standby leader's incarnation (source.claim)
//   granted   the first claim is recorded, stored by all members that answer, and never replaced (source.grant)
//   used      that incarnation opens, or hands back (promote.start, demote.start)
#ifndef MAINSTAY_LIB_ELECTION_SITE_TOKEN_H_
#define MAINSTAY_LIB_ELECTION_SITE_TOKEN_H_

#include <cstdint>
#include <optional>
#include <string>

#include "lib/base/time.h"
#include "lib/election/state.h"

namespace mainstay::election {

// What the source's token is to this member, which needs a record.
enum class Token : uint8_t {
  kNone,       // there is none, or its turn has passed
  kOffered,    // it can be claimed
  kOurs,       // it can be used
  kTaken,      // it was granted to another incarnation
  kOtherSite,  // it knows no claims, and names another site
};
Token TokenOf(const State& state, const SourceReport& source);

inline constexpr char kSourceCannotGrant[] =
    "the source's standby leader runs an older agent, which cannot grant its handover; upgrade it, or run "
    "`mainstay switchover` there";

std::string ClaimNonce(const State& state);

// The first recorded member that is not known to have stored the record's site; "" if all have. With a time, only
// those count that answer then.
Name UnawareMember(const State& state, std::optional<MonoTime> answering_at = std::nullopt);

// A member has stored a later site than this one, which is of an outdated record and may lack a grant.
bool LaterSiteKnown(const State& state, const Site& site);

// For the record that begins a term: an offer must not outlive a grant that was lost with the last record.
void WithdrawDoubtfulOffer(const State& state, MonoTime now, Site* site);

// For a standby leader's status: what to do about a token, or what delays a grant; "" if there is nothing.
std::string HandoverAdvice(const State& state, MonoTime now);

// This site has just handed over. No site accepts writes until a probe brings the claim, so probe often.
bool ExpectsClaim(const State& state, MonoTime now);

}  // namespace mainstay::election

#endif  // MAINSTAY_LIB_ELECTION_SITE_TOKEN_H_
