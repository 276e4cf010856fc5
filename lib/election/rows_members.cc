// The primary records new or changed members (row primary.members), and raises the epoch above what a member
// promised to an abandoned takeover, or saw in a record that is gone (row primary.raise).
#include <algorithm>
#include <utility>

#include "lib/election/rows_internal.h"

namespace mainstay::election {

// The record needs an early update: a member joined, its data or address changed,
// or the system identifier became known.
bool MembersChanged(const Context& c) {
  const State& s = c.s;
  if (!MayWrite(c) || s.phase != Phase::kPrimary) return false;
  if (c.now < s.renewed_at + c.set().retry) return false;
  if (s.view->cluster_id.empty() && !s.db.system_id.empty()) return true;
  for (const Peer& p : s.peers) {
    if (!PeerFresh(s, p, c.now) || p.report.self.name.empty()) continue;
    if (!p.report.system_id.empty() && !OfCluster(*s.view, p.report.system_id)) continue;
    const Member* m = s.view->FindMember(p.report.name);
    if (m == nullptr ? s.view->members.size() < kMaxMembers : *m != ReportedMember(s, p.report)) return true;
  }
  return false;
}

bool RaiseNeeded(const Context& c) {
  const State& s = c.s;
  if (!MayWrite(c) || s.phase != Phase::kPrimary || !EngineIdle(s) || c.now < s.renewed_at + c.set().retry)
    return false;
  return std::any_of(s.peers.begin(), s.peers.end(), [&](const Peer& p) {
    if (!PeerFresh(s, p, c.now)) return false;
    if (p.report.record_epoch <= s.view->epoch) return p.report.promised > s.view->epoch;
    // It takes this record for an old one. In `async` that happens when the lock was deleted while the two were
    // apart. With a sync set an old record was put back, and that member may have writes that must not be lost.
    const std::string& id = p.report.system_id;  // it may have missed an upgrade too
    const bool ours = id.empty() || id == s.view->cluster_id || id == s.view->upgrade.former_id;
    // Nor may it forget a promotion or a demotion.
    return !SyncMode(s) && ours && !p.report.leads && p.report.site_since.value_or(0) <= s.view->site.since;
  });
}

void ActRaise(Context& c) {
  Record r = NextRecord(c);
  // Above all that was promised or seen: a promise of that very epoch may have been given to one candidate alone.
  r.epoch = NextEpoch(c.s);
  c.facts = "epoch " + std::to_string(c.s.view->epoch) + " -> " + std::to_string(r.epoch);
  c.s.memory.max_epoch = std::max(c.s.memory.max_epoch, r.epoch);
  Write(c, std::move(r), Purpose::kAcquire);
}

}  // namespace mainstay::election
