// A cluster beside an outside source: what `mainstay promote` and `mainstay demote` refuse, and what the record
// says after them. test/sim has whole moves between two sites.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "test/unit/election/source_testing.h"

namespace mainstay::election {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

TEST_F(Source, NoFlagPromotesBesideAWritableSourceOrAnObstacle) {
  asked_.force = true;
  EXPECT_EQ(Refusal(), "");
  found_.obstacle = "a setting is too low";
  EXPECT_EQ(Refusal(), "a setting is too low");
  found_.source.state = SourceState::kWritable;
  EXPECT_EQ(Refusal(), "the source accepts writes; run `mainstay demote` there first");
  Foreign();
  EXPECT_THAT(Refusal(), HasSubstr("the source accepts writes; stop it cleanly"));
}

TEST_F(Source, ATokenMustBeNewAndForThisSite) {
  EXPECT_EQ(Refusal(), "");
  found_.source.site.successor = "elsewhere";
  EXPECT_THAT(Refusal(), AllOf(HasSubstr("to another site"), HasSubstr("--accept-loss")));
  found_.source.site.successor = "";
  EXPECT_THAT(Refusal(), HasSubstr("has not handed over"));
  found_.source.site.successor = "here";
  SetSite({.id = "here", .since = 4, .following = true, .turn = 1});
  EXPECT_THAT(Refusal(), HasSubstr("has not handed over"));
  found_.source.site = {};
  EXPECT_THAT(Refusal(), HasSubstr("only replicas of the source answer"));
  asked_.force = true;
  EXPECT_EQ(Refusal(), "");
}

TEST_F(Source, ATokenNeedsTheWholeLog) {
  found_.complete = false;
  EXPECT_THAT(Refusal(), HasSubstr("log is not the same"));
  found_.complete = true;
  found_.source.site.end = 530;  // the member that answers lacks the end itself
  EXPECT_THAT(Refusal(), HasSubstr("still lacks 30 bytes"));
}

TEST_F(Source, AForeignSourceMustHaveStoppedCleanlyAndStayClosed) {
  Foreign();
  EXPECT_EQ(Refusal(), "");
  found_.follows_us = false;
  EXPECT_THAT(Refusal(), HasSubstr("does not stream from this cluster"));
  asked_.source_stopped = true;
  EXPECT_EQ(Refusal(), "");
  found_.ends_clean = false;
  EXPECT_THAT(Refusal(), HasSubstr("does not end with a clean shutdown"));
  found_.complete = false;
  found_.source.offset = 507;
  EXPECT_THAT(Refusal(), HasSubstr("still lacks 7 bytes"));
}

TEST_F(Source, ASilentSourceProvesNothing) {
  found_.source = {};
  found_.source.problem = "timed out";
  EXPECT_THAT(Refusal(), HasSubstr("does not answer (timed out)")) << "although it streams from here";
  found_.follows_us = false;
  EXPECT_THAT(Refusal(), HasSubstr("add --source-stopped"));
  asked_.source_stopped = true;
  EXPECT_EQ(Refusal(), "");
  found_.ends_clean = false;
  EXPECT_THAT(Refusal(), HasSubstr("does not end with a clean shutdown"));
  found_.ends_clean = true;
  found_.source.state = SourceState::kRefusing;
  EXPECT_THAT(Refusal(), HasSubstr("runs but cannot be asked (timed out)"));
}

TEST_F(Source, ADemotionNeedsASourceThatCouldTakeOver) {
  Demote();
  EXPECT_EQ(Refusal(), "");
  found_.own_end = found_.source.offset + (uint64_t{65} << 20);
  EXPECT_THAT(Refusal(), HasSubstr("the source is 65 MB behind"));
  found_.source.site.following = false;
  EXPECT_THAT(Refusal(), HasSubstr("does not stream from this cluster"));
  Foreign();
  found_.follows_us = false;
  EXPECT_THAT(Refusal(), HasSubstr("does not stream from this cluster"));
  found_.source.state = SourceState::kWritable;
  EXPECT_THAT(Refusal(), HasSubstr("the source accepts writes too"));
  asked_.force = true;
  EXPECT_EQ(Refusal(), "");
  found_.obstacle = "a setting is too low";
  EXPECT_EQ(Refusal(), "a setting is too low");
  found_.source.state = SourceState::kUnreachable;
  EXPECT_THAT(Refusal(), HasSubstr("the source cannot be asked"));
}

TEST_F(Source, ADemotionNeedsEveryMember) {
  Demote();
  AddMember("c");
  EXPECT_THAT(Refusal(), HasSubstr("mainstay forget c"));
  s_.peers.emplace_back();
  s_.peers[0].report.name = "c";
  s_.peers[0].at = kNow;
  EXPECT_EQ(Refusal(), "c runs an older agent; upgrade it first");
  s_.peers[0].report.site_since = 0;
  EXPECT_EQ(Refusal(), "");
}

TEST_F(Source, ATokenIsGivenBackOnlyWithTheSameLog) {
  asked_.kind = AdminKind::kDemote;
  EXPECT_EQ(Refusal(), "");
  found_.complete = false;
  EXPECT_THAT(Refusal(), HasSubstr("log is not the same"));
}

// A second promise would keep a restarted agent from adopting its primary.
TEST_F(Source, APromotionPromisesOnlyItsOwnEpoch) {
  asked_.dry_run = false;
  const State s = Stored(Finish(Ask().state, EngineOp::kRemember, Ok()).state).state;
  EXPECT_FALSE(s.view->site.following);
  EXPECT_EQ(s.view->epoch, 5);
  EXPECT_EQ(s.memory.promised, 5);
}

TEST_F(Source, ASupersededSiteRecordsTheEndOfItsLog) {
  SetSite({});
  s_.db.source.state = SourceState::kWritable;
  s_.db.source.site.turn = 1;
  for (const bool clean : {true, false}) {
    EngineDone stopped = Ok();
    stopped.complete = clean;
    stopped.offset = 520;
    const Result r = Finish(Step(s_, Tick{}, kNow).state, EngineOp::kStop, stopped);
    ASSERT_NE(Written(r), nullptr);
    EXPECT_TRUE(Written(r)->site.superseded);
    EXPECT_EQ(Written(r)->site.end, clean ? 520U : 500U);
  }
}

TEST_F(Source, AForkOfTheSourceTakesNoWriteOfThisSite) {
  SetSite({.id = "here", .since = 4, .following = true, .turn = 1, .end = 400, .confirmed = true});
  EXPECT_THAT(Decided(Diverge(399)), Not(HasSubstr("source.term")));
  const Result r = Diverge(450);
  ASSERT_THAT(Decided(r), HasSubstr("source.term"));
  EXPECT_EQ(Written(r)->site.end, 400U) << "nor does the next fork";
}

class InMemorySource : public Source {
 protected:
  InMemorySource() {
    auto set = std::make_shared<Settings>(*s_.set);
    set->volatile_data = true;
    s_.set = set;
    Foreign();
    found_.ends_clean = false;
  }
};

TEST_F(InMemorySource, TheProofIsAReplicaOfThisClusterWithTheSameLog) {
  EXPECT_EQ(Refusal(), "");
  found_.complete = false;
  EXPECT_THAT(Refusal(), HasSubstr("REPLICAOF NO ONE"));
  found_.follows_us = false;
  EXPECT_THAT(Refusal(), HasSubstr("a replica of another server"));
  found_.source = {};
  EXPECT_THAT(Refusal(), AllOf(HasSubstr("only a running one"), HasSubstr("--accept-loss")));
}

TEST_F(InMemorySource, ARefusedFlagDoesNotCloseIt) {
  asked_.dry_run = false;
  asked_.source_stopped = true;
  const Result r = Step(s_, asked_, kNow);
  ASSERT_NE(Answered(r), nullptr);
  EXPECT_THAT(Answered(r)->message, HasSubstr("is for PostgreSQL"));
  EXPECT_FALSE(r.state.engine.close_source);
}

TEST_F(InMemorySource, ADemotionThatABusyServerRefusesIsNotRecorded) {
  Demote();
  asked_.dry_run = false;
  EngineDone busy;
  busy.detail = "a script runs";
  const Result r = Finish(Ask().state, EngineOp::kCheckpoint, busy);
  ASSERT_THAT(Decided(r), HasSubstr("handover.refused"));
  EXPECT_THAT(Decided(r), Not(HasSubstr("source.term")));
  EXPECT_FALSE(r.state.next_site.has_value());
}

TEST_F(InMemorySource, OnlyAPromotionThatCanBeRecordedClosesIt) {
  const auto closes = [&] { return Step(s_, asked_, kNow).state.engine.close_source; };
  found_.source.state = SourceState::kWritable;
  found_.closable = true;
  EXPECT_FALSE(closes());
  EXPECT_EQ(Refusal(), "");
  asked_.dry_run = false;
  EXPECT_TRUE(closes());
  s_.store_failures = 1;
  EXPECT_FALSE(closes());
  asked_.force = true;
  EXPECT_THAT(Refusal(), HasSubstr("the source was left open"));
  s_.store_failures = 0;
  asked_.kind = AdminKind::kDemote;
  EXPECT_FALSE(closes());
}

TEST_F(InMemorySource, ARestartOfItDiscardsNothing) {
  EXPECT_THAT(Decided(Diverge(450)), HasSubstr("source.term"));
  EXPECT_THAT(Decided(Diverge(450, /*amnesic=*/true)), Not(HasSubstr("source.term")));
}

TEST_F(Source, ABlankClusterClonesItOrStaysBlank) {
  State s = Start(s_.set, PersistentState{}, kNow);
  MonoTime now = kNow;
  std::optional<Record> lock;
  int clones = 0;
  std::vector<Event> events;
  for (int version = 1; now < kNow + std::chrono::minutes(10); now += std::chrono::milliseconds(200)) {
    DbReport blank;
    blank.at = now;
    blank.state = DbState::kStopped;
    blank.empty = true;
    events.emplace_back(blank);
    for (const Event& event : std::exchange(events, {})) {
      for (const Action& action : StepInPlace(&s, event, now).actions) {
        const auto answer = [&](uint64_t id, StoreOp op) {
          version += op == StoreOp::kRead ? 0 : 1;
          const StoreOutcome outcome = lock ? StoreOutcome::kOk : StoreOutcome::kNotFound;
          events.emplace_back(StoreDone{id, op, outcome, std::to_string(version), lock, ""});
        };
        if (const auto* read = std::get_if<ReadLock>(&action)) {
          answer(read->id, StoreOp::kRead);
        } else if (const auto* create = std::get_if<CreateLock>(&action)) {
          lock = create->record;
          answer(create->id, StoreOp::kCreate);
        } else if (const auto* update = std::get_if<UpdateLock>(&action)) {
          lock = update->record;
          answer(update->id, StoreOp::kUpdate);
        } else if (const auto* op = std::get_if<EngineRequest>(&action)) {
          EngineDone done;
          done.id = op->id;
          done.op = op->op;
          done.ok = op->op != EngineOp::kBootstrap;  // the source is silent
          events.emplace_back(done);
          if (done.ok) continue;
          ASSERT_TRUE(op->site.following) << "attempt " << clones;
          clones++;
        }
      }
    }
  }
  EXPECT_GT(clones, 3);
  EXPECT_TRUE(lock && lock->site.following && lock->cluster_id.empty());
}

}  // namespace
}  // namespace mainstay::election
