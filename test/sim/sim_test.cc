// Two million steps of the core in simulated clusters of
// every kind, the same seed twice, and the tools themselves.
#include <gtest/gtest.h>

#include "test/sim/runner.h"

namespace mainstay::sim {
namespace {

std::string Describe(const Plan& plan, const Outcome& o) {
  return o.violation.invariant + ": " + o.violation.detail + "\nreproduce: mainstay-sim --profile " +
         plan.profile + " --seed " + std::to_string(plan.seed) + " --runs 1\n" + o.states;
}

TEST(Simulation, TwoMillionSteps) {
  const char* const kProfiles[] = {"swarm",   "sync",    "takeover", "lock",       "pauses",
                                   "people",  "quorum3", "lease2",   "everything", "force",
                                   "restore", "delete2", "release2", "power",      "volatile",
                                   "number3", "resync3", "earlier",  "flushed"};
  Totals totals;
  const double start = Now();
  for (uint64_t seed = 1; totals.steps < 2000000; seed++) {
    const Plan plan = MakePlan(seed, kProfiles[seed % std::size(kProfiles)]);
    const Outcome o = RunPlan(plan);
    totals.Add(o);
    ASSERT_EQ(o.violation.invariant, "") << Describe(plan, o);
  }
  std::printf("%llu clusters, %llu steps, %.1f cluster-hours in %.1f s; slowest recovery %.1f s\n",
              static_cast<unsigned long long>(totals.runs), static_cast<unsigned long long>(totals.steps),
              totals.sim_hours, Now() - start, totals.converge_max);
  // A simulation in which nothing happens proves nothing.
  EXPECT_GT(totals.opens, 500U);
  EXPECT_GT(totals.acks, 100000U);
  EXPECT_GT(totals.faults, 5000U);
  EXPECT_GT(totals.kills, 100U);
  EXPECT_GT(totals.replaying, 100U);
  EXPECT_GT(totals.recycled, 0U);
  EXPECT_GT(totals.same_number, 0U);
  EXPECT_GT(totals.older_data, 0U);
  EXPECT_GT(totals.full, 20U);
  EXPECT_GT(totals.restored, 20U);
}

TEST(Simulation, TwoSites) {
  const char* const kProfiles[] = {"sites", "moves", "records", "flags", "split", "lagging", "foreign"};
  Totals totals;
  for (uint64_t seed = 1; totals.steps < 700000; seed++) {
    const Plan plan = MakePlan(seed, kProfiles[seed % std::size(kProfiles)]);
    const Outcome o = RunPlan(plan);
    totals.Add(o);
    ASSERT_EQ(o.violation.invariant, "") << Describe(plan, o);
  }
  EXPECT_GT(totals.proven, 30U);
  EXPECT_GT(totals.flagged, 10U);
  EXPECT_GT(totals.given_back, 10U);
  EXPECT_GT(totals.superseded, 5U);
  EXPECT_GT(totals.rejoined, 5U);
}

TEST(Simulation, CopiedSites) {
  Totals totals;
  for (uint64_t seed = 1; totals.steps < 400000; seed++) {
    const Plan plan = MakePlan(seed, "copies");
    const Outcome o = RunPlan(plan);
    totals.Add(o);
    ASSERT_EQ(o.violation.invariant, "") << Describe(plan, o);
  }
  EXPECT_GT(totals.proven, 20U);
  EXPECT_GT(totals.contested, 5U);
}

TEST(Simulation, MajorUpgrades) {
  const char* const kProfiles[] = {"upgrades", "commits", "undos", "alone", "putback"};
  Totals totals;
  for (uint64_t seed = 1; totals.steps < 700000; seed++) {
    const Plan plan = MakePlan(seed, kProfiles[seed % std::size(kProfiles)]);
    const Outcome o = RunPlan(plan);
    totals.Add(o);
    ASSERT_EQ(o.violation.invariant, "") << Describe(plan, o);
  }
  EXPECT_GT(totals.upgraded, 60U);
  EXPECT_GT(totals.linked, 40U);
  EXPECT_GT(totals.undone, 10U);
}

TEST(Simulation, OlderVolumesAndSlowReplicas) {
  const char* const kProfiles[] = {"snapshots", "stops", "volatile-stops"};
  Totals totals;
  for (uint64_t seed = 1; totals.steps < 700000; seed++) {
    const Plan plan = MakePlan(seed, kProfiles[seed % std::size(kProfiles)]);
    const Outcome o = RunPlan(plan);
    totals.Add(o);
    ASSERT_EQ(o.violation.invariant, "") << Describe(plan, o);
  }
  EXPECT_GT(totals.old_volumes, 100U);
  EXPECT_GT(totals.behind, 0U);
  EXPECT_GT(totals.kept, 0U);
}

TEST(Simulation, SameSeedSameTrace) {
  uint64_t last = 0;
  for (uint64_t seed = 1; seed <= 20; seed++) {
    const Plan plan = MakePlan(seed, seed % 2 == 0 ? "swarm" : "everything");
    const Outcome a = RunPlan(plan), b = RunPlan(plan);
    EXPECT_EQ(a.stats.hash, b.stats.hash) << "seed " << seed;
    EXPECT_EQ(a.stats.events, b.stats.events) << "seed " << seed;
    EXPECT_NE(a.stats.hash, last);
    last = a.stats.hash;
  }
}

// The cluster of a seed as it was found: with databases that replay at once, keep all their log and have what
// they copied on the disk.
Plan WithIdealStorage(Plan plan) {
  const Plan ideal;
  plan.replay_ups = ideal.replay_ups;
  plan.checkpoint = ideal.checkpoint;
  plan.keep_log = ideal.keep_log;
  plan.copy_ms = ideal.copy_ms;
  std::erase_if(plan.faults, [](const Fault& f) {
    return f.kind == FaultKind::power_cut || f.kind == FaultKind::disk_full ||
           f.kind == FaultKind::replay_held;
  });
  return plan;
}

// Clusters that once went wrong, found by hours of simulation.
TEST(Simulation, ClustersThatOnceWentWrong) {
  const std::pair<const char*, uint64_t> kSeeds[] = {
      {"swarm", 9014052},     // two primaries: a no_failover tag taken away that the record still had
      {"swarm", 9012718},     // a fenced member restarted its database
      {"swarm", 9016686},     // the same, while the fence was not yet on disk
      {"swarm", 9008313},     // the only member that has everything never got its turn
      {"takeover", 9025351},  // the same among four
      {"restore", 40016},     // an older record accepted while on probation
      {"restore", 920406},    // an old record put back over a new primary's: the former one went on at once
      {"restore", 923986},    // the same, with its standbys
      {"restore", 921043},    // the same, and a voter of the old record took over beside it
      {"volatile", 821447},   // copied from a reinitialized cluster, died before it remembered that: shut out
      {"volatile", 821897},   // a bootstrapping member that opened nothing went before a member with data
      {"volatile", 12},       // a promotion that came to nothing made older data count as newer ones
      {"volatile", 600591},   // who opened nothing said that its log was all there is
  };
  for (const auto& [profile, seed] : kSeeds) {
    const Plan plan = WithIdealStorage(MakePlan(seed, profile));
    const Outcome o = RunPlan(plan);
    EXPECT_TRUE(o.violation.invariant.empty()) << Describe(plan, o);
  }
}

// The same, with databases as real ones are.
constexpr std::pair<const char*, uint64_t> kRealStorageSeeds[] = {
    {"swarm", 70000571},  // the lock was deleted during a long promotion: the new term had no beginning
    {"swarm", 70000411},
    {"restore", 8201},   // an agent resumed an old record's term under the deadline of a later one
    {"records", 10355},  // the lock was recreated as a promotion ended: the term never got its base
    {"commits", 1049},   // the lock was recreated before an undo had opened, and then nobody could lead
    {"commits", 2230},   // the same after a resumption whose answer was lost
    {"swarm", 140},  // a bootstrap had not stored its epoch when the power failed and the lock was deleted
    {"delete2", 50084},     // the later primary had the lower epoch, and the other member never followed
    {"late2", 7000135},     // a late create landed, and a candidate took an epoch that it had only heard of
    {"post3", 7000161},     // the same
    {"foreign", 7000648},   // a single member was half rewound when its lock was deleted
    {"volatile", 7000264},  // the checker counted on a copy that was not complete
    {"second", 31110064},   // the winner raised its epoch unopened and died: nobody could lead
    {"quorum2", 31270037},  // the same
    {"sites", 31370175},    // a member that was fenced as it won the lock went on to bootstrap
    {"short3", 31240396},   // a winner stalled, resumed on the former term's log, and lost a write
    {"short3", 31240906},   // a standby reconnected by itself to another timeline of the same number
    {"everything", 31360610},  // it opened alone while strict was asked for, but not in force
    {"full3", 31311629},       // it went on alone after its first standby, while the second was starting
    {"lock", 31051112},        // an agent slept through a bootstrap and a deletion, and armed the same epoch
    {"flushed", 31351069},     // a release just after a restore let the former data count as complete
    {"force", 31091082},       // --accept-loss made the leftover of a bootstrap the cluster
    {"flags", 31400435},       // a standby leader died before it had stored the lineage that it had recorded
    {"putback", 31500555},     // a restarted agent took a lower epoch than its shim had
    {"putback", 32500236},     // an absent member that had led after the old record became a first voter
    {"sites", 32370390},     // the lock was deleted just after the bootstrap, and the cluster began to follow
    {"restore", 32100663},   // an old record hid a takeover from its holder, which went on alone
    {"upgrades", 33450896},  // a restarted agent took a lower epoch than its shim, which was not armed, had
    {"commits", 33461425},   // an epoch that only a shim remembered was promised to another member
    {"people", 35080134},    // a restarted agent reopened alone before it had heard from its standby
    {"records", 36391784},   // an offer was withdrawn for a member that had frozen, but sent no heartbeat yet
    {"full3", 37310550},     // a successor opened alone because the switchover's stop had not been clean
    {"quorum3", 39260130},   // the model compared logs while the former primary's stream went on
    {"commits", 41460472},   // the checker overlooked an undo whose agent died during the promotion
    {"putback", 42500039},   // a restarted agent took the epoch of its upgrade again, for the former data
    {"putback", 43500028},   // the checker missed the member that a repeated commit held
    {"undos", 44470162},     // a voter with a full disk reported a lineage that it had not saved
    {"second", 45111075},    // the checker called a primary healthy that was killed when its lease expired
    {"lock", 46050315},      // a paused agent bootstrapped a second cluster on a report that had queued up
    {"everything", 47360941},  // an epoch was used again after its record and its holder's volume were lost
    {"snapshots", 53000038},   // a winner without voters got an older volume before it opened
    {"snapshots", 53000324},   // the same
    {"snapshots", 53000160},   // it won with an older volume, restarted, and ignored those that had returned
    {"snapshots", 55000028},   // only a new clone, which had not noted its term yet, had the last writes
    {"snapshots", 57002344},   // the same, and the restored primary took the lock itself
    {"second", 61100725},      // a restarted voter waits for a person beside a longer new clone
    {"restore", 61090704},     // in async, a standby keeps the writes of a term that an old lock has hidden
    {"sync", 70060834},        // a holder took its lock again, and died before its voter had attached
    {"release2", 70191574},    // in async, a recreated record lacked the term in which a standby had streamed
    {"late2", 70210477},       // the same
    {"late2", 70211862},    // the create of a replaced bootstrap landed a minute late: people must delete it
    {"flushed", 71380898},  // the checker protected writes that a restore in place had given up
    {"short3", 71270858},   // a longer log took over from before a term that had not recorded its opening
    {"snapshots", 72000438},  // people accepted the loss on a member that has no position
    {"restore", 73100205},  // a standby keeps writes that were acknowledged in a term that an old lock hides
    {"restore", 73101682},  // the same
    {"snapshots", 73141309},  // the others' blocked attempts postponed --accept-loss forever
    {"people", 80081530},     // the checker expected a standby of a primary whose release was lost
    {"late2", 80210797},      // a founder went on under its own late create of a lower epoch
    {"undos", 81500397},      // a replica took over with upgraded data that it still took for the former ones
    {"alone", 81521768},      // people did not reinitialise a member that had missed an undo and an upgrade
    {"lagging", 81450084},    // people did not go on when a former primary could not confirm a demotion
    {"restore", 91090754},  // a holder raised an old record to the epoch of a takeover, and opened with less
    {"stops", 91141314},    // the checker ended a primary for good whose release could still land
    {"flags", 92420873},  // the simulated engine left a source's copy marked as never opened when it followed
    {"foreign", 92461840},     // likewise
    {"everything", 94380664},  // a member that had not stored the end of async recreated a strict lock alone
    {"flushed", 94371273},     // a holder whose opening had failed passed over a replica with more in memory
    {"lock", 95040795},  // a replica forgot a later term once its member was silent, and took an old record
    {"takeover", 95060711},  // the checker ended a member for good whose takeover could still land
    {"late2", 96200346},     // after its late create, an abandoned bootstrap opened beside the cluster
    {"full3",
     97330801},  // after an unclean stop in a switchover, the successor did not wait for the former holder
    {"upgrades", 97470286},  // the checker relied on a member whose hold had just ended
    {"alone", 97511015},     // a member with a later epoch and former data stayed out, and later opened them
    {"swarm", 99001694},     // failovers that were asked of several members voided each other without a pause
    {"upgrades", 94470602},  // the checker remembered an epoch of which no trace was left
    {"volatile", 74031119},  // the checker expected a takeover with data that are not known to be whole
    {"everything", 54000060},  // in async, a bootstrap that had never opened became a second cluster
    {"commits", 38460666},     // a member that cannot lead never learned that the lock was recreated
    {"restore", 38101172},     // the same
    {"undos", 34470514},       // in async, a deleted lock took back an undo while its member was away
    {"records", 34390065},     // a returning member led under an old record: people must delete it
    {"alone", 33490878},       // a create landed two upgrades late: people must treat it as another cluster's
    {"moves", 31380216},       // a site was demoted beside a diverged follower: people must reopen it
    {"putback", 31501337},     // another cluster's record was deleted: people must restart the agents
    {"putback", 31501232},     // the same, and they must not wipe all members instead
    {"late2", 31181253},       // the checker remembered a late create whose record was gone
    {"people", 31080765},      // the checker expected a member that is tagged no_failover to acknowledge
    {"quorum2", 31270172},     // the checker called a member healthy whose armed crash had struck late
    {"calm", 31020087},        // the checker expected strict to settle without its standby
    {"volatile", 31031765},    // the checker overlooked a write of the lock that was on its way
    {"upgrades", 32450533},    // the same
    {"everything", 32360923},  // the checker called a primary healthy that had lost its lease
    {"putback", 33500065},     // the checker forgot a record that was put back just before an undo opened
    {"putback", 33501784},     // the checker expected upgraded standbys to acknowledge after an undo
    {"records", 33390046},     // the checker overlooked a renewal after a late create
    {"second", 36111511},      // the checker called a standby healthy whose server was not running
    {"swarm", 36011986},       // the checker took a late create for the record that was lost
    {"edit2", 33251883},       // the simulated shim got two requests out of order
};

TEST(Simulation, RealStorageOnceWentWrong) {
  for (const auto& [profile, seed] : kRealStorageSeeds) {
    const Plan plan = MakePlan(seed, profile);
    const Outcome o = RunPlan(plan);
    EXPECT_TRUE(o.violation.invariant.empty()) << Describe(plan, o);
  }
}

TEST(Simulation, ReplayFileIsTheRun) {
  for (uint64_t seed = 30; seed < 37; seed++) {
    const Plan plan = MakePlan(seed, seed < 36 ? "swarm" : "sites");
    Plan copy;
    std::string problem;
    ASSERT_TRUE(PlanFromText(PlanToText(plan), &copy, &problem)) << problem;
    EXPECT_EQ(RunPlan(plan).stats.hash, RunPlan(copy).stats.hash);
  }
  Plan plan;
  std::string problem;
  EXPECT_FALSE(PlanFromText("fault 1 nonsense 0 0 none 0 0\n", &plan, &problem));
  EXPECT_FALSE(PlanFromText("members 9\n", &plan, &problem));
  EXPECT_FALSE(PlanFromText("what 1\n", &plan, &problem));
}

TEST(Branches, ContainsAndCommon) {
  Branches b;
  const int32_t one = b.New({});
  const int32_t two = b.New({one, 100});  // forked off at 100
  const int32_t three = b.New({two, 150});
  EXPECT_TRUE(b.Contains({one, 200}, {one, 200}));
  EXPECT_FALSE(b.Contains({one, 199}, {one, 200}));
  EXPECT_TRUE(b.Contains({two, 120}, {one, 100}));
  EXPECT_FALSE(b.Contains({two, 120}, {one, 101}));  // the old primary's diverged tail
  EXPECT_TRUE(b.Contains({one, 100}, {two, 100}));   // at the fork both are the same
  EXPECT_FALSE(b.Contains({one, 300}, {two, 101}));
  EXPECT_TRUE(b.Contains({three, 160}, {one, 90}));
  EXPECT_TRUE(b.Contains({one, 1}, {}));
  EXPECT_EQ(b.Common({one, 300}, {three, 160}).end, 100U);
  EXPECT_EQ(b.Common({one, 50}, {three, 160}).end, 50U);
  EXPECT_EQ(b.Common({two, 300}, {three, 160}).end, 150U);
  EXPECT_EQ(b.Common({one, 50}, {b.New({}), 50}).branch, 0);
}

}  // namespace
}  // namespace mainstay::sim
