// Draws a plan from a seed and a profile.
#include <algorithm>

#include "test/sim/profiles.h"
#include "test/sim/rng.h"

namespace mainstay::sim {
namespace {

using K = FaultKind;

const Profile& Get(const std::string& name) {
  for (const Profile& p : AllProfiles())
    if (name == p.name) return p;
  return AllProfiles().front();
}

int PickBit(Rng& r, int mask) {
  for (;;) {
    const int b = static_cast<int>(r.Below(3));
    if (mask >> b & 1) return b;
  }
}

int64_t Sometimes(Rng& r, int64_t chance_pm, int64_t lo, int64_t hi) {
  return r.Chance(chance_pm) ? r.Between(lo, hi) : 0;
}

void DrawNoise(Rng& r, int noise, Plan* p) {
  if (noise == 0) return;
  const int64_t often = noise == 1 ? 200 : 500;
  p->rate_ppm = Sometimes(r, 700, 1, 990);
  p->msg_us = r.Between(200, r.Chance(200) ? 40000 : 2000);
  p->msg_loss_pm = Sometimes(r, often, 1, 100);
  p->msg_dup_pm = Sometimes(r, often, 1, 100);
  p->msg_slow_pm = Sometimes(r, often, 1, 50);
  p->store_us = r.Between(1000, r.Chance(200) ? 60000 : 6000);
  p->store_lost_pm = Sometimes(r, often, 1, 60);
  p->store_mute_pm = Sometimes(r, often, 1, 60);
  p->store_zombie_pm = Sometimes(r, often, 1, 40);
  p->store_409_pm = Sometimes(r, often / 2, 1, 20);
  p->store_slow_pm = Sometimes(r, often, 1, 60);
  p->watch_us = r.Between(1000, 100000);
  p->watch_loss_pm = Sometimes(r, often, 10, 1000);
  p->wal_us = r.Between(150, r.Chance(200) ? 20000 : 1500);
  p->wal_slow_pm = Sometimes(r, often, 1, 40);
  p->engine_fail_pm = Sometimes(r, often, 1, 60);
  p->settle_us = r.Between(1000, 200000);
  p->kill_us = r.Between(3000, 60000);
  p->start_ms = r.Between(80, 700);
  p->promote_us = r.Between(20000, 200000);
}

// What the disks do. Drawn apart, so that the rest of a run does not depend on it.
void DrawStorage(uint64_t seed, const Profile& f, Plan* p) {
  Rng r(seed, 79);
  if (!r.Chance(f.storage_pm)) return;
  p->copy_ms = r.Between(100, 8000);
  if (!f.volatile_data) {
    p->replay_ups = r.Between(400, f.replay_ms > 8000 ? 700 : 4000);
    p->checkpoint = std::min<int64_t>(p->replay_ups * r.Between(f.replay_ms / 10, f.replay_ms) / 1000, 9000);
    p->sees_end = r.Chance(500);
    p->keep_log = Sometimes(r, 500, 500, 8000);
  }
  const K kinds[] = {K::power_cut, K::power_cut, K::disk_full, K::replay_held};
  for (int64_t n = p->faults_ms * 2 / 60000; n > 0; n--) {
    Fault x;
    x.kind = kinds[r.Below(std::size(kinds))];
    x.at_ms = static_cast<int32_t>(r.Between(f.first_ms, p->faults_ms));
    x.dur_ms = static_cast<int32_t>(r.Between(1000, 30000));
    x.r = static_cast<uint32_t>(r.Next());
    x.target = static_cast<int8_t>(-1 - static_cast<int>(r.Below(4)));
    if (x.target == kMomentTarget) x.target = static_cast<int8_t>(kPrimaryTarget);
    p->faults.push_back(x);
  }
}

void DrawUpgrades(uint64_t seed, Plan* p) {
  Rng r(seed, 80);
  p->upgrade_ms = r.Between(200, r.Chance(200) ? 12000 : 3000);
  p->upgrade_fail_pm = Sometimes(r, 500, 50, 400);
  if (r.Chance(600)) p->hold_ms = Sometimes(r, 850, 1000, 30000);
}

void DrawCluster(Rng& r, const Profile& f, Plan* p) {
  p->members = r.Between(f.members_lo, f.members_hi);
  p->durability = PickBit(r, f.durability);
  p->takeover = PickBit(r, f.takeover);
  p->volatile_data = f.volatile_data;
  p->sync_count = r.Chance(250) ? 2 : 1;
  p->failsafe = r.Chance(600);
  p->fast = r.Chance(f.fast_pm);
  p->write_us = r.Between(20000, p->fast ? 120000 : 300000);
  p->wal_timeout_ms = p->fast ? r.Between(1000, 3000) : r.Between(2000, 8000);
  p->rewind_ms = r.Between(300, 2000);
  p->clone_ms = r.Between(800, 6000);
  p->initial = p->members > 2 && r.Chance(150) ? p->members - 1 : p->members;
  p->no_failover = p->members > 2 && r.Chance(80) ? 1 << (p->members - 1) : 0;
  // What only such a member still has would be waited for, for ever: people's work.
  if (f.volatile_data) p->no_failover = 0;
  p->sync_count = std::min(
      p->sync_count, p->members - 1 - (p->no_failover != 0 ? 1 : 0));  // strict could never write otherwise
  p->priority = r.Chance(200) ? 1 << r.Below(static_cast<uint32_t>(p->members)) : 0;
  p->faults_ms = r.Between(f.seconds_lo, f.seconds_hi) * 1000;
}

int32_t DrawDuration(Rng& r, const Plan& p) {
  const int64_t lease = p.fast ? 3000 : 10000;
  switch (r.Below(4)) {
    case 0:
      return static_cast<int32_t>(r.Between(20, 500));
    case 1:
      return static_cast<int32_t>(r.Between(lease / 10, lease / 2));
    case 2:
      return static_cast<int32_t>(r.Between(lease / 2, lease * 2));
    default:
      return static_cast<int32_t>(r.Between(lease, lease * 4));
  }
}

Fault DrawFault(Rng& r, const Profile& f, const std::vector<Weight>& weights, int total, const Plan& p) {
  Fault x;
  int w = static_cast<int>(r.Below(static_cast<uint32_t>(total)));
  Weight chosen{};
  for (const Weight& e : weights) {
    chosen = e;
    if ((w -= e.weight) < 0) break;
  }
  x.kind = chosen.kind;
  x.at_ms = static_cast<int32_t>(r.Between(f.first_ms, p.faults_ms));
  x.dur_ms = DrawDuration(r, p);
  x.r = static_cast<uint32_t>(r.Next());
  x.target = static_cast<int8_t>(r.Below(static_cast<uint32_t>(p.members)));
  if (r.Chance(450)) x.target = static_cast<int8_t>(-1 - static_cast<int>(r.Below(4)));
  if (r.Chance(f.aimed_pm)) {
    x.trigger = f.moments.empty() ? static_cast<Moment>(1 + r.Below(kDrawnMoments - 1))
                                  : f.moments[r.Below(static_cast<uint32_t>(f.moments.size()))];
    x.delay_ms = r.Chance(500) ? static_cast<int32_t>(r.Below(5))
                               : static_cast<int32_t>(r.Below(r.Chance(500) ? 100 : 1000));
    if (r.Chance(500)) x.target = static_cast<int8_t>(kMomentTarget);
  } else if (x.target == kMomentTarget) {
    x.target = static_cast<int8_t>(kPrimaryTarget);
  }
  if (chosen.at != Moment::none) {
    x.trigger = chosen.at;
    x.target = static_cast<int8_t>(chosen.target != 0 ? chosen.target : kMomentTarget);
    x.delay_ms = static_cast<int32_t>(r.Below(r.Chance(700) ? 8 : 100));
  } else if (chosen.target != 0) {
    x.trigger = Moment::none;
    x.target = static_cast<int8_t>(chosen.target);
  }
  if (chosen.r != 0) x.r = chosen.r;
  if (chosen.hi_ms > 0) x.dur_ms = static_cast<int32_t>(r.Between(chosen.lo_ms, chosen.hi_ms));
  return x;
}

}  // namespace

Plan MakePlan(uint64_t seed, const std::string& name) {
  const Profile& f = Get(name);
  Rng r(seed, 77);
  Plan p;
  p.seed = static_cast<int64_t>(seed);
  p.profile = f.name;
  DrawCluster(r, f, &p);
  DrawNoise(r, f.noise == 2 ? static_cast<int>(r.Below(3)) : f.noise, &p);
  Rng ends(seed, 78);
  if (ends.Chance(f.gone_pm)) p.gone = 1 + static_cast<int64_t>(ends.Below(3));
  if (seed % 4 == 0) p.dead_node_ms = 0;
  if (seed % 17 == 16) p.restore_ms = 8000;  // the cluster begins with a restore, long enough to meet faults
  std::vector<Weight> weights;
  int total = 0;
  for (const Weight& w : f.weights) {
    if (f.swarm && r.Chance(500)) continue;
    weights.push_back(w);
    total += w.weight;
  }
  const int64_t count = total == 0 ? 0 : p.faults_ms * f.per_minute * r.Between(4, 16) / 10 / 60000;
  for (int64_t i = 0; i < count; i++) p.faults.push_back(DrawFault(r, f, weights, total, p));
  for (int64_t m = p.initial; m < p.members; m++) {
    Fault x;
    x.kind = K::add_member;
    x.target = static_cast<int8_t>(m);
    x.at_ms = static_cast<int32_t>(r.Between(5000, p.faults_ms));
    p.faults.push_back(x);
  }
  DrawStorage(seed, f, &p);
  if (f.upgrades) DrawUpgrades(seed, &p);
  if (f.mixed) p.older = ends.Below(1u << p.members);
  p.source = f.source;
  for (Fault& x : p.faults) {
    if (p.source == kMainstaySource) x.site = static_cast<int>(ends.Below(2));
    if (p.source == kForeignSource) x.site = x.kind < K::source_stop ? 1 : 0;
  }
  std::stable_sort(p.faults.begin(), p.faults.end(),
                   [](const Fault& a, const Fault& b) { return a.at_ms < b.at_ms; });
  return p;
}

std::vector<std::string> ProfileNames() {
  std::vector<std::string> out;
  for (const Profile& p : AllProfiles()) out.emplace_back(p.name);
  return out;
}

bool HasProfile(const std::string& name) {
  for (const Profile& p : AllProfiles())
    if (name == p.name) return true;
  return false;
}

}  // namespace mainstay::sim
