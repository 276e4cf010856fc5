// A source that is no Mainstay cluster: the database of member 0, without an agent. It stops and starts, fails
// over to a replica that lags, or is made a replica of the other site, and is promoted after that site's demotion.
#include <algorithm>

#include "test/sim/world.h"

namespace mainstay::sim {

using K = FaultKind;

void World::OpenForeign(Log from, bool branch) {
  Node& n = nodes_[0];
  Database& d = n.db;
  if (!d.exists) {
    n.node_up = true;
    NewData(0, next_nonce_++, {logs_.New({}), 100});
  } else if (branch) {
    d.newest = std::max(d.newest, logs_.Number(from)) + 1;
    d.log = {logs_.New(from, d.newest), from.end + 2};
    sites_->Note(d.log, Sites::kPromotion);
  }
  d.conn_to = -1;
  StartDb(0);
  d.writable = dirty_ = true;
  d.acked = 0;
  Trace(0, "SOURCE opens at %d/%llu", d.log.branch, static_cast<unsigned long long>(d.log.end));
  CheckSiteOpens(0);
  Push(now_ + kMs, Ev::kWrite, 0, -1, d.gen);
}

void World::StopForeign(bool clean) {
  Database& d = nodes_[0].db;
  if (clean) {
    d.log.end += 2;
    sites_->Note(d.log, Sites::kShutdown);
    for (int m = 0; m < plan_.members; m++)
      if (other_->nodes_[m].db.Linked() && !other_->nodes_[m].db.paused) other_->ReceiveLink(m);
  }
  KillDb(0, false);
}

void World::BeginForeign(const Fault& f) {
  Database& d = nodes_[0].db;
  if (!d.writable) return;
  StopForeign(f.kind == K::source_stop || f.kind == K::source_follows);
  if (f.kind == K::source_fork) {
    OpenForeign({d.log.branch, d.log.end - std::min<uint64_t>(d.log.end - 100, f.r % 60)}, true);
  } else if (f.kind == K::source_follows) {
    d.conn_to = kTheSource;
    StartDb(0);
  }
}

// A stopped source starts again, whatever people have vouched for. A replica is pointed at the other site's holder,
// and opens again if that site has closed for it, or will not open.
void World::PutForeignRight() {
  Database& d = nodes_[0].db;
  if (d.writable) return;
  if (!d.running) return OpenForeign({}, false);
  const int p = other_->Primary();
  const Node& holder = other_->nodes_[p];
  if (d.link.to != p) d.link = {};
  if (holder.db.writable && !d.Linked()) d.log = holder.db.log;  // rewound or cloned
  const bool closed =
      other_->Following() && holder.db.leads && !holder.state.admin && !holder.state.next_site;
  const bool handed_over = closed && other_->record_->site.confirmed && logs_.Contains(d.log, holder.db.log);
  const bool given_up = sites_->writer == site_ && live_phase_ && now_ > live_since_ + 30 * kSec &&
                        (closed || !holder.db.exists);
  if (sites_->writer == site_ ? given_up : handed_over) OpenForeign(d.log, true);
}

}  // namespace mainstay::sim
