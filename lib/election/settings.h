// The election's settings (lease duration, timeouts, durability) and the check that the timings are safe.
#ifndef MAINSTAY_LIB_ELECTION_SETTINGS_H_
#define MAINSTAY_LIB_ELECTION_SETTINGS_H_

#include <string>
#include <vector>

#include "lib/base/time.h"
#include "lib/election/record.h"

namespace mainstay::election {

enum class Takeover : uint8_t {
  kQuorum,  // guarded and strict: take over as soon as the old primary's synchronous standbys are frozen
  kLease,   // always wait until the lease has run out
};

struct Settings {
  std::string cluster;
  std::string identity;  // "<name>_<uid>_<nonce>": unique for each run of the agent
  Member self;           // name, addresses, tags
  // The other members that the configuration names; they are asked before a bootstrap.
  std::vector<Name> expected;

  // Timing. H/(1-rho) + K <= L/(1+rho), else CheckTiming refuses (docs/ARCHITECTURE.md).
  // L: how long candidates wait on an unchanged record.
  Duration lease = std::chrono::milliseconds(10000);
  // H: the holder's permission, counted from before the renewal was sent.
  Duration validity = std::chrono::milliseconds(7500);
  // K: upper bound on the time from the deadline until the database can acknowledge nothing.
  Duration fence = std::chrono::milliseconds(2000);
  Duration renew = std::chrono::milliseconds(2000);  // between renewals
  // S: how long lock and stream must be silent before a quorum takeover.
  Duration suspicion = std::chrono::milliseconds(3000);
  Duration freeze_wait = std::chrono::milliseconds(1000);  // how long a candidate waits for frozen positions
  // A standby that has not streamed for this long leaves the sync set.
  Duration sync_patience = std::chrono::milliseconds(1000);
  Duration handover = std::chrono::milliseconds(10000);  // a switchover not finished by then is rolled back
  Duration retry = std::chrono::milliseconds(250);       // base of back-offs
  double rho = 1e-3;                                     // bound on the clocks' rate error

  Durability durability = Durability::kGuarded;  // requested
  int32_t sync_count = 1;                        // k: standbys that acknowledge each write
  Takeover takeover = Takeover::kQuorum;
  bool failsafe = true;
  bool database = true;  // false: a bare leader election without data (the library's Elector)
  // Redis: the data live in the database's memory. After a restart they may be older than what it
  // acknowledged and than what its replicas have. So it is never reopened in place after a crash: the lock is
  // released and the most up-to-date member takes over.
  bool volatile_data = false;
  // A quorum takeover need not wait for S if the holder's node answers no connection attempt for this long
  // (NodeToProbe in core.h). 0: it always waits.
  Duration dead_node = std::chrono::milliseconds(800);
  // The bootstrap is a restore, with which the member that has begun it can go on after an interruption.
  bool bootstrap_resumes = false;
  // The configuration names an outside source. A new cluster then begins as its follower.
  bool has_source = false;
  // How long a member keeps the data from before a major upgrade. 0: none does.
  Duration upgrade_hold = std::chrono::hours(1);
};

// "" when safe; otherwise the arithmetic and the remedy, one line for each problem.
std::string CheckTiming(const Settings& settings);

}  // namespace mainstay::election

#endif  // MAINSTAY_LIB_ELECTION_SETTINGS_H_
