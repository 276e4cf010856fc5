// Tells a dead node from a stalled primary, so that a quorum takeover can begin before the suspicion time is
// over. A kernel takes connections for a process that stands still; a dead node takes none. This only decides
// when a takeover is tried. What makes it safe is the freeze, as always (rules Q1-Q4).
#include <algorithm>

#include "lib/election/core_internal.h"

namespace mainstay::election {
namespace {

// One miss may be a lost packet, or the port of an agent that restarts.
constexpr int kProbesToAgree = 2;

// Whatever came from the holder well after the first miss shows that it lives and that only new connections
// fail. What it sent just before it died may arrive a little later.
bool HeardSince(const State& s) {
  const Peer* holder = FindPeer(s, s.view->holder_name);
  const MonoTime heard = std::max({s.seen_at, StreamAt(s), holder == nullptr ? MonoTime() : holder->at});
  return heard > s.silence.since + s.set->dead_node / kNodeProbes;
}

void CountMiss(Context& c, const NodeProbed& e) {
  State& s = c.s;
  if (s.silence.member != e.member || s.silence.epoch != s.view->epoch)
    s.silence = {.member = e.member, .epoch = s.view->epoch, .since = e.sent_at};
  if (s.silence.probes == kNodeProbes) return;
  if (++s.silence.probes == kNodeProbes) s.silence.dead_at = c.now;
  // A holder that is only cut off from its voters shows by the lock that it lives. It does so several times,
  // because they may begin to miss it earlier or later.
  if (s.lead && s.silence.probes % kProbesToAgree == 0) s.next_renew = std::min(s.next_renew, c.now);
}

}  // namespace

const Member* NodeToProbe(const State& s) {
  if (s.set->dead_node <= Duration{} || !QuorumTakeover(s)) return nullptr;
  const Record& r = *s.view;
  if (r.paused || r.release.released) return nullptr;
  // All voters must agree, so the holder needs to watch only one.
  return r.FindMember(r.holder_name == s.set->self.name ? r.voters.front() : r.holder_name);
}

bool NodeIsSilent(const State& s) {
  return s.silence.probes >= kProbesToAgree && NodeToProbe(s) != nullptr &&
         s.silence.member == s.view->holder_name && s.silence.epoch == s.view->epoch && !HeardSince(s);
}

// One observer's misses show how long the node has been silent; the others', that it is not this one's link.
bool NodeIsDead(const State& s, MonoTime now) {
  if (s.silence.probes < kNodeProbes || !NodeIsSilent(s)) return false;
  return std::all_of(s.view->members.begin(), s.view->members.end(), [&](const Member& m) {
    if (m.name == s.set->self.name || m.name == s.view->holder_name) return true;
    const Peer* p = FindPeer(s, m.name);
    if (p == nullptr || !PeerFresh(s, *p, now)) return !s.view->HasVoter(m.name);
    return p->report.node_silent && p->report.record_epoch == s.view->epoch;
  });
}

void IngestNodeProbed(Context& c, const NodeProbed& e) {
  State& s = c.s;
  const bool was_silent = NodeIsSilent(s);
  const Member* probed = NodeToProbe(s);
  if (e.answered || probed == nullptr) {
    s.silence = {};
  } else if (probed->name == e.member) {
    CountMiss(c, e);
  }
  // The holder gets this report too. If it answers on the connection that exists, it has been heard.
  if (NodeIsSilent(s) != was_silent) c.out.push_back(Notify{});
}

}  // namespace mainstay::election
