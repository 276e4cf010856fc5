#include "lib/rpc/idempotency_cache.h"

#include <gtest/gtest.h>

namespace mainstay::rpc {
namespace {

const MonoTime kT0 = MonoTime::FromNanos(1000);

TEST(IdempotencyCache, ARepetitionGetsTheSameAnswerAndDoesNothing) {
  IdempotencyCache cache;
  std::vector<std::string> got;
  const auto deliver = [&](const AdminAnswer& a) { got.push_back(a.message); };
  IdempotencyCache::Verdict v = IdempotencyCache::Verdict::kRepeated;
  ASSERT_TRUE(cache.Begin("id", "pause", kT0, deliver, &v).ok());
  EXPECT_EQ(v, IdempotencyCache::Verdict::kNew);
  ASSERT_TRUE(cache.Begin("id", "pause", kT0, deliver, &v).ok());  // while it runs
  EXPECT_EQ(v, IdempotencyCache::Verdict::kRepeated);
  EXPECT_TRUE(got.empty());
  cache.Finish("id", {election::AdminStatus::kDone, "once"});
  ASSERT_TRUE(cache.Begin("id", "pause", kT0, deliver, &v).ok());  // afterwards
  EXPECT_EQ(got, (std::vector<std::string>{"once", "once", "once"}));
  EXPECT_EQ(cache.Begin("id", "resume", kT0, deliver, &v).code(), absl::StatusCode::kInvalidArgument);
}

TEST(IdempotencyCache, OnlyRefusalsExpire) {
  IdempotencyCache cache;
  const auto is_new = [&cache](const char* id, MonoTime now) {
    const auto nothing = [](const AdminAnswer&) {};
    IdempotencyCache::Verdict v{};
    EXPECT_TRUE(cache.Begin(id, "x", now, nothing, &v).ok());
    return v == IdempotencyCache::Verdict::kNew;
  };
  for (const char* id : {"runs", "done", "failed", "refused"}) ASSERT_TRUE(is_new(id, kT0));
  cache.Finish("done", {election::AdminStatus::kDone});
  cache.Finish("failed", {election::AdminStatus::kFailed});
  cache.Finish("refused", {election::AdminStatus::kRefused});
  EXPECT_FALSE(is_new("refused", kT0 + kKeepRefusals));
  const MonoTime later = kT0 + kKeepRefusals + std::chrono::seconds(1);
  EXPECT_TRUE(is_new("refused", later));
  for (const char* id : {"runs", "done", "failed"}) EXPECT_FALSE(is_new(id, later)) << id;
}

TEST(IdempotencyCache, IsBounded) {
  IdempotencyCache cache;
  IdempotencyCache::Verdict v;
  const auto nothing = [](const AdminAnswer&) {};
  for (size_t i = 0; i < kMaxAnswers; ++i)
    ASSERT_TRUE(cache.Begin("id" + std::to_string(i), "x", kT0, nothing, &v).ok());
  EXPECT_EQ(cache.Begin("more", "x", kT0, nothing, &v).code(), absl::StatusCode::kResourceExhausted);
  cache.Finish("id0", {});
  EXPECT_TRUE(cache.Begin("more", "x", kT0, nothing, &v).ok());
  for (size_t i = 0; i + 1 < kMaxWaiters; ++i) ASSERT_TRUE(cache.Begin("id1", "x", kT0, nothing, &v).ok());
  EXPECT_EQ(cache.Begin("id1", "x", kT0, nothing, &v).code(), absl::StatusCode::kResourceExhausted);
}

}  // namespace
}  // namespace mainstay::rpc
