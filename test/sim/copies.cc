// People copy the second site while it follows: all its disks at one moment, with or without its lock. The copy
// starts at once or much later, follows the same source, and from then on meets the same faults and requests as
// its original. The first site names one of the two as its source. After the last fault, people remove the one
// that is behind.
#include <algorithm>
#include <utility>

#include "test/sim/world.h"

namespace mainstay::sim {

std::array<World*, 3> World::AllSites() {
  World& first = FirstSite();
  return {&first, first.second_.get(), first.copy_.get()};
}

void World::BeginCopy(const Fault& f) {
  World& first = FirstSite();
  if (copied_ || plan_.source != kMainstaySource) return;
  if (f.kind == FaultKind::copy_site) return first.CopySecondSite(f);
  if (first.copy_ != nullptr) first.NameAsSource((first.other_->copied_ ? first.second_ : first.copy_).get());
}

void World::CopySecondSite(const Fault& f) {
  // The copy of a cluster that accepts writes accepts them too, like that of any server.
  const auto may_open = [](const Node& n) { return n.db.exists && !n.durable.site.following; };
  const World& original = *second_;
  if (copy_ != nullptr || !has_source_ || !original.Following()) return;
  if (std::any_of(original.nodes_.begin(), original.nodes_.end(), may_open)) return;
  copy_ = std::make_shared<World>(original);
  World& copy = *copy_;
  copy.copied_ = true;
  copy.stats_ = {};
  copy.next_nonce_ += 1000000;  // its shims are other incarnations
  uint64_t stream = 100;
  for (Rng* rng : {&copy.net_, &copy.store_, &copy.eng_, &copy.db_, &copy.fault_, &copy.disk_, &copy.syn_})
    *rng = Rng(static_cast<uint64_t>(plan_.seed), stream++);
  for (StoreCall& call : copy.calls_) call.used = false;
  copy.Trace(-1, "WORLD the second site is copied");
  for (const Node& n : original.nodes_) {
    copy.KillNode(n.index);
    if (n.member) copy.Push(now_ + f.dur_ms * kMs, Ev::kNodeBack, n.index);
  }
  if ((f.r & 1) != 0) copy.DeleteLock();
}

void World::NameAsSource(World* site) {
  if (site == other_) return;
  Trace(-1, "PEOPLE name the %s as the source", site->copied_ ? "copy" : "original");
  other_ = site;
  for (Node& n : nodes_) n.db.link = {};
}

void World::KeepOneCopy() {
  if (copy_ == nullptr) return;
  const auto progress = [](const World& w) {
    std::pair<int64_t, bool> most{w.record_->site.turn, !w.Following()};
    for (const Node& n : w.nodes_)
      if (n.db.exists) most = std::max(most, {n.durable.site.turn, !n.durable.site.following});
    return most;
  };
  if (progress(*copy_) > progress(*second_)) std::swap(copy_, second_);
  NameAsSource(second_.get());
  copy_->Trace(-1, "PEOPLE remove this site");
  for (int m = 0; m < plan_.members; m++) copy_->KillNode(m);
  copy_->queue_.clear();
}

bool World::CopyStreamsAs(const std::string& id) {
  const auto streams = [&](const Node& n) { return n.db.running && n.db.Linked() && n.db.shown.id == id; };
  const std::array<World*, 3> sites = AllSites();
  return site_ != 0 && std::any_of(sites.begin() + 1, sites.end(), [&](const World* w) {
           return w != nullptr && w != this && std::any_of(w->nodes_.begin(), w->nodes_.end(), streams);
         });
}

// Member m begins to open, or to hand back, with the source's token.
void World::CheckTokenUse(int m) {
  const auto& admin = nodes_[m].state.admin;
  // A source whose record was put back may issue a turn again.
  if (site_ == 0 || other_->restored_ > 0 || other_->Foreign() || !admin || !admin->findings) return;
  const int64_t turn = admin->findings->source.site.turn;
  if (sites_->token_used_by.emplace(turn, Writer()).first->second != Writer())
    Fail("token_twice", "the site and its copy both use the token of turn " + std::to_string(turn));
}

}  // namespace mainstay::sim
