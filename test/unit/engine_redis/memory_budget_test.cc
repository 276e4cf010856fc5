#include "lib/engine/redis/info/memory_budget.h"

#include <gtest/gtest.h>

#include "absl/strings/match.h"
#include "lib/engine/redis/data/data_state.h"

namespace mainstay::engine::redis {
namespace {

constexpr int64_t kMegabyte = 1 << 20;
constexpr char kBacklog[] = "repl-backlog-size", kOutput[] = "client-output-buffer-limit";

MemoryFacts Using(int64_t megabytes, int64_t maxmemory = 0) {
  MemoryFacts out;
  out.used = out.used_rss = megabytes * kMegabyte;
  out.max = maxmemory * kMegabyte;
  return out;
}

TEST(MemoryBudget, ReadsSizesAsTheServerDoes) {
  EXPECT_EQ(ParseBytes("100"), 100);
  EXPECT_EQ(ParseBytes("1m"), 1000000);
  EXPECT_EQ(ParseBytes("2GB"), 2048 * kMegabyte);
  for (const char* wrong : {"", "gb", "-1", "1.5gb", "1 gb", "1Gi", "9999999999999gb"})
    EXPECT_EQ(ParseBytes(wrong), std::nullopt) << wrong;
}

TEST(MemoryBudget, WithoutALimitOrMaxmemoryNothingShrinks) {
  const MemoryBudget budget = DeriveBudget(0, {});
  EXPECT_EQ(budget.maxmemory, 0);
  EXPECT_EQ(budget.buffers.at(kBacklog), "64mb");
  EXPECT_EQ(budget.buffers.at(kOutput), "replica 256mb 64mb 60");
  EXPECT_EQ(LimitProblem(budget, Using(100000)), "");
}

TEST(MemoryBudget, TheBacklogLeavesASmallCacheItsRoom) {
  EXPECT_EQ(DeriveBudget(0, {{"maxmemory", "64mb"}}).buffers.at(kBacklog), "4mb");
  EXPECT_EQ(DeriveBudget(0, {{"maxmemory", "100gb"}}).buffers.at(kBacklog), "64mb");
  EXPECT_EQ(BacklogProblem(4 * kMegabyte, 64 * kMegabyte), "");
  EXPECT_EQ(BacklogProblem(64 * kMegabyte, 0), "");
  EXPECT_TRUE(absl::StrContains(BacklogProblem(64 * kMegabyte, 64 * kMegabyte), kBacklog));
}

TEST(MemoryBudget, FollowsFromTheLimitWhereTheUserSetNothing) {
  const MemoryBudget budget = DeriveBudget(512 * kMegabyte, {});
  EXPECT_EQ(budget.maxmemory, 256 * kMegabyte);
  EXPECT_EQ(budget.buffers.at(kBacklog), "16mb");
  EXPECT_EQ(budget.buffers.at(kOutput), "replica 128mb 64mb 60");
  const MemoryBudget own = DeriveBudget(1024 * kMegabyte, {{"maxmemory", "768mb"}, {kBacklog, "1mb"}});
  EXPECT_EQ(own.maxmemory, 0);
  EXPECT_EQ(own.buffers.count(kBacklog), 0U);
  EXPECT_EQ(own.buffers.at(kOutput), "replica 128mb 64mb 60") << "half of what is left";
  EXPECT_EQ(DeriveBudget(512 * kMegabyte, {{"maxmemory", "0"}}).maxmemory, 0);
}

TEST(MemoryBudget, DataThatGrewWithoutItGetAWarningInstead) {
  const MemoryBudget budget = DeriveBudget(200 * kMegabyte, {});
  EXPECT_TRUE(MayEnforce(budget, Using(50), 0));
  EXPECT_FALSE(MayEnforce(budget, Using(120), 0));
  EXPECT_FALSE(MayEnforce(budget, Using(120), 400 * kMegabyte)) << "the limit was lowered";
  EXPECT_TRUE(MayEnforce(budget, Using(101), 100 * kMegabyte)) << "a full server keeps its maxmemory";
  EXPECT_TRUE(absl::StrContains(LimitProblem(budget, Using(120)), "too much for the default of 100 MB"));
  EXPECT_EQ(LimitProblem(budget, Using(101, 100)), "");
  EXPECT_EQ(LimitProblem(budget, Using(1)), "");
}

TEST(MemoryBudget, WarnsOfTheKernel) {
  const MemoryBudget budget = DeriveBudget(200 * kMegabyte, {{"maxmemory", "1gb"}});
  EXPECT_TRUE(absl::StrContains(LimitProblem(budget, Using(1, 1024)), "limit of 200 MB"));
  EXPECT_TRUE(absl::StrContains(LimitProblem(budget, Using(190)), "occupies 190 MB"));
}

TEST(MemoryBudget, TheMaxmemoryOfTheDataOutlivesTheAgent) {
  DataState data;
  data.maxmemory = 100 * kMegabyte;
  EXPECT_EQ(DecodeDataState(EncodeDataState(data))->maxmemory, data.maxmemory);
  EXPECT_EQ(DecodeDataState(EncodeDataState({}))->maxmemory, 0);
}

}  // namespace
}  // namespace mainstay::engine::redis
