// Bugs that can be injected into the core or the models, some known from other elections
// (docs/SIMULATION.md). The simulation is tested by switching each on and finding a violation. In the product
// InjectedBug() is a constant false;
// only the target mainstay_election_bugs is built with MAINSTAY_INJECTED_BUGS.
#ifndef MAINSTAY_LIB_ELECTION_INJECTED_BUG_H_
#define MAINSTAY_LIB_ELECTION_INJECTED_BUG_H_

#include <cstdint>

namespace mainstay::election {

enum class Bug : uint8_t {
  kNone,
  kRespTime,           // permission counted from the answer (client-go)
  kReadGrant,          // reading a record that names me extends the permission
  kCreateNow,          // a missing record is created and acted on at once (client-go)
  kFastPath,           // an expired holder renews without reading
  kReleaseBeforeStop,  // the lock is released before the database stopped
  kReleaseBlind,       // an expired holder writes its release against a version it just read
  kReleasePost,        // a release may create the record
  kWaitCreate,         // waits L of absence, then creates and acts
  kOwnName,            // trusts a record naming it after a lapse, whatever its version
  kNoCas,              // world: the store ignores the version
  kDupId,              // world: one identity for two incarnations
  kTooShort,           // candidates wait less than H + K
  kNoShim,             // world: no shim kills at the deadline
  kDropBeforeRecord,   // the database stops waiting before the record says so
  kNoCatchup,          // the record relies on a standby that has not caught up
  kStartLoose,         // a primary reopened under its own lease ignores the recorded sync set
  kIgnoreRecord,       // a candidate ignores the sync set of the record
  kNoSup,              // a frozen or promoted member streams before it read a newer holder
  kSupLost,            // world: that memory is lost when the agent restarts
  kKeepLead,           // a holder continues after reading a record that another member released or holds
  kGrowGucFirst,       // the database names a new standby before the record
  kReloadLag,          // world: SetSync answers before walsenders reread
  kFewer,              // freezes one voter fewer than needed
  kNotBest,            // any frozen member may take over, not only the one with the longest log
  kForget,             // world: a freeze promise is not synced to disk: lost when the machine dies
  kSoleFirst,          // acknowledges alone before the record says "no voters"
  kReread,             // a freeze outlives the version it was judged against
  kLineage,            // positions of other lineages count
  kKeepActing,         // keeps acting after reading a foreign holder, until its permission ends
  kNoPause,            // no pause between openings that fail everywhere
  kOpenAlone,          // a new primary opens without standbys
  kNoTermStart,        // a voter takes over although it has less than its term began with
  // Wrong assumptions that the real engines once made (world):
  kReplayedIsAll,    // after a start, how far the log was replayed counts as its end
  kOpenInTime,       // an opening is given up at a fixed deadline, however much log is left to replay
  kNumberIsHistory,  // the same timeline number counts as the same history
  kLogIsThere,       // a standby counts as following although the primary no longer has the log it needs
  kCopyInMemory,     // a copy counts before it is on the disk
  kFullIsSaved,      // what did not fit on a full disk counts as saved
  // Between two sites:
  kEarlyToken,  // the token is shown before every member has stored the demotion
  kTokenTwice,  // a token counts whatever its turn
  kAnyEnd,      // a member takes over without the end of the log that was handed over
  kAnyGrantee,  // a granted token counts for every incarnation
  // In a major upgrade:
  kEarlySwap,    // the upgraded data are put in place as soon as the write that names them is sent
  kFormerLeads,  // a member with the whole former log takes over as if nothing had been written since
  kFormerAlone,  // without a record, former data take over although a member is missing
  kHeldFollows,  // the held member upgrades its data like the others
  kHoldAny,      // a member is held whatever its position
  // With volumes that come back as older snapshots:
  kTrustsVolume,  // a member's data count as what they were before it restarted
  kCount,
};

#ifdef MAINSTAY_INJECTED_BUGS
extern thread_local Bug g_injected_bug;
inline bool InjectedBug(Bug m) { return g_injected_bug == m; }
#else
constexpr bool InjectedBug(Bug) { return false; }
#endif

}  // namespace mainstay::election

#endif  // MAINSTAY_LIB_ELECTION_INJECTED_BUG_H_
