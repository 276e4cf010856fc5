// Nobody opens with less than is known to exist, and a replica keeps what its primary has lost (rules S9, S10).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "test/unit/election/takeover_testing.h"

namespace mainstay::election {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;
using ::testing::Not;

void AlterRecord(State* s, const std::function<void(Record&)>& change) {
  Record r = *s->view;
  change(r);
  s->view = std::make_shared<const Record>(r);
}

FreezeAnswered From(const Name& name, uint64_t offset, bool whole = false) {
  FreezeAnswered a = Frozen(offset);
  a.from = name;
  a.whole = whole;
  return a;
}

FreezeAnswered Refusal(const Name& name, uint64_t to_replay = 0) {
  FreezeAnswered a = From(name, 0);
  a.frozen = false;
  a.to_replay = to_replay;
  return a;
}

std::string DecidedAfter(State s, const FreezeAnswered& a, const FreezeAnswered& c) {
  s.attempt.asked = 2;
  s.attempt.answers = {a};
  return Decided(Step(std::move(s), c, kNow));
}

// b, at position 1000, was the primary when the power failed, and has restarted.
State RestartedHolder(Durability durability) {
  State s = Candidate(durability);
  s.memory.held = 4;
  s.memory.detached = true;
  s.attempt.cause = Cause::kExpired;
  s.seen_at = kNow - s.set->lease;
  s.peers[0].report.position = {4, 0, 1};
  AlterRecord(&s, [](Record& r) {
    r.holder_name = "b";
    r.release = {};
    r.history = {{4, "b", kTakeRow, 0}};
    if (!r.voters.empty()) r.voters = {"a", "c"};
  });
  return s;
}

State StoppedAt(State s, const Name& from, uint64_t end) {
  AlterRecord(&s, [&](Record& r) { r.release = {true, true, {4, end, 1}, from}; });
  return s;
}

TEST(KnownLogs, AHolderYieldsToAReplicaThatHasMoreOfItsLog) {
  for (const Durability durability : {kGuarded, kStrict, kAsync}) {
    const State s = RestartedHolder(durability);
    EXPECT_THAT(DecidedAfter(s, From("a", 1000), From("c", 1000)), HasSubstr("candidate.take: "));
    EXPECT_THAT(DecidedAfter(s, From("a", 1000), From("c", 1001)), HasSubstr("candidate.yield: c"));
  }
}

TEST(KnownLogs, IfThatHolderAcknowledgedAloneNobodyTakesOver) {
  State s = RestartedHolder(kGuarded);
  AlterRecord(&s, [](Record& r) { r.voters.clear(), r.freeze = 0; });
  const std::string decided = DecidedAfter(s, From("a", 900), From("c", 1001));
  EXPECT_THAT(decided, HasSubstr("candidate.blocked: the volume of b is older than its last term"));
  EXPECT_THAT(decided, HasSubstr("`mainstay failover c --accept-loss`"));
}

// It has frozen for another candidate since, and so looks like a winner that died before it opened.
TEST(KnownLogs, AHolderWithDataFromBeforeItsTermDoesNotTakeOver) {
  State s = RestartedHolder(kGuarded);
  s.memory.held = 0;
  s.memory.lineage = s.frozen_at.lineage = 3;
  s.peers.clear();
  EXPECT_THAT(DecidedAfter(s, Refusal("a"), Refusal("c")), HasSubstr("candidate.blocked"));
  AlterRecord(&s, [](Record& r) { r.start = TermStart{.offset = 1001, .former_base = 3}; });
  EXPECT_THAT(DecidedAfter(s, Refusal("a"), Refusal("c")), HasSubstr("candidate.blocked"));
  s.frozen_at.offset = 1001;
  EXPECT_THAT(DecidedAfter(s, Refusal("a"), Refusal("c")), HasSubstr("candidate.take: ")) << "such a winner";
}

// a opened a term without voters, lost the lock before the record's base showed that, and took it again in epoch 6.
TEST(KnownLogs, ALongerLogFromBeforeAnUnrecordedOpeningDoesNotTakeOver) {
  State s = Candidate(kGuarded);
  s.attempt.cause = Cause::kExpired;
  s.attempt.epoch = s.memory.promised = s.memory.max_epoch = 7;
  s.saved = s.memory;
  s.seen_at = kNow - s.set->lease * 6;
  AlterRecord(&s, [](Record& r) {
    r.epoch = 6;
    r.release = {};
    r.voters.clear();
    r.freeze = 0;
    r.history = {{4, "b", kTakeRow, 0}, {5, "a", kTakeRow, 0, 800}, {6, "a", kTakeRow, 0, 900}};
  });
  FreezeAnswered holder = From("a", 900), other = From("c", 800);
  holder.epoch = holder.promised = other.epoch = other.promised = 7;
  EXPECT_THAT(DecidedAfter(s, holder, other), HasSubstr("candidate.take: ")) << "a's data are of term 4 too";
  holder.position.lineage = 5;
  EXPECT_THAT(DecidedAfter(s, holder, other), HasSubstr("candidate.yield: a"));
}

TEST(KnownLogs, ARestartedHolderWaitsForAReplicaThatIsReplaying) {
  State s = RestartedHolder(kGuarded);
  EXPECT_THAT(DecidedAfter(s, Refusal("a"), Refusal("c", 500)),
              HasSubstr("candidate.blocked: waiting for c"));
  s.seen_at = kNow - s.set->lease * 6;
  EXPECT_THAT(DecidedAfter(s, Refusal("a"), Refusal("c", 500)), HasSubstr("candidate.take: "));
  s = RestartedHolder(kGuarded);
  s.caught_up = true;
  EXPECT_THAT(DecidedAfter(s, Refusal("a"), Refusal("c", 500)), HasSubstr("candidate.take: "))
      << "same process";
}

TEST(KnownLogs, WithASyncSetNobodyOpensWithoutTheFinalPosition) {
  for (const State& s :
       {StoppedAt(RestartedHolder(kStrict), "b", 1100), StoppedAt(Candidate(kGuarded), "a", 1100)}) {
    EXPECT_THAT(DecidedAfter(s, From("a", 1000), From("c", 1050)), HasSubstr("stopped at log position 1100"));
    EXPECT_THAT(DecidedAfter(s, Refusal("a"), From("c", 900)), HasSubstr("candidate.blocked"));
    EXPECT_THAT(DecidedAfter(s, From("a", 1100), From("c", 900)), HasSubstr("candidate.yield: a"));
  }
}

TEST(KnownLogs, TheFormerPrimarysLongerLogCountsIfAVoterHasRestarted) {
  State s = Candidate(kGuarded);
  s.caught_up = true;
  EXPECT_THAT(DecidedAfter(s, From("a", 1100), From("c", 900, true)), HasSubstr("candidate.take: "))
      << "the voters prove that the rest was never acknowledged";
  EXPECT_THAT(DecidedAfter(s, From("a", 1100), From("c", 900, false)), HasSubstr("candidate.yield: a"));
}

TEST(KnownLogs, AFencedMemberWithTheFinalPositionIsNamed) {
  State s = StoppedAt(Candidate(kGuarded), "a", 1100);
  Prefer(&s, "a", 100);
  s.peers[0].report.fenced = true;
  EXPECT_THAT(DecidedAfter(s, From("a", 1100), From("c", 900)), HasSubstr("run `mainstay unfence a`"));
}

TEST(KnownLogs, AsyncWaitsForTheStoppedPrimaryAndThenSaysWhatItGivesUp) {
  State s = StoppedAt(Candidate(kAsync), "a", 1100);
  EXPECT_THAT(DecidedAfter(s, Refusal("a"), From("c", 900)),
              HasSubstr("candidate.blocked: waiting up to 60.00s for a"));
  EXPECT_THAT(DecidedAfter(s, From("a", 1100), From("c", 900)), HasSubstr("candidate.yield: a"));
  EXPECT_THAT(DecidedAfter(s, From("a", 800), From("c", 900)), HasSubstr("candidate.take-behind"));
  s.seen_at = kNow - seconds(60);
  EXPECT_THAT(DecidedAfter(s, Refusal("a"), From("c", 900)), HasSubstr("candidate.take-behind"));
  s.frozen_at.offset = 1100;
  EXPECT_THAT(DecidedAfter(s, Refusal("a"), From("c", 900)), Not(HasSubstr("behind")));
}

TEST(KnownLogs, AsyncSaysWhatItGivesUpAlsoIfTheRecordIsLost) {
  State s = Candidate(kAsync);
  s.attempt.cause = Cause::kLost;
  s.peers[0].report.self.no_failover = true;
  EXPECT_THAT(DecidedAfter(s, From("a", 900), From("c", 1100)), HasSubstr("candidate.take-behind"));
  EXPECT_THAT(DecidedAfter(s, From("a", 900), From("c", 1000)), HasSubstr("candidate.take: "));
}

// Whether b, which streamed in the term of epoch 4, is told to keep its data when it follows the last of `terms`.
bool Keeps(Durability durability, const std::vector<HistoryEntry>& terms) {
  State s = Candidate(durability);
  s.phase = Phase::kReplica;
  s.frozen = false;
  s.memory.promised = s.saved.promised = 0;
  s.seen_at = s.db.stream_at = kNow;
  AlterRecord(&s, [&](Record& r) {
    r.release = {};
    r.history = terms;
    r.epoch = terms.back().epoch;
    r.holder = r.holder_name = terms.back().holder;
  });
  const Result r = Step(s, Tick{}, kNow);
  EXPECT_THAT(Decided(r), HasSubstr("replica.follow"));
  return r.state.engine.keep_diverged;
}

TEST(KnownLogs, AReplicaKeepsWhatItsOwnPrimaryHasLost) {
  const HistoryEntry streamed{4, "a", kTakeRow, 0};
  EXPECT_TRUE(Keeps(kGuarded, {streamed}));
  EXPECT_TRUE(Keeps(kGuarded, {streamed, {5, "a", kTakeRow, 0}}));
  EXPECT_FALSE(Keeps(kGuarded, {streamed, {5, "a", kTakeRow, 0}, {6, "c", kTakeRow, 0}}))
      << "it may have streamed in term 5";
  EXPECT_FALSE(Keeps(kGuarded, {streamed, {5, "c", kTakeRow, 0}})) << "a failover";
  EXPECT_FALSE(Keeps(kGuarded, {streamed, {5, "a", "restore.term", 0}}));
  EXPECT_FALSE(Keeps(kGuarded, {{5, "a", kTakeRow, 0}})) << "whom it streamed from is not known";
  EXPECT_TRUE(Keeps(kAsync, {streamed, {5, "a", kTakeRow, 0}}));
  EXPECT_FALSE(Keeps(kAsync, {streamed, {5, "a", kTakeBehindRow, 0}})) << "that row gave them up";
  EXPECT_FALSE(Keeps(kAsync, {{3, "a", kTakeRow, 0}, {300, "a", kTakeRow, 0}}))
      << "the record was lost, and term 4 may have been another member's";
}

}  // namespace
}  // namespace mainstay::election
