// The fields of election::State that a program written against a released version may read: those that its own
// drivers (the agent, Elector, the simulation) read, and what else a status would show. Do not bring it up to date.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "lib/election/core.h"

namespace mainstay::election::compat {
namespace {

template <typename T, typename... Fields>
constexpr bool Are(Fields State::*...) {
  return (std::is_same_v<T, Fields> && ...);
}

static_assert(Are<std::shared_ptr<const Settings>>(&State::set) &&
              Are<std::shared_ptr<const Record>>(&State::view));
static_assert(Are<Phase>(&State::phase) && Are<LockView>(&State::lock) &&
              Are<const char*>(&State::last_reason));
static_assert(Are<PersistentState>(&State::memory, &State::saved));
static_assert(Are<bool>(&State::lead, &State::foreign, &State::db_known, &State::frozen, &State::forced_loss,
                        &State::shutdown));
static_assert(Are<MonoTime>(&State::phase_since, &State::seen_at, &State::read_at, &State::permit_until,
                            &State::renewed_at, &State::fence_until, &State::promised_until,
                            &State::next_attempt, &State::forced_until));
static_assert(Are<std::string>(&State::version, &State::lock_problem));
static_assert(Are<int>(&State::store_failures, &State::engine_failures, &State::attempts));
static_assert(Are<Epoch>(&State::open_epoch, &State::following_epoch));
static_assert(Are<StoreRequest>(&State::store) && Are<EngineRequest>(&State::engine) &&
              Are<DbReport>(&State::db));
static_assert(Are<Member>(&State::following) && Are<Position>(&State::frozen_at) &&
              Are<SyncNames>(&State::applied));
static_assert(Are<std::vector<Peer>>(&State::peers) &&
              Are<std::vector<State::StandbyHealth>>(&State::standbys));
static_assert(Are<Attempt>(&State::attempt));

// Steps with `event`, and answers the requests to the lock from `stored`.
void Drive(State* state, std::optional<Record>* stored, const Event& event, MonoTime now) {
  auto [next, actions, wake] = Step(std::move(*state), event, now);
  *state = std::move(next);
  EXPECT_GT(wake, now);
  for (const Action& action : actions) {
    StoreDone done;
    if (const auto* create = std::get_if<CreateLock>(&action)) {
      *stored = create->record;
    } else if (const auto* update = std::get_if<UpdateLock>(&action)) {
      *stored = update->record;
    } else if (std::holds_alternative<ReadLock>(action)) {
      done.record = *stored;
    } else {
      continue;
    }
    done.id = state->store.id;
    done.op = state->store.op;
    done.outcome = stored->has_value() ? StoreOutcome::kOk : StoreOutcome::kNotFound;
    if (stored->has_value()) done.version = std::to_string((*stored)->renewal);
    Drive(state, stored, done, now);
  }
}

TEST(ReleasedHeaders, ADriverSeesItsTermAndAPendingRequest) {
  auto settings = std::make_shared<Settings>();
  settings->identity = "a_0_1";
  settings->self.name = "a";
  settings->database = false;
  MonoTime now = MonoTime::FromNanos(1);
  State state = Start(settings, {}, now);
  std::optional<Record> stored;
  Drive(&state, &stored, Tick{}, now);
  EXPECT_EQ(state.phase, Phase::kProbation);
  EXPECT_TRUE(state.probation && !state.lead);

  now += settings->lease;
  Drive(&state, &stored, Tick{}, now);
  ASSERT_EQ(state.phase, Phase::kPrimary);
  EXPECT_TRUE(state.lead && !state.probation);
  EXPECT_EQ(state.permit_until, now + settings->validity);
  EXPECT_EQ(state.view->holder, state.set->identity);
  EXPECT_EQ(state.memory.max_epoch, state.view->epoch);

  AdminAsked pause;
  pause.id = "r1";
  state = Step(std::move(state), pause, now).state;
  const std::optional<AdminAsked>& pending = state.admin;
  ASSERT_TRUE(pending.has_value());
  EXPECT_EQ(pending->id, "r1");
  EXPECT_EQ(state.admin->kind, AdminKind::kPause);
}

}  // namespace
}  // namespace mainstay::election::compat
