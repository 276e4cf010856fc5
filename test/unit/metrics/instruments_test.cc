#include "lib/metrics/instruments.h"

#include <gtest/gtest.h>

#include <fstream>
#include <set>
#include <sstream>

#include "agent/instruments/agent_instruments.h"

namespace mainstay::metrics {
namespace {

using std::chrono::hours;
using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(Histogram, BucketsAreCumulativeAndBoundsAreInside) {
  Histogram h({0.1, 1});
  h.Observe(milliseconds(100));
  h.Observe(milliseconds(500));
  h.Observe(seconds(3));
  Writer w;
  h.Write(w, "h", "H.");
  EXPECT_EQ(w.Finish(),
            "# HELP h H.\n# TYPE h histogram\nh_bucket{le=\"0.1\"} 1\nh_bucket{le=\"1\"} "
            "2\nh_bucket{le=\"+Inf\"} 3\nh_sum 3.6\nh_count 3\n");
}

TEST(CounterBy, IsBounded) {
  CounterBy c({"k"});
  for (int i = 0; i < 1000; ++i) c.Add({"v" + std::to_string(i)});
  EXPECT_EQ(c.Get({"v0"}), 1);
  EXPECT_EQ(c.Get({"v999"}), 0);
  EXPECT_EQ(c.Get({"other"}), 1000 - (CounterBy::kMaxSeries - 1.0));
}

TEST(AgentInstruments, EveryFamilyHasHelpTypeAndAUniqueName) {
  AgentInstruments all;
  all.role_changes.Add({"replica", "primary", "takeover"});
  Writer w;
  all.Write(w);
  std::set<std::string> names;
  std::istringstream in(w.Finish());
  std::string line;
  std::string family;
  while (std::getline(in, line)) {
    if (line.rfind("# HELP ", 0) == 0) {
      family = line.substr(7, line.find(' ', 7) - 7);
      EXPECT_TRUE(names.insert(family).second) << family;
      EXPECT_EQ(family.rfind("mainstay_", 0), 0u) << family;
      EXPECT_EQ(line.back(), '.') << line;
    } else if (line.rfind("# TYPE ", 0) == 0) {
      const bool counter = line.find(" counter") != std::string::npos;
      EXPECT_EQ(counter, family.size() > 6 && family.substr(family.size() - 6) == "_total") << line;
    } else {
      EXPECT_EQ(line.rfind(family, 0), 0u) << line;
    }
  }
  EXPECT_GE(names.size(), 14u);
}

void FillIn(AgentInstruments* all) {
  all->renew_seconds.Observe(microseconds(1'234));
  all->renew_seconds.Observe(seconds(60));
  all->renew_failures.Add({"unknown"});
  all->lock_requests.Add({"update", "ok"}, 1'000'000);
  all->lock_requests.Add({"read", "ok"}, 12);
  all->transitions.Increment(3);
  all->fence_kills.Increment();
  all->fence_seconds.Observe(milliseconds(100));
  all->role_changes.Add({"replica", "primary", "candidate.take"});
  all->last_transition.Set(1'766'561'000.123);
  all->probe_seconds.Observe(microseconds(1));
  all->phase_seconds.Observe("replica", hours(30));
  all->phase_seconds.Observe("freezing", milliseconds(10));
  all->operation_seconds.Observe("promote", milliseconds(333));
  all->decisions.Add({"odd \"row\"\\"});
}

// Dashboards and alerts read these lines: the file is what 0.1.0 wrote, and new families are all that may be
// added to it.
TEST(AgentInstruments, AreWrittenAsReleased) {
  std::string written;
  AgentInstruments all;
  FillIn(&all);
  for (const Format format : {Format::kText, Format::kOpenMetrics}) {
    Writer w(format);
    all.Write(w);
    written += w.Finish();
  }
  Writer w;
  AgentInstruments().Write(w);
  written += w.Finish();
  std::ifstream file("test/unit/metrics/agent_instruments.txt");
  std::stringstream released;
  released << file.rdbuf();
  EXPECT_EQ(written, released.str());
}

}  // namespace
}  // namespace mainstay::metrics
