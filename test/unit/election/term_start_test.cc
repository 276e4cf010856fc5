// The first standbys of a term (rule S8): who they are, how long commits wait for them, and who takes over if
// the new primary is lost before they have caught up.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/election/core_internal.h"
#include "test/unit/election/takeover_testing.h"

namespace mainstay::election {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

void Edit(State* s, const std::function<void(Record&)>& change) {
  Record r = *s->view;
  change(r);
  s->view = std::make_shared<const Record>(std::move(r));
}

// a and c report, and have data of epoch 4.
void AddPeers(State* s) {
  s->peers.clear();
  for (const char* name : {"a", "c"}) {
    Peer& p = s->peers.emplace_back();
    p.report.name = p.report.self.name = name;
    p.report.self.data_nonce = "n";
    p.report.position.lineage = 4;
    p.report.db_running = true;
    p.at = kNow;
  }
}

State AfterCrash(Durability durability) {
  State s = Candidate(durability);
  AddPeers(&s);
  s.caught_up = true;
  return s;
}

State AfterHandover(const std::string& request) {
  State s = AfterCrash(kGuarded);
  Edit(&s, [&](Record& r) {
    r.release.complete = true;
    r.release.final = Position{4, 1000, 1};
    r.pending = Pending{request, "b"};
  });
  return s;
}

Record Acquired(State s, FreezeAnswered answer) {
  answer.whole = true;  // no member has restarted
  const Result result = Step(std::move(s), answer, kNow);
  const Record* written = Written(result);
  EXPECT_NE(written, nullptr) << Decided(result);
  return written == nullptr ? Record{} : *written;
}

// The voters as an agent of 0.2 reads them.
std::vector<Name> VotersForOlderAgents(const Record& r) {
  return nlohmann::json::parse(Encode(r, 0, 0).state).at("voters").get<std::vector<Name>>();
}

TEST(TermStart, AFailoverNamesTheFrozenStandbys) {
  for (const Durability durability : {kGuarded, kStrict}) {
    const Record r = Acquired(AfterCrash(durability), Frozen(1000));
    EXPECT_THAT(r.voters, ElementsAre("c"));
    EXPECT_EQ(r.freeze, 1);
    EXPECT_EQ(r.start, (TermStart{1000, 4, true}));
    EXPECT_EQ(r.base, 5) << "a may have diverged";
    EXPECT_THAT(VotersForOlderAgents(r), ElementsAre("c"));
  }
  EXPECT_THAT(Acquired(AfterCrash(kAsync), Frozen(1000)).voters, IsEmpty());
}

TEST(TermStart, AFrozenStandbyVotesAlthoughItsLastHeartbeatKnewOfNoData) {
  for (const bool empty : {false, true}) {  // before its first probe, and before its clone
    State s = AfterCrash(kGuarded);
    Edit(&s, [](Record& r) { r.members.back().data_nonce = "n"; });
    s.peers[1].report.self.data_nonce.clear();
    s.peers[1].report.empty = empty;
    EXPECT_THAT(Acquired(s, Frozen(1000)).voters, ElementsAre("c")) << empty;
  }
}

TEST(TermStart, OlderAgentsDoNotSeeAVoterThatLacksEarlierWrites) {
  const Record r = Acquired(AfterCrash(kGuarded), Frozen(900));
  EXPECT_THAT(r.voters, ElementsAre("c"));
  EXPECT_THAT(VotersForOlderAgents(r), IsEmpty());
}

TEST(TermStart, ThePrimaryThatHandedOverIsAStandbyUnlessItShutsDown) {
  const Record r = Acquired(AfterHandover("request-1"), Frozen(1000));
  EXPECT_THAT(VotersForOlderAgents(r), ElementsAre("a", "c"));
  EXPECT_EQ(r.freeze, 2);
  EXPECT_EQ(r.base, 4) << "older agents count the voters before they have streamed";
  EXPECT_THAT(Acquired(AfterHandover("shutdown"), Frozen(1000)).voters, ElementsAre("c"));
}

TEST(TermStart, AMemberOfAnUnknownBranchIsNoVoterButCommitsWaitForIt) {
  FreezeAnswered other = Frozen(1000);
  other.position.lineage = 3;
  State s = AfterHandover("shutdown");
  s.peers[0].report.db_running = false;
  for (Peer& p : s.peers) p.report.system_id = s.view->cluster_id;
  Result result = Step(s, other, kNow);
  ASSERT_NE(Written(result), nullptr);
  EXPECT_THAT(Written(result)->voters, IsEmpty());
  const StoreDone won{result.state.store.id, StoreOp::kUpdate, StoreOutcome::kOk, "8"};
  result = Step(std::move(result.state), won, kNow);
  const FenceArmed armed{result.state.permit_until, 5};
  result = Step(std::move(result.state), armed, kNow);
  EXPECT_EQ(result.state.engine.op, EngineOp::kPromote);
  EXPECT_EQ(result.state.engine.sync, (SyncNames{{"c"}, 1}));
}

// b opened alone under epoch 4, and no later write reached the lock. A longer log of epoch 2 lacks b's commits.
TEST(TermStart, AReleaseSaysWhoseLogItEnds) {
  State s = MakePrimary(kGuarded, std::nullopt);
  Edit(&s, [](Record& r) { r.base = 2; });
  s.phase = Phase::kReleasing;
  s.open_epoch = 0;
  s.db.state = DbState::kStopped;
  s.db.writable = false;
  s.demotion.emplace().log_end = Position{4, 600, 2};
  const Result result = Step(s, Tick{}, kNow);
  ASSERT_NE(Written(result), nullptr);
  EXPECT_TRUE(Written(result)->release.complete);
  EXPECT_EQ(Written(result)->base, 4);
}

TEST(TermStart, TheOnlyPossibleStandbyIsAwaitedWhileItsServerStarts) {
  State s = AfterHandover("shutdown");
  s.attempt.started = kNow - s.set->freeze_wait / 2;
  for (Peer& p : s.peers) p.report.db_running = false;
  EXPECT_EQ(Written(Step(s, Tick{}, kNow)), nullptr);
  EXPECT_THAT(Acquired(s, Frozen(900)).voters, ElementsAre("c"));
  EXPECT_NE(Written(Step(s, Tick{}, kNow + s.set->freeze_wait / 2)), nullptr);
}

// The standbys with which b opens when no other server runs. The others have accepted its freeze, but for `change`.
std::vector<Name> StandbysOfOpening(const std::function<void(PeerReport&)>& change,
                                    const std::optional<FreezeAnswered>& answer = std::nullopt) {
  State s = AfterHandover("shutdown");
  Edit(&s, [](Record& r) { r.history = {{4, "a", "candidate.take", 0}}; });
  s.attempt.started = kNow - s.set->freeze_wait;
  if (answer) s.attempt.answers.push_back(*answer);
  for (Peer& p : s.peers) {
    p.report.db_running = false;
    p.report.promised = 5;
    p.report.system_id = s.view->cluster_id;
    change(p.report);
  }
  Edit(&s, [](Record& r) { r.voters = {"b"}; });
  Result result = Step(s, Tick{}, kNow);
  const StoreDone won{result.state.store.id, StoreOp::kUpdate, StoreOutcome::kOk, "8"};
  result = Step(std::move(result.state), won, kNow);
  const FenceArmed armed{result.state.permit_until, 5};
  result = Step(std::move(result.state), armed, kNow);
  EXPECT_EQ(result.state.engine.op, EngineOp::kPromote);
  return result.state.engine.sync.names;
}

TEST(TermStart, CommitsWaitForAMemberThatIsStillStartingForItsFreeze) {
  EXPECT_THAT(StandbysOfOpening([](PeerReport&) {}), ElementsAre("c"));
  EXPECT_THAT(StandbysOfOpening([](PeerReport& r) { r.promised = 4; }), ElementsAre("c"))
      << "its last heartbeat is from before the freeze";
  EXPECT_THAT(StandbysOfOpening([](PeerReport& r) { r.system_id.clear(); }), ElementsAre("c"))
      << "its shim does not answer yet";
}

TEST(TermStart, CommitsDoNotWaitForAMemberThatCannotStream) {
  EXPECT_THAT(StandbysOfOpening([](PeerReport& r) { r.fenced = true; }), IsEmpty());
  EXPECT_THAT(StandbysOfOpening([](PeerReport& r) { r.empty = true; }), IsEmpty());
  EXPECT_THAT(StandbysOfOpening([](PeerReport& r) { r.system_id = "another"; }), IsEmpty());
}

TEST(TermStart, CommitsWaitForAMemberWhoseFreezeTimedOut) {
  FreezeAnswered late = Frozen(0);
  late.frozen = false;
  late.refusal = "the database does not accept connections yet";
  EXPECT_THAT(StandbysOfOpening([](PeerReport&) {}, late), ElementsAre("c"));
}

// What opens the stopped data of `lineage` after the permission for a term that began with epoch 4 has lapsed.
EngineOp ResumedBy(Epoch lineage) {
  State s = MakePrimary(kGuarded, std::nullopt);
  Edit(&s, [](Record& r) {
    r.base = 2;
    r.history = {{4, "b", "candidate.take", 0}};
  });
  s.phase = Phase::kReplica;
  s.lead = s.db.writable = false;
  s.open_epoch = 0;
  s.db.state = DbState::kStopped;
  s.memory.lineage = s.saved.lineage = lineage;
  s.writes.acked_version = s.version;
  Result result = Step(s, Tick{}, kNow);
  const StoreDone won{result.state.store.id, StoreOp::kUpdate, StoreOutcome::kOk, "8"};
  result = Step(std::move(result.state), won, kNow);
  const FenceArmed armed{result.state.permit_until, 5};
  result = Step(std::move(result.state), armed, kNow);
  if (result.state.engine.op != EngineOp::kRemember) return result.state.engine.op;
  const EngineDone saved{result.state.engine.id, EngineOp::kRemember, true};
  return Step(std::move(result.state), saved, kNow).state.engine.op;
}

TEST(TermStart, AWinnerThatResumesBeforeItsFirstOpeningIsPromoted) {
  EXPECT_EQ(ResumedBy(3), EngineOp::kFreeze) << "which starts it as a standby";
  EXPECT_EQ(ResumedBy(4), EngineOp::kReopen);
}

TEST(TermStart, AWinnerThatRaisedItsEpochUnopenedMayStillLead) {
  State s = AfterCrash(kGuarded);
  Edit(&s, [](Record& r) {
    r.holder_name = "b";
    r.release = {};
    r.voters.clear();
    r.base = 5;
    r.epoch = 7;
    r.history = {{6, "b", "candidate.take", 0}};
  });
  s.memory.detached = true;
  EXPECT_FALSE(MayLead(s, kNow)) << "these are not the data that won";
  s.memory.promised = 6;
  EXPECT_TRUE(MayLead(s, kNow));
}

// a took over at 2000 under epoch 5 with b as its voter. c was the primary before.
State InYoungTerm(uint64_t offset) {
  State s = AfterCrash(kGuarded);
  Edit(&s, [](Record& r) {
    r.epoch = r.base = 5;
    r.voters = {"b"};
    r.freeze = 1;
    r.start = TermStart{2000, 4, false};
  });
  s.frozen_at.offset = offset;
  s.memory.promised = s.memory.max_epoch = s.attempt.epoch = 6;
  return s;
}

std::string DecidedInYoungTerm(uint64_t own, uint64_t former_primary) {
  FreezeAnswered answer = Frozen(former_primary);
  answer.epoch = answer.promised = 6;
  return Decided(Step(InYoungTerm(own), answer, kNow));
}

TEST(TermStart, AVoterCountsUnderItsFormerLineageAndADivergedMemberDoesNot) {
  EXPECT_THAT(DecidedInYoungTerm(2100, 9000), HasSubstr("candidate.take"));
}

TEST(TermStart, AVoterThatHasNotCaughtUpLeavesItToThePrimaryBefore) {
  EXPECT_THAT(DecidedInYoungTerm(1900, 9000), HasSubstr("candidate.yield: c"));
  const std::string blocked = DecidedInYoungTerm(1900, 1950);
  EXPECT_THAT(blocked, HasSubstr("candidate.blocked: no replica had caught up with a"));
  EXPECT_THAT(blocked, HasSubstr("mainstay failover --accept-loss"));
}

// It opened `ago`, and its only voter does not stream.
State Waiting(Duration ago) {
  State s = MakePrimary(kGuarded, std::nullopt);
  AddPeers(&s);
  s.peers.erase(s.peers.begin());
  Edit(&s, [](Record& r) {
    r.members.push_back({"c", "", "n", "", "", 100, false});
    r.voters = {"c"};
    r.freeze = 1;
  });
  s.opened_at = s.phase_since = kNow - ago;
  s.applied = {{"c"}, 1};
  s.applied_key = "4/1 c:n,c";
  return s;
}

bool GoesAlone(State s) {
  const Result result = Step(std::move(s), Tick{}, kNow);
  return Written(result) != nullptr && Written(result)->voters.empty();
}

TEST(TermStart, AVoterKeepsItsDataIdentityUntilItReportsOtherDataOrNone) {
  const State s = Waiting(std::chrono::seconds(1));
  PeerReport report = s.peers[0].report;
  report.self.data_nonce = "other";
  EXPECT_EQ(ReportedMember(s, report).data_nonce, "other");
  report.self.data_nonce.clear();
  EXPECT_EQ(ReportedMember(s, report).data_nonce, "n") << "its agent has just started";
  report.empty = true;
  EXPECT_EQ(ReportedMember(s, report).data_nonce, "");
}

TEST(TermStart, CommitsWaitForOneLeaseForAStandbyWhoseAgentAnswers) {
  EXPECT_FALSE(GoesAlone(Waiting(std::chrono::seconds(9))));
  EXPECT_TRUE(GoesAlone(Waiting(std::chrono::seconds(10))));

  State silent = Waiting(std::chrono::seconds(4));
  silent.peers[0].at = kNow - std::chrono::seconds(3);
  EXPECT_TRUE(GoesAlone(silent));

  State fenced = Waiting(std::chrono::seconds(4));
  fenced.peers[0].report.fenced = true;
  EXPECT_TRUE(GoesAlone(fenced));

  State restarted = Waiting(std::chrono::hours(1));
  restarted.standbys.push_back({.name = "c",
                                .bad_since = kNow - std::chrono::seconds(2),
                                .streamed_at = kNow - std::chrono::seconds(5)});
  EXPECT_TRUE(GoesAlone(restarted)) << "it had attached";
  restarted.db.restarted_at = kNow - std::chrono::seconds(2);
  EXPECT_FALSE(GoesAlone(restarted));
}

}  // namespace
}  // namespace mainstay::election
