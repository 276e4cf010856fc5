// `swarm` draws its own set of faults for each run (a run that has everything hides what a run with three things
// shows); the other profiles aim at one subject or at one injected bug.
#include "test/sim/profiles.h"

namespace mainstay::sim {
namespace {

using K = FaultKind;
using M = Moment;

// An isolation that leaves nothing: agents, databases and the store, in and out (World::BeginNet).
constexpr uint32_t kWholly = (2 + 2 * 4 + 1 * 16) << 16;
constexpr uint32_t kButTheStore = (2 + 2 * 4) << 16;

const std::vector<Weight>& Everything() {
  static const std::vector<Weight> all = {
      {K::agent_pause, 10},    {K::db_pause, 8},    {K::agent_crash, 10}, {K::crash_mid_step, 12},
      {K::pause_mid_step, 12}, {K::db_crash, 10},   {K::node_death, 10},  {K::wipe, 2},
      {K::cut_pair, 10},       {K::isolate, 12},    {K::cut_store, 10},   {K::store_down, 6},
      {K::store_slow, 6},      {K::store_mute, 8},  {K::store_zombie, 8}, {K::watch_broken, 4},
      {K::delete_lock, 4},     {K::edit_lock, 3},   {K::net_bad, 6},      {K::wal_slow, 8},
      {K::engine_bad, 6},      {K::switchover, 12}, {K::failover, 3},     {K::pause, 3},
      {K::resume, 4},          {K::durability, 3},  {K::fence, 2},        {K::forget, 1},
      {K::shutdown, 6},        {K::tags, 2},
  };
  return all;
}

std::vector<Weight> Plus(std::vector<Weight> a, std::vector<Weight> b) {
  a.insert(a.end(), b.begin(), b.end());
  return a;
}

// One case or one profile a line is what makes these readable.
// clang-format off
void AddGeneral(std::vector<Profile>& p) {
  p.push_back({.name = "swarm", .members_lo = 2, .members_hi = 7, .swarm = true, .storage_pm = 500, .gone_pm = 300, .weights = Everything()});
  p.push_back({.name = "calm", .members_lo = 2, .members_hi = 5, .noise = 0, .per_minute = 2, .storage_pm = 500, .gone_pm = 700, .weights = {{K::switchover, 1}, {K::node_death, 1}}});
  // Data that die with their process, in part or wholly (Redis).
  p.push_back({.name = "volatile", .members_lo = 2, .members_hi = 5, .durability = 1, .takeover = 2, .volatile_data = true, .storage_pm = 500, .gone_pm = 300, .weights = {
      {K::db_crash, 20}, {K::node_death, 14}, {K::switchover, 14}, {K::agent_crash, 8}, {K::crash_mid_step, 10}, {K::agent_pause, 6}, {K::db_pause, 6},
      {K::isolate, 8}, {K::cut_pair, 6}, {K::cut_store, 6}, {K::store_down, 3}, {K::shutdown, 5}, {K::wal_slow, 4}, {K::failover, 2}, {K::engine_bad, 3}, {K::wipe, 3}, {K::tags, 3}}});
  // Pauses of shims and whole machines: what only the sync set makes safe.
  p.push_back({.name = "pauses", .members_lo = 2, .members_hi = 5, .storage_pm = 500, .weights = {
      {K::shim_pause, 10}, {K::machine_pause, 10}, {K::agent_pause, 5}, {K::db_pause, 5}, {K::isolate, 5}, {K::cut_store, 5}, {K::switchover, 2}}});
  p.push_back({.name = "lock", .members_lo = 2, .members_hi = 4, .storage_pm = 500, .weights = {
      {K::delete_lock, 10}, {K::edit_lock, 6}, {K::store_zombie, 10}, {K::store_mute, 8}, {K::cut_store, 8}, {K::agent_pause, 8},
      {K::agent_crash, 6}, {K::isolate, 6}, {K::store_down, 4}, {K::switchover, 3}}});
  p.push_back({.name = "sync", .members_lo = 3, .members_hi = 5, .durability = 6, .takeover = 1, .storage_pm = 500, .gone_pm = 500, .weights = {
      {K::cut_pair, 10}, {K::isolate, 10}, {K::wal_slow, 10}, {K::db_crash, 8}, {K::node_death, 8}, {K::agent_pause, 8},
      {K::crash_mid_step, 8}, {K::pause_mid_step, 8}, {K::store_mute, 5}, {K::store_zombie, 5}, {K::switchover, 5}, {K::wipe, 1}}});
  p.push_back({.name = "takeover", .members_lo = 3, .members_hi = 5, .aimed_pm = 700, .storage_pm = 500, .gone_pm = 500, .weights = {
      {K::node_death, 15}, {K::isolate, 10}, {K::crash_mid_step, 15}, {K::pause_mid_step, 15}, {K::agent_crash, 8}, {K::switchover, 8},
      {K::cut_pair, 8}, {K::store_zombie, 8}, {K::db_crash, 5}}});
  p.push_back({.name = "people", .members_lo = 2, .members_hi = 5, .storage_pm = 500, .weights = {
      {K::switchover, 10}, {K::failover, 4}, {K::pause, 4}, {K::resume, 6}, {K::durability, 6}, {K::fence, 4}, {K::forget, 3},
      {K::shutdown, 8}, {K::tags, 4}, {K::node_death, 4}, {K::agent_crash, 3}, {K::isolate, 3}}});
  p.push_back({.name = "force", .members_lo = 3, .members_hi = 4, .storage_pm = 500, .weights = {
      {K::failover_force, 8}, {K::isolate, 10}, {K::node_death, 10}, {K::cut_pair, 6}, {K::agent_pause, 4}}});
  p.push_back({.name = "restore", .members_lo = 3, .members_hi = 4, .weights = {
      {K::restore_lock, 8}, {K::isolate, 6}, {K::node_death, 6}, {K::agent_crash, 6}, {K::delete_lock, 3}}});
  // A second fault strikes in the first moments of a term. `mixed`: beside agents that do not know Record::start.
  p.push_back({.name = "second", .members_lo = 2, .members_hi = 5, .durability = 6, .per_minute = 14, .aimed_pm = 600, .storage_pm = 300, .gone_pm = 1000, .weights = {
      {K::switchover, 12}, {K::db_crash, 10}, {K::node_death, 14}, {K::shutdown, 6}, {K::agent_crash, 4}, {K::wal_slow, 8}, {K::cut_pair, 4}, {K::engine_bad, 3},
      {K::node_death, 5, M::opened, 0, 100000, 240000}}, .moments = {M::acquired, M::promoting, M::opened, M::opened, M::voters_changed}});
  p.push_back(p.back());
  p.back().name = "mixed", p.back().mixed = true, p.back().gone_pm = 0;
  // An administrator puts data of an earlier time in place.
  p.push_back({.name = "earlier", .members_lo = 1, .members_hi = 5, .storage_pm = 500, .weights = {
      {K::restore_data, 20}, {K::node_death, 6}, {K::agent_crash, 6}, {K::crash_mid_step, 10}, {K::pause_mid_step, 6}, {K::db_crash, 5}, {K::isolate, 8},
      {K::store_zombie, 6}, {K::store_mute, 4}, {K::cut_store, 5}, {K::shutdown, 4}, {K::switchover, 4}, {K::delete_lock, 2}, {K::engine_bad, 4}}});
  // Volumes come back as older snapshots: while the others run, after a power cut, or after a shutdown.
  p.push_back({.name = "snapshots", .members_lo = 2, .members_hi = 5, .noise = 1, .per_minute = 8, .aimed_pm = 0, .storage_pm = 500, .weights = {
      {K::snapshot, 16}, {.kind = K::old_volume, .weight = 16, .lo_ms = 2000, .hi_ms = 30000}, {K::old_volume, 6, M::released, 0, 2000, 30000},
      {K::shutdown, 8}, {K::switchover, 5}, {K::node_death, 4}, {K::db_crash, 3}, {K::wal_slow, 4}, {K::cut_pair, 3}}});
  // Replicas are slow, or cut off, while their primary shuts down.
  p.push_back({.name = "stops", .members_lo = 2, .members_hi = 4, .per_minute = 14, .aimed_pm = 0, .storage_pm = 500, .gone_pm = 300, .weights = {
      {K::shutdown, 14, M::none, kPrimaryTarget, 2000, 90000}, {K::switchover, 4}, {K::wal_slow, 6, M::stopping}, {K::db_pause, 6, M::stopping, kOtherTarget, 500, 9000},
      {K::db_crash, 4, M::stopping, kOtherTarget}, {K::isolate, 10, M::none, kPrimaryTarget, 5000, 30000, kButTheStore}, {K::node_death, 4}}});
  p.push_back(p.back());
  p.back().name = "volatile-stops", p.back().durability = 1, p.back().takeover = 2, p.back().volatile_data = true;
  // Everybody loses power, disks are full, replay lags.
  p.push_back({.name = "power", .members_lo = 2, .members_hi = 5, .storage_pm = 1000, .gone_pm = 200, .weights = {
      {K::power_cut, 12}, {K::disk_full, 6}, {K::replay_held, 8}, {K::node_death, 8}, {K::db_crash, 6}, {K::isolate, 8}, {K::cut_pair, 6},
      {K::wal_slow, 6}, {K::switchover, 6}, {K::agent_crash, 4}, {K::crash_mid_step, 4}}});
}

// Aimed at injected bugs (injected_bugs_test.cc says which).
void AddAimed(std::vector<Profile>& p) {
  p.push_back({.name = "lease2", .members_lo = 2, .members_hi = 3, .durability = 1, .takeover = 2, .per_minute = 20, .fast_pm = 1000, .weights = {
      {K::cut_store, 12}, {K::isolate, 12}, {K::store_mute, 8}, {K::agent_pause, 10}, {K::store_slow, 8}, {K::pause_mid_step, 6}}});
  p.push_back({.name = "release2", .members_lo = 2, .members_hi = 3, .durability = 1, .takeover = 2, .per_minute = 30, .fast_pm = 1000, .weights = {
      {K::shutdown, 10}, {K::switchover, 15}, {K::agent_pause, 8}, {K::pause_mid_step, 8}, {K::store_zombie, 8}, {K::cut_store, 5}, {K::delete_lock, 4}}});
  p.push_back({.name = "delete2", .members_lo = 2, .members_hi = 3, .durability = 1, .takeover = 2, .per_minute = 40, .fast_pm = 1000, .weights = {
      {K::delete_lock, 20}, {K::store_zombie, 10}, {K::cut_store, 10}, {K::agent_pause, 8}, {K::isolate, 6}, {K::store_mute, 6}}});
  p.push_back({.name = "late2", .members_lo = 2, .members_hi = 3, .durability = 1, .takeover = 2, .per_minute = 60, .fast_pm = 1000, .weights = {
      {K::delete_lock, 30}, {K::store_zombie, 20}, {K::store_mute, 6}, {K::cut_store, 6}, {K::switchover, 6}, {K::shutdown, 4}, {K::db_crash, 4}}});
  // A late create or release lands when the lock was deleted once more.
  p.push_back({.name = "late3", .members_lo = 2, .members_hi = 3, .durability = 1, .takeover = 2, .noise = 1, .seconds_lo = 60, .seconds_hi = 120, .per_minute = 60, .fast_pm = 1000, .first_ms = 12000, .weights = {
      {K::delete_lock, 45}, {.kind = K::watch_broken, .weight = 10, .lo_ms = 3000, .hi_ms = 15000}, {K::store_zombie, 15},
      {.kind = K::cut_store, .weight = 10, .target = kPrimaryTarget, .lo_ms = 4000, .hi_ms = 9000}, {K::switchover, 8}, {K::shutdown, 6}, {K::db_crash, 4}}});
  p.push_back({.name = "post3", .members_lo = 3, .members_hi = 3, .durability = 1, .takeover = 2, .noise = 0, .seconds_lo = 60, .seconds_hi = 120, .per_minute = 60, .aimed_pm = 0, .fast_pm = 1000, .first_ms = 10000, .weights = {
      {.kind = K::delete_lock, .weight = 15, .at = Moment::stopping}, {.kind = K::store_zombie, .weight = 15, .at = Moment::stopping, .lo_ms = 3000, .hi_ms = 15000},
      {K::delete_lock, 20}, {K::store_zombie, 10}, {K::switchover, 20}, {K::shutdown, 6}, {.kind = K::watch_broken, .weight = 15, .lo_ms = 3000, .hi_ms = 20000}}});
  // A takeover is begun and held up, while the standbys could stream from the old primary again.
  p.push_back({.name = "again3", .members_lo = 3, .members_hi = 3, .durability = 2, .takeover = 1, .noise = 0, .per_minute = 16, .aimed_pm = 0, .fast_pm = 1000, .weights = {
      {.kind = K::isolate, .weight = 12, .target = kPrimaryTarget, .lo_ms = 1100, .hi_ms = 2200, .r = kWholly},
      {.kind = K::agent_pause, .weight = 8, .at = Moment::freeze_sent, .lo_ms = 300, .hi_ms = 2500}}});
  // A frozen voter restarts while the candidate's write is on its way, and the old primary is back but cannot renew.
  p.push_back({.name = "forget3", .members_lo = 3, .members_hi = 3, .durability = 2, .takeover = 1, .noise = 0, .per_minute = 40, .aimed_pm = 0, .fast_pm = 1000, .weights = {
      {.kind = K::isolate, .weight = 10, .target = kPrimaryTarget, .lo_ms = 1000, .hi_ms = 1400, .r = kWholly},
      {.kind = K::cut_store, .weight = 10, .at = Moment::freeze_sent, .target = kPrimaryTarget, .lo_ms = 2000, .hi_ms = 3000, .r = kWholly},
      {.kind = K::store_zombie, .weight = 10, .at = Moment::freeze_sent, .lo_ms = 100, .hi_ms = 200},
      {.kind = K::agent_crash, .weight = 5, .at = Moment::acquire_sent, .target = kOtherTarget, .lo_ms = 20, .hi_ms = 100},
      {.kind = K::node_death, .weight = 5, .at = Moment::acquire_sent, .target = kOtherTarget, .lo_ms = 20, .hi_ms = 100}}});
  p.push_back({.name = "keep3", .members_lo = 3, .members_hi = 3, .durability = 2, .takeover = 1, .noise = 0, .per_minute = 20, .aimed_pm = 0, .fast_pm = 1000, .weights = {
      {.kind = K::isolate, .weight = 12, .target = kPrimaryTarget, .lo_ms = 1100, .hi_ms = 1900, .r = kWholly},
      {.kind = K::shutdown, .weight = 6, .at = Moment::acquired, .lo_ms = 500, .hi_ms = 3000},
      {.kind = K::shutdown, .weight = 6, .at = Moment::opened, .lo_ms = 500, .hi_ms = 3000}}});
  // A term that ends right after it began, while the one before comes back.
  p.push_back({.name = "short3", .members_lo = 3, .members_hi = 3, .durability = 2, .takeover = 1, .per_minute = 50, .aimed_pm = 600, .fast_pm = 1000, .weights = {
      {K::isolate, 20}, {K::cut_pair, 10}, {K::cut_store, 10}, {K::shutdown, 12}, {K::db_crash, 12}, {K::switchover, 12}, {K::agent_pause, 6}},
      .moments = {Moment::opened, Moment::acquired, Moment::voters_changed, Moment::sync_settled, Moment::renew_sent}});
  p.push_back({.name = "edit2", .members_lo = 2, .members_hi = 3, .durability = 1, .takeover = 2, .per_minute = 30, .fast_pm = 1000, .weights = {
      {K::edit_lock, 15}, {K::delete_lock, 8}, {K::cut_store, 10}, {K::agent_pause, 10}}});
  p.push_back({.name = "quorum3", .members_lo = 3, .members_hi = 4, .durability = 2, .takeover = 1, .per_minute = 30, .aimed_pm = 500, .fast_pm = 1000, .weights = {
      {K::isolate, 15}, {K::cut_pair, 12}, {K::wal_slow, 12}, {K::agent_pause, 10}, {K::pause_mid_step, 10}, {K::node_death, 6}, {K::store_mute, 4}}});
  p.push_back({.name = "quorum2", .members_lo = 2, .members_hi = 3, .durability = 2, .takeover = 1, .per_minute = 30, .aimed_pm = 500, .fast_pm = 1000, .weights = {
      {K::cut_pair, 15}, {K::isolate, 10}, {K::agent_pause, 8}, {K::agent_crash, 10}, {K::crash_mid_step, 8}, {K::db_crash, 10}, {K::node_death, 5}, {K::store_mute, 5}}});
}

// What engines believe too early.
void AddStorage(std::vector<Profile>& p) {
  p.push_back({.name = "power3", .members_lo = 3, .members_hi = 3, .durability = 2, .noise = 0, .per_minute = 20, .aimed_pm = 0, .fast_pm = 1000, .storage_pm = 1000, .weights = {
      {.kind = K::power_cut, .weight = 15, .lo_ms = 4000, .hi_ms = 20000}, {K::wal_slow, 10}, {K::cut_pair, 10}, {K::replay_held, 5}, {K::node_death, 4}}});
  p.push_back({.name = "replay3", .members_lo = 3, .members_hi = 3, .durability = 2, .noise = 0, .per_minute = 6, .aimed_pm = 0, .fast_pm = 1000, .storage_pm = 1000, .replay_ms = 20000, .weights = {
      {.kind = K::power_cut, .weight = 15, .lo_ms = 4000, .hi_ms = 20000}, {K::replay_held, 5}, {K::node_death, 4}}});
  p.push_back({.name = "number3", .members_lo = 3, .members_hi = 3, .durability = 1, .takeover = 2, .noise = 0, .per_minute = 12, .aimed_pm = 0, .fast_pm = 1000, .storage_pm = 1000, .weights = {
      {.kind = K::node_death, .weight = 10, .at = Moment::opened, .lo_ms = 5000, .hi_ms = 15000}, {K::switchover, 10}}});
  p.push_back({.name = "full3", .members_lo = 3, .members_hi = 3, .durability = 2, .noise = 0, .per_minute = 12, .aimed_pm = 0, .fast_pm = 1000, .storage_pm = 1000, .weights = {
      {.kind = K::disk_full, .weight = 10, .at = Moment::freeze_sent, .lo_ms = 1000, .hi_ms = 8000}, {.kind = K::disk_full, .weight = 5, .lo_ms = 15000, .hi_ms = 40000, .r = 4}, {K::node_death, 10}, {K::switchover, 10}}});
  p.push_back({.name = "away3", .members_lo = 3, .members_hi = 3, .durability = 2, .noise = 0, .per_minute = 12, .aimed_pm = 0, .fast_pm = 1000, .storage_pm = 1000, .weights = {
      {.kind = K::isolate, .weight = 10, .target = kOtherTarget, .lo_ms = 10000, .hi_ms = 40000}, {K::node_death, 5}}});
  p.push_back({.name = "copy3", .members_lo = 2, .members_hi = 3, .durability = 2, .noise = 0, .per_minute = 20, .aimed_pm = 0, .fast_pm = 1000, .storage_pm = 1000, .weights = {
      {.kind = K::isolate, .weight = 10, .target = kOtherTarget, .lo_ms = 5000, .hi_ms = 20000}, {K::switchover, 5}, {K::node_death, 5},
      {.kind = K::power_cut, .weight = 20, .at = Moment::voters_changed, .lo_ms = 3000, .hi_ms = 10000}}});
  // Redis: the copy is in memory, the older file on the disk.
  p.push_back({.name = "resync3", .members_lo = 3, .members_hi = 3, .durability = 1, .takeover = 2, .noise = 0, .per_minute = 20, .aimed_pm = 0, .fast_pm = 1000, .volatile_data = true, .storage_pm = 1000, .weights = {
      {K::db_crash, 6}, {K::isolate, 8}, {K::switchover, 6}, {K::node_death, 6}, {.kind = K::power_cut, .weight = 10, .at = Moment::copied, .lo_ms = 3000, .hi_ms = 10000},
      // A primary writes on behind a cut and is then replaced, so that its older file is longer than the copy.
      {K::isolate, 10, M::none, kPrimaryTarget, 10000, 16000, kButTheStore}, {K::cut_store, 10, M::none, kPrimaryTarget, 3500, 5000, kWholly},
      {K::node_death, 6, M::copied, kPrimaryTarget, 5000, 10000}, {K::db_crash, 6, M::freeze_sent, kOtherTarget}}});
  // Redis is put back to an earlier time.
  p.push_back({.name = "flushed", .members_lo = 1, .members_hi = 5, .durability = 1, .takeover = 2, .volatile_data = true, .storage_pm = 500, .weights = {
      {K::restore_data, 20}, {K::node_death, 6}, {K::agent_crash, 6}, {K::crash_mid_step, 10}, {K::pause_mid_step, 6}, {K::db_crash, 8}, {K::isolate, 8},
      {K::cut_store, 5}, {K::shutdown, 4}, {K::switchover, 4}, {K::engine_bad, 4}}});
  p.push_back({.name = "everything", .members_lo = 2, .members_hi = 5, .per_minute = 20, .storage_pm = 500,
               .weights = Plus(Everything(), {{K::shim_pause, 8}, {K::machine_pause, 8}})});
}

// Two sites. Without a flag X1-X3 hold at every moment, so most profiles have none.
void AddSites(std::vector<Profile>& p) {
  const std::vector<Weight> moves = {{K::promote, 30}, {K::demote, 40}, {K::promote, 30, Moment::token_shown}, {K::demote, 8, Moment::token_shown}, {K::cut_link, 10}, {K::link_slow, 8}};
  const std::vector<Weight> flags = {{K::promote_force, 25}, {K::demote_force, 15}, {K::promote_stopped, 5}, {.kind = K::cut_link, .weight = 20, .lo_ms = 3000, .hi_ms = 20000, .r = 2}};
  const std::vector<M> moments = {M::promote_begun, M::demote_begun, M::site_sent, M::site_recorded, M::site_recorded, M::token_shown, M::rejoining, M::stopping, M::promoting, M::opened, M::acquired};
  const auto add = [&](const char* name, int source, int per_minute, int first_ms, const std::vector<Weight>& weights) {
    p.push_back({.name = name, .members_lo = 1, .members_hi = 4, .seconds_hi = 150, .per_minute = per_minute, .aimed_pm = 400, .fast_pm = 800, .first_ms = first_ms, .storage_pm = 300, .source = source, .weights = weights, .moments = moments});
  };
  add("sites", kMainstaySource, 30, 2000, Plus(Plus(Everything(), moves), {{K::shim_pause, 3}, {K::machine_pause, 3}, {K::restore_data, 2}}));
  add("moves", kMainstaySource, 40, 15000, Plus(moves, {{K::node_death, 8}, {K::crash_mid_step, 8}, {K::pause_mid_step, 5}, {K::db_crash, 5}, {K::wal_slow, 10}, {K::switchover, 5}, {K::isolate, 5}}));
  add("records", kMainstaySource, 40, 15000, Plus(moves, {{K::delete_lock, 12}, {K::edit_lock, 4}, {K::restore_lock, 8}, {K::store_zombie, 10}, {K::store_mute, 8}, {K::node_death, 8}, {K::agent_crash, 6}, {K::isolate, 5}}));
  add("flags", kMainstaySource, 30, 15000, Plus(Plus(Everything(), moves), flags));
  add("split", kMainstaySource, 40, 15000, {{.kind = K::cut_link, .weight = 15, .lo_ms = 2000, .hi_ms = 8000, .r = 2}, {K::promote_force, 30}, {K::demote_force, 5}, {K::wal_slow, 15}, {K::cut_pair, 15},
      {K::node_death, 15, Moment::site_recorded}, {K::node_death, 10, Moment::rejoining}, {K::db_crash, 5}});
  // The holder dies right after a promotion is recorded, and its replicas lag.
  add("lagging", kMainstaySource, 60, 15000, Plus(moves, {{K::node_death, 20, Moment::promote_begun}, {K::agent_crash, 8, Moment::promoting}, {K::isolate, 20, M::none, kOtherTarget, 3000, 12000, 10 << 16}}));
  p.back().durability = 1;
  // The follower is copied, and the source is told of the copy or the original in turn.
  add("copies", kMainstaySource, 50, 15000, Plus(moves, {{K::copy_site, 10, M::none, 0, 100, 20000}, {K::copy_site, 10, Moment::token_shown, 0, 100, 5000}, {K::switch_source, 15}, {K::switch_source, 10, Moment::token_shown},
      {K::delete_lock, 5}, {K::restore_lock, 2}, {K::node_death, 8}, {K::power_cut, 3}, {K::crash_mid_step, 5}, {K::store_zombie, 4}, {K::switchover, 4}, {K::isolate, 4}}));
  add("foreign", kForeignSource, 20, 2000, Plus(Plus(Everything(), moves), {{K::promote_stopped, 15}, {K::promote_force, 5}, {K::demote_force, 10},
      {K::source_stop, 20}, {K::source_crash, 10}, {K::source_fork, 20}, {K::source_follows, 15}}));
}

// Major upgrades. One begins only while all members stream, so most faults wait for its steps.
void AddUpgrades(std::vector<Profile>& p) {
  const std::vector<M> moments = {M::stopping, M::upgrading, M::upgraded, M::upgraded, M::upgrade_recorded, M::upgrade_recorded, M::swapping, M::linking, M::undoing, M::opened, M::acquired};
  const auto add = [&](const char* name, int members_lo, int requests, const std::vector<Weight>& faults) {
    const std::vector<Weight> asked = {{K::upgrade, 6 * requests, M::none, kPrimaryTarget}, {K::undo_upgrade, 2 * requests, M::none, kPrimaryTarget}, {K::finish_upgrade, requests, M::none, kPrimaryTarget}};
    p.push_back({.name = name, .members_lo = members_lo, .members_hi = 5, .seconds_hi = 150, .per_minute = 24, .aimed_pm = 750, .fast_pm = 800, .first_ms = 8000, .storage_pm = 300, .gone_pm = 200, .upgrades = true, .weights = Plus(asked, faults), .moments = moments});
  };
  add("upgrades", 1, 25, Plus(Everything(), {{K::shim_pause, 3}, {K::machine_pause, 3}, {K::power_cut, 5}, {K::restore_data, 2}}));
  // The write that names the upgraded data is lost or late, or the record is.
  add("commits", 1, 10, {{K::store_zombie, 12}, {K::store_mute, 12}, {K::cut_store, 8}, {K::delete_lock, 15}, {K::edit_lock, 4}, {K::node_death, 12}, {K::agent_crash, 8}, {K::crash_mid_step, 8},
      {K::isolate, 12}, {K::shutdown, 4}, {K::fence, 2}, {K::engine_bad, 4}});
  add("undos", 2, 10, {{K::failover_held, 25}, {K::failover_force, 12}, {K::node_death, 25}, {K::isolate, 10}, {K::crash_mid_step, 6}, {K::store_zombie, 6}, {K::wal_slow, 8}, {K::engine_bad, 6}, {K::delete_lock, 4}, {K::switchover, 4}});
  // A replica misses the end of the former log, while its agent goes on reporting.
  add("behind", 3, 5, {{K::isolate, 15, M::stopping, kOtherTarget, 3000, 15000, 8 << 16}, {K::isolate, 15, M::stopping, kOtherTarget, 3000, 15000, (8 << 16) + 1}, {K::switchover, 5}});
  // The lock is deleted while the only member that has opened upgraded data is away.
  add("alone", 2, 5, {{K::node_death, 20, M::opened, 0, 10000, 30000}, {K::delete_lock, 25, M::none, kPrimaryTarget}});
  p.back().durability = 1;
  add("putback", 2, 8, {{K::restore_lock, 25}, {K::isolate, 15}, {K::node_death, 15}, {K::agent_crash, 8}, {K::delete_lock, 4}});
}
// clang-format on

std::vector<Profile> Make() {
  std::vector<Profile> all;
  for (const auto add : {AddGeneral, AddAimed, AddStorage, AddSites, AddUpgrades}) add(all);
  return all;
}

}  // namespace

const std::vector<Profile>& AllProfiles() {
  static const std::vector<Profile> all = Make();
  return all;
}

}  // namespace mainstay::sim
