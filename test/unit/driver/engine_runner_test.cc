// Deadlines and priorities of the engine's operations: one that proves that
// it gets on has more time, one that stands still has not.
#include "agent/driver/engine_runner.h"

#include <optional>
#include <vector>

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

struct Watches {
  SimLoop* loop;
  SimWorker pulses{loop};
  StorageWatch storage{loop, nullptr, {}, {}, nullptr, nullptr};
};

TEST(EngineRunner, WaitsForAPromotionThatMakesProgress) {
  SimLoop loop;
  SimWorker worker(&loop);
  Replaying engine;
  NoFence fence;
  std::optional<election::EngineDone> done;
  Watches watches{&loop};
  EngineRunner runner({&loop, &worker, &watches.pulses, &engine, &fence, &watches.storage}, {},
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
    Watches watches{&loop};
    EngineRunner runner({&loop, &worker, &watches.pulses, &engine, &fence, &watches.storage}, {},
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

election::EngineRequest Request(uint64_t id, election::EngineOp kind, election::Epoch epoch = 3,
                                const char* leader = "b") {
  election::EngineRequest op;
  op.id = id;
  op.op = kind;
  op.epoch = epoch;
  op.leader.name = leader;
  return op;
}

// The outcome of a reinit that begins after a failed attempt to follow, and during which the core asks for `op`.
absl::Status ReinitBeside(const election::EngineRequest& op) {
  SimLoop loop;
  SimWorker worker(&loop, std::chrono::milliseconds(400));
  Replaying engine;
  NoFence fence;
  std::vector<uint64_t> answered;
  Watches watches{&loop};
  EngineRunner runner({&loop, &worker, &watches.pulses, &engine, &fence, &watches.storage}, {},
                      {.report = [](election::DbReport) {},
                       .done = [&](election::EngineDone d, Duration) { answered.push_back(d.id); },
                       .probed = nullptr});
  runner.Do(Request(1, election::EngineOp::kFollow), "");
  loop.RunFor(seconds(1));
  absl::Status outcome = absl::UnknownError("no answer");
  runner.DoTask(EngineTask::kReinit, loop.Now() + seconds(30),
                [&](absl::Status s) { outcome = std::move(s); });
  loop.RunFor(std::chrono::milliseconds(100));
  runner.Do(op, "");
  loop.RunFor(seconds(5));
  EXPECT_EQ(answered, (std::vector<uint64_t>{1, op.id}));
  return outcome;
}

class Pausing : public Replaying {
 public:
  election::DbReport Probe(MonoTime) override {
    election::DbReport report;
    report.state = election::DbState::kRunning;
    report.verdict = paused ? election::Verdict::kSaturated : election::Verdict::kOk;
    return report;
  }
  absl::Status Reload(MonoTime) override {
    ++reloads;
    return paused ? absl::UnavailableError("it does not answer") : absl::OkStatus();
  }
  bool paused = true;
  int reloads = 0;
};

TEST(EngineRunner, AReloadWaitsForAShortPauseOfTheDatabase) {
  for (const Duration pause : {seconds(2), seconds(20)}) {
    SimLoop loop;
    SimWorker worker(&loop);
    Pausing engine;
    NoFence fence;
    Watches watches{&loop};
    EngineRunner runner({&loop, &worker, &watches.pulses, &engine, &fence, &watches.storage}, {},
                        {.report = [](const election::DbReport&) {},
                         .done = [](const election::EngineDone&, Duration) {},
                         .probed = nullptr});
    runner.Start();
    std::vector<absl::Status> answers;
    runner.DoTask(EngineTask::kReload, loop.Now() + seconds(60),
                  [&](const absl::Status& status) { answers.push_back(status); });
    loop.RunFor(pause);
    const bool is_short = pause < EngineRunner::kReloadWait;
    EXPECT_EQ(answers.size(), is_short ? 0U : 1U);
    engine.paused = false;
    loop.RunFor(seconds(10));
    EXPECT_EQ(answers,
              std::vector{is_short ? absl::OkStatus() : absl::UnavailableError("it does not answer")});
    EXPECT_EQ(engine.reloads, is_short ? 2 : 1);
  }
}

TEST(EngineRunner, ARoutineOperationWaitsForAnAdministratorsTask) {
  using enum election::EngineOp;
  for (const auto kind : {kFollow, kRemember, kFollowSource, kAskSource})
    EXPECT_EQ(ReinitBeside(Request(2, kind)), absl::OkStatus()) << ToString(kind);
}

TEST(EngineRunner, WhatSafetyOrAFailoverNeedsCancelsAnAdministratorsTask) {
  using enum election::EngineOp;
  for (const auto kind : {kFreeze, kPromote, kReopen, kStop, kKill})
    EXPECT_TRUE(absl::IsAborted(ReinitBeside(Request(2, kind)))) << ToString(kind);
  EXPECT_TRUE(absl::IsAborted(ReinitBeside(Request(2, kFollow, 4)))) << "a new epoch";
  EXPECT_TRUE(absl::IsAborted(ReinitBeside(Request(2, kFollow, 3, "c")))) << "another primary";
}

}  // namespace
}  // namespace mainstay::agent
