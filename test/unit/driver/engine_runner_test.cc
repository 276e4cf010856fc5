// Deadlines of the engine's operations: one that proves that
// it gets on has more time, one that stands still has not.
#include "agent/driver/engine_runner.h"

#include <optional>

#include "gtest/gtest.h"
#include "lib/engine/fake/fake_engine.h"
#include "test/unit/runtime/sim_loop.h"

namespace mainstay::agent {
namespace {

using std::chrono::seconds;

class NoFence : public FenceControl {
 public:
  void Arm(MonoTime, election::Epoch) override {}
  void Shutdown() override {}
  void Kill(Duration, std::function<void(bool)>) override { ++kills; }
  int kills = 0;
};

class Replaying : public engine::FakeEngine {
 public:
  Replaying() : FakeEngine(std::make_shared<engine::FakeWorld>(), "a", "127.0.0.1:1") {}
  uint64_t Progress() const override { return steps; }
  uint64_t steps = 0;
};

TEST(EngineRunner, WaitsForAPromotionThatMakesProgress) {
  SimLoop loop;
  SimWorker worker(&loop);
  Replaying engine;
  NoFence fence;
  std::optional<election::EngineDone> done;
  EngineRunner runner(&loop, &worker, &engine, &fence, {},
                      {.report = [](election::DbReport) {},
                       .done = [&](election::EngineDone d, Duration) { done = std::move(d); },
                       .probed = nullptr});
  election::EngineRequest op;
  op.id = 7;
  op.op = election::EngineOp::kPromote;
  worker.Hang(true);
  runner.Do(op, "");
  for (int i = 0; i < 60; ++i) {
    engine.steps++;
    loop.RunFor(seconds(1));
    ASSERT_FALSE(runner.stuck()) << "after " << i << " s";
    ASSERT_FALSE(done.has_value());
  }
  loop.RunFor(seconds(25));
  EXPECT_TRUE(runner.stuck());
  ASSERT_TRUE(done.has_value());
  EXPECT_EQ(done->id, 7U);
  EXPECT_FALSE(done->ok);
}

// The shim's kill would destroy in-memory data that the engine's own can keep.
TEST(EngineRunner, KillsPastTheEngineOnlyIfItsProbeDoesNotEnd) {
  for (const bool hangs : {false, true}) {
    SimLoop loop;
    SimWorker worker(&loop);
    Replaying engine;
    NoFence fence;
    EngineRunner runner(&loop, &worker, &engine, &fence, {},
                        {.report = [](election::DbReport) {},
                         .done = [](election::EngineDone, Duration) {},
                         .probed = nullptr});
    worker.Hang(hangs);
    runner.Start();
    runner.ProbeNow();
    election::EngineRequest op;
    op.id = 7;
    op.op = election::EngineOp::kKill;
    runner.Do(op, "");
    loop.RunFor(std::chrono::milliseconds(100));
    EXPECT_EQ(fence.kills, hangs ? 1 : 0);
  }
}

}  // namespace
}  // namespace mainstay::agent
