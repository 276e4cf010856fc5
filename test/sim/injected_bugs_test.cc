// The simulation is tested too: with any injected bug switched on, it must find a
// violation within a number of seeds, whatever the machine's speed; and the very run that found it must be clean
// without the bug.
#include <gtest/gtest.h>
#include <time.h>

#include <algorithm>
#include <cstdlib>

#include "test/sim/runner.h"

namespace mainstay::sim {
namespace {

using election::Bug;

double CpuSeconds() {
  timespec t{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
  return static_cast<double>(t.tv_sec) + static_cast<double>(t.tv_nsec) * 1e-9;
}

struct Case {
  Bug bug;
  const char* profile;
  bool live = false;  // what it breaks is that the cluster comes back
  uint64_t seeds = 250;
};

const Case kCases[] = {
    {Bug::kRespTime, "lease2"},
    {Bug::kReadGrant, "lease2"},
    {Bug::kCreateNow, "delete2"},
    {Bug::kFastPath, "late3"},
    {Bug::kReleaseBeforeStop, "release2"},
    {Bug::kReleaseBlind, "release2"},
    {Bug::kReleasePost, "post3"},
    {Bug::kWaitCreate, "delete2"},
    {Bug::kOwnName, "late2"},
    {Bug::kNoCas, "lease2"},
    {Bug::kDupId, "lease2"},
    {Bug::kTooShort, "lease2"},
    {Bug::kNoShim, "lease2"},
    {Bug::kDropBeforeRecord, "quorum3"},
    {Bug::kNoCatchup, "quorum3"},
    {Bug::kStartLoose, "quorum2"},
    {Bug::kIgnoreRecord, "quorum3"},
    {Bug::kNoSup, "forget3"},
    {Bug::kSupLost, "forget3"},
    {Bug::kKeepLead, "keep3"},
    {Bug::kGrowGucFirst, "quorum3"},
    {Bug::kReloadLag, "quorum3"},
    {Bug::kFewer, "quorum3"},
    {Bug::kNotBest, "quorum3"},
    {Bug::kForget, "forget3"},
    {Bug::kSoleFirst, "quorum3"},
    {Bug::kReread, "again3"},
    {Bug::kLineage, "short3"},
    {Bug::kKeepActing, "quorum3"},
    {Bug::kNoPause, "full3"},
    {Bug::kOpenAlone, "calm"},
    {Bug::kNoTermStart, "second"},
    {Bug::kReplayedIsAll, "power3"},
    {Bug::kOpenInTime, "replay3"},
    {Bug::kNumberIsHistory, "number3"},
    {Bug::kLogIsThere, "away3", true},
    {Bug::kCopyInMemory, "copy3"},
    {Bug::kCopyInMemory, "resync3", false, 1000},  // shows in about one run of 900
    {Bug::kFullIsSaved, "full3"},
    {Bug::kEarlyToken, "moves"},
    {Bug::kTokenTwice, "moves"},
    {Bug::kAnyEnd, "lagging"},
    {Bug::kAnyGrantee, "copies"},
    {Bug::kEarlySwap, "commits"},
    {Bug::kFormerLeads, "commits"},
    {Bug::kFormerAlone, "alone"},
    {Bug::kHeldFollows, "upgrades"},
    {Bug::kHoldAny, "behind"},
    {Bug::kTrustsVolume, "snapshots"},
    {Bug::kTrustsVolume, "volatile-stops"},
};

TEST(InjectedBugs, EachIsFound) {
  const char* only = std::getenv("INJECTED_BUG");
  std::printf("%-18s %-10s %6s %8s  %s\n", "bug", "profile", "seed", "cpu s", "found");
  for (const Case& c : kCases) {
    if (only != nullptr && std::string(only) != BugName(c.bug)) continue;
    const double start = CpuSeconds();
    bool found = false;
    for (uint64_t seed = 1; !found && seed <= c.seeds; seed++) {
      Plan plan = MakePlan(seed, c.profile);
      plan.live = c.live;
      plan.bug = static_cast<int64_t>(c.bug);
      const Outcome o = RunPlan(plan);
      if (o.violation.invariant.empty()) continue;
      found = true;
      std::printf("%-18s %-10s %6llu %8.2f  %s: %s\n", BugName(c.bug), c.profile,
                  static_cast<unsigned long long>(seed), CpuSeconds() - start, o.violation.invariant.c_str(),
                  o.violation.detail.c_str());
      plan.bug = 0;
      EXPECT_EQ(RunPlan(plan).violation.invariant, "")
          << "not the bug " << BugName(c.bug) << " was found, but something else: seed " << seed << " of "
          << c.profile;
    }
    if (!found)
      std::printf("%-18s %-10s %6s %8.2f  NOT FOUND\n", BugName(c.bug), c.profile, "-", CpuSeconds() - start);
    EXPECT_TRUE(found) << BugName(c.bug);
  }
}

TEST(InjectedBugs, AllAreTried) {
  for (int m = 1; m < static_cast<int>(Bug::kCount); m++)
    EXPECT_TRUE(std::any_of(std::begin(kCases), std::end(kCases), [&](const Case& c) {
      return static_cast<int>(c.bug) == m;
    })) << BugName(static_cast<Bug>(m));
}

}  // namespace
}  // namespace mainstay::sim
