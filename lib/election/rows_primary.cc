// A crashed, hung or demoted primary: failover or restart in place (rows primary.*).
#include <algorithm>
#include <string_view>

#include "lib/election/rows_internal.h"

namespace mainstay::election {

bool Dead(const State& s) { return s.db.state == DbState::kDead || s.db.state == DbState::kStopped; }

// A database that fails moments after it was opened counts as a failed opening.
static bool JustOpened(const Context& c) { return c.now - c.s.opened_at < c.set().suspicion; }

// Enough voters are alive to take over at once. They need not stream: the exit of a server with many backends is
// reported only after its standbys have lost their streams.
static bool SuccessorReady(const Context& c) {
  const State& s = c.s;
  if (s.view->voters.empty() || s.view->paused || !c.set().database) return false;
  int32_t ready = 0;
  for (const Name& v : s.view->voters) {
    const Peer* p = FindPeer(s, v);
    if (p == nullptr || !PeerFresh(s, *p, c.now)) continue;
    const PeerReport& r = p->report;
    if (r.can_vote || (r.db_running && !r.fenced && !r.self.no_failover && OnLineage(s, r.position))) ready++;
  }
  return ready >= s.view->freeze;
}

bool Crashed(const Context& c) {
  return c.set().database && c.s.open_epoch != 0 && Dead(c.s) && EngineIdle(c.s) && !c.s.view->paused;
}

// While the lock's store is down the lock cannot be released, so restarting in place beats a failover.
bool CrashFailover(const Context& c) {
  return Crashed(c) &&
         ((SuccessorReady(c) && c.s.store_failures == 0) || c.s.restarts.count >= 3 || c.set().volatile_data);
}

void ActCrashFailover(Context& c) {
  State& s = c.s;
  c.facts = c.set().volatile_data   ? "in-memory data lost; the most up-to-date replica takes over"
            : s.restarts.count >= 3 ? "restarted in place 3 times already"
                                    : "enough voters are alive: " + std::to_string(s.view->voters.size());
  s.open_epoch = 0;
  s.db.writable = false;
  s.restarts.count = 0;
  SetPhase(c, Phase::kReleasing);
  s.demotion->failed_early = JustOpened(c);
  s.next_attempt = c.now + c.set().freeze_wait * 2;
}

void ActReopen(Context& c) {
  State& s = c.s;
  s.open_epoch = 0;
  s.db.writable = false;
  if (c.now - s.restarts.since > c.set().lease * 6) s.restarts = Restarts{c.now, 0};
  s.restarts.count++;
  c.facts = "try " + std::to_string(s.restarts.count);
  SetPhase(c, Phase::kOpening);
  s.opening->in_place = true;
}

static bool CouldLead(const Context& c, const Peer& p) {
  const PeerReport& r = p.report;
  return PeerFresh(c.s, p, c.now) && r.db_running && !r.empty && !r.self.no_failover &&
         OnLineage(c.s, r.position);
}

// The member could take over with this term's data: it streams, or it has all that the primary was last
// seen to have (a replica gives up its link to a primary that is silent for long).
static bool IsComplete(const Context& c, const Peer& p) {
  return CouldLead(c, p) && (p.report.can_vote || p.report.position.offset >= c.s.db.offset);
}

static bool AnotherIsComplete(const Context& c) {
  return std::any_of(c.s.peers.begin(), c.s.peers.end(), [&](const Peer& p) { return IsComplete(c, p); });
}

// The member has written since this one's storage stalled, and many times faster. Volumes that are throttled
// alike differ by less. An older agent does not measure, and counts as better off.
static bool IsBetterOff(const Peer& p, const StorageStall& stall) {
  constexpr int kTimesFaster = 10;
  const std::optional<StorageReport>& theirs = p.report.storage;
  return !theirs.has_value() ||
         (theirs->age <= p.at - stall.since && theirs->longest <= stall.longest / kTimesFaster);
}

// A takeover needs as many working volumes as it must freeze voters.
static bool SuccessorIsBetterOff(const Context& c, const StorageStall& stall) {
  const State& s = c.s;
  const bool any = !SyncMode(s);  // with a sync set and no voters, only this member may take over
  const auto better = std::count_if(s.peers.begin(), s.peers.end(), [&](const Peer& p) {
    const bool fits = c.set().volatile_data ? IsComplete(c, p) : CouldLead(c, p);
    return fits && (any || s.view->HasVoter(p.report.name)) && IsBetterOff(p, stall);
  });
  return better >= std::max(s.view->freeze, 1);
}

// A kill would only add a recovery or a full resync on the slow storage. The load that keeps a volume busy moves
// with the role, so it proves nothing that an idle successor's volume is quick.
static bool WaitsForStorage(const Context& c) {
  const DbReport& db = c.s.db;
  return db.state == DbState::kRunning && db.verdict == Verdict::kHung && db.stall.has_value() &&
         (db.stall->busy || !SuccessorIsBetterOff(c, *db.stall));
}

// If the primaries before this one failed too, the cause probably moves with the role, such as a command that
// a client sends again. Each of them makes the next kill wait longer.
static MonoTime NextKillAt(const State& s) {
  constexpr int64_t kLeasesPerFailure = 8;
  return s.opened_at +
         LeaseWait(s) * kLeasesPerFailure * static_cast<int64_t>(s.view->failed_openings.size());
}

static bool HasNeededData(const Context& c) {
  return c.set().volatile_data && c.s.db.state == DbState::kRunning &&
         (!AnotherIsComplete(c) || c.now < NextKillAt(c.s));
}

bool MustNotKill(const Context& c) { return HasNeededData(c) || WaitsForStorage(c); }

static bool OpenButHung(const Context& c) {
  return c.set().database && c.s.open_epoch != 0 && c.s.db.verdict == Verdict::kHung && EngineIdle(c.s) &&
         !c.s.view->paused;
}

bool Hung(const Context& c) { return OpenButHung(c) && !MustNotKill(c); }

static std::string DescribeStorage(const Context& c, const StorageStall& stall) {
  std::string out = "a write takes " + Seconds(stall.longest) + " here";
  for (const Peer& p : c.s.peers) {
    if (PeerFresh(c.s, p, c.now) && p.report.storage.has_value())
      out += ", " + Seconds(p.report.storage->longest) + " on " + p.report.name;
  }
  return stall.busy ? out + "; this volume is working through a backlog" : out;
}

void ActHung(Context& c) {
  if (c.s.db.stall.has_value()) c.facts = DescribeStorage(c, *c.s.db.stall);
  GiveUp(c, "the database hung");
  // With in-memory data every hang counts: it tells the next primary, for NextKillAt.
  c.s.demotion->failed_early = JustOpened(c) || c.set().volatile_data;
}

// These two are reported once, until another decision was made.
bool HungByStorage(const Context& c) {
  return OpenButHung(c) && WaitsForStorage(c) && std::string_view(c.s.last_reason) != "primary.slow-storage";
}

void ActHungByStorage(Context& c) { c.facts = DescribeStorage(c, c.s.db.stall.value_or(StorageStall{})); }

bool HungButNeeded(const Context& c) {
  return OpenButHung(c) && HasNeededData(c) && !WaitsForStorage(c) &&
         std::string_view(c.s.last_reason) != "primary.spared";
}

void ActHungButNeeded(Context& c) {
  c.facts = AnotherIsComplete(c)
                ? "the last failover did not help; the next one is in " + Seconds(NextKillAt(c.s) - c.now)
                : "no other member has all data";
}

// Only an in-memory database can become a replica while it runs.
bool Demoted(const Context& c) {
  const State& s = c.s;
  const bool answers = s.db.verdict == Verdict::kOk || s.db.verdict == Verdict::kSaturated;
  return c.set().volatile_data && s.open_epoch != 0 && s.db.state == DbState::kRunning && answers &&
         !s.db.writable && !s.standby_leader && EngineIdle(s) && !s.view->paused;
}

// The promotion checks that the process still has this term's data; if not, open.failed releases the lock.
void ActDemoted(Context& c) {
  c.s.open_epoch = 0;
  SetPhase(c, Phase::kOpening);
}

}  // namespace mainstay::election
