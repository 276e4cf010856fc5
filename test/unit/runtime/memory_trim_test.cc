// Pages of code are given back while other threads run that code.
#include "agent/runtime/base/memory_trim.h"

#include <gtest/gtest.h>

#include <atomic>
#include <cstdio>
#include <string>
#include <thread>

namespace mainstay::agent {
namespace {

// Resident pages of files, in bytes.
long ResidentFiles() {
  long kib = -1;
  if (FILE* f = std::fopen("/proc/self/status", "r")) {
    char line[256];
    while (std::fgets(line, sizeof line, f) != nullptr) {
      if (std::sscanf(line, "RssFile: %ld kB", &kib) == 1) break;
    }
    std::fclose(f);
  }
  return kib * 1024;
}

TEST(StartMemory, IsGivenBackWhileOthersRun) {
  std::atomic<bool> stop{false};
  std::atomic<long> turns{0};
  std::thread other([&] {
    while (!stop) turns += static_cast<long>(std::to_string(turns.load()).size());
  });
  const long before = ResidentFiles();
  const size_t given = TrimMemory();
  const long after = ResidentFiles();
  EXPECT_GT(given, 0u);
  EXPECT_LT(after, before) << "nothing was unmapped";
  const long seen = turns;
  for (int i = 0; i < 200; ++i) TrimMemory();
  while (turns == seen) std::this_thread::yield();
  stop = true;
  other.join();
}

constexpr size_t kMiB = size_t{1} << 20;

// How many of `intervals` gave back.
int Times(MemoryTrimSchedule* pace, int intervals, size_t resident) {
  int times = 0;
  for (int i = 0; i < intervals; ++i) times += pace->Due(resident) ? 1 : 0;
  return times;
}

TEST(MemoryTrimSchedule, AnIdleAgentRarelyTrims) {
  MemoryTrimSchedule pace;
  EXPECT_EQ(Times(&pace, 6, 20 * kMiB), 6) << "a start may take a minute";
  EXPECT_EQ(Times(&pace, 59, 13 * kMiB), 0);
  EXPECT_EQ(Times(&pace, 600, 13 * kMiB), 10) << "once in ten minutes all the same";
}

TEST(MemoryTrimSchedule, WhatAFailoverMappedIsGivenBack) {
  MemoryTrimSchedule pace;
  Times(&pace, 16, 13 * kMiB);
  EXPECT_FALSE(pace.Due(13 * kMiB + kMiB / 2));
  EXPECT_TRUE(pace.Due(15 * kMiB));
  EXPECT_TRUE(pace.Due(15 * kMiB)) << "it may still be under way";
  EXPECT_EQ(Times(&pace, 20, 13 * kMiB), 1);
}

}  // namespace
}  // namespace mainstay::agent
