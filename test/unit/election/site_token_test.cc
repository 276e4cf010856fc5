// One demotion opens one site, however often that was copied (rule X4).
#include "lib/election/site_token.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "test/unit/election/source_testing.h"

namespace mainstay::election {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class Claims : public Source {
 protected:
  Claims() {
    asked_.dry_run = false;
    found_.source.site.grantee = "";
    found_.source.site.claim.emplace();
  }

  // Lets every operation succeed, with the source as in `found_`, until the request ends or changes the site.
  Result Run(Result r, Duration at_most = std::chrono::seconds(1)) {
    const MonoTime until = now_ + at_most;
    while (r.state.admin && !r.state.admin->begun && now_ < until) {
      State s = std::move(r.state);
      s.permit_until = now_ + s.set->validity;
      s.next_renew = MonoTime::Never();
      s.db.at = now_;
      EngineDone done = Ok();
      done.id = s.engine.id;
      done.findings = found_;
      if (done.id == 0) now_ += std::chrono::milliseconds(20);
      r = Step(std::move(s), done.id == 0 ? Event(Tick{}) : Event(done), now_);
    }
    return r;
  }

  // This site has handed over, and the other one claims that.
  void Offer() {
    SetSite({.id = "here",
             .since = 4,
             .following = true,
             .turn = 1,
             .successor = "there",
             .end = 500,
             .confirmed = true,
             .grantee = ""});
    s_.db.source.state = SourceState::kClosed;
    s_.db.source.site = {.id = "there", .following = true, .claim = Claim{1, "first"}};
  }

  void AddPeer(const Name& name, Epoch site_since) {
    AddMember(name);
    s_.peers.push_back({.report = {.name = name, .site_since = site_since}, .at = kNow});
  }

  MonoTime now_ = kNow;
};

TEST_F(Claims, AnOfferIsUsedOnlyOnceItIsGranted) {
  for (const AdminKind kind : {AdminKind::kPromote, AdminKind::kDemote}) {
    now_ = kNow;
    asked_.kind = kind;
    found_.source.site.grantee = "";
    Result r = Run(Ask());
    ASSERT_TRUE(r.state.admin && !r.state.admin->begun);
    EXPECT_EQ(r.state.standby_leader->shown.claim, (Claim{1, ClaimNonce(s_)}));
    found_.source.site.grantee = ClaimNonce(s_);
    r = Run(std::move(r));
    ASSERT_TRUE(r.state.next_site);
    EXPECT_EQ(r.state.next_site->turn, kind == AdminKind::kPromote ? 1 : 2);
  }
}

TEST_F(Claims, AClaimThatIsNotGrantedIsWithdrawn) {
  const Result r = Run(Ask(), std::chrono::seconds(20));
  ASSERT_NE(Answered(r), nullptr);
  EXPECT_EQ(Answered(r)->status, AdminStatus::kRefused);
  EXPECT_THAT(Answered(r)->message, HasSubstr("has not granted its handover"));
  EXPECT_EQ(r.state.engine.site.claim, Claim{});
}

TEST_F(Claims, ACopyHasAllButTheIncarnation) {
  found_.source.site.grantee = ClaimNonce(s_);
  auto set = std::make_shared<Settings>(*s_.set);
  Record record = *s_.view;
  record.holder = set->identity += "2";
  s_.set = set;
  s_.view = std::make_shared<const Record>(record);
  EXPECT_THAT(Refusal(), HasSubstr("to a copy of this cluster"));
  s_.db.source = found_.source;
  EXPECT_THAT(HandoverAdvice(s_, kNow), HasSubstr("mainstay promote --accept-loss"));
  asked_.kind = AdminKind::kDemote;
  EXPECT_THAT(Refusal(), HasSubstr("to a copy of this cluster")) << "it cannot hand the token back either";
}

TEST_F(Claims, AnOlderAgentAtTheSourceIsNamed) {
  found_.source.site.claim.reset();
  EXPECT_THAT(Refusal(), HasSubstr("runs an older agent"));
  s_.db.source = found_.source;
  EXPECT_THAT(HandoverAdvice(s_, kNow), HasSubstr("runs an older agent"));
}

TEST_F(Claims, ADryRunOrAnIncompleteLogClaimsNothing) {
  asked_.dry_run = true;
  EXPECT_THAT(Decided(Ask()), Not(HasSubstr("source.claim")));
  asked_.dry_run = false;
  found_.complete = false;
  EXPECT_THAT(Refusal(), HasSubstr("log is not the same"));
}

TEST_F(Claims, OnlyASiteThatKnowsClaimsGetsAnOffer) {
  Demote();
  EXPECT_EQ(Ask().state.next_site->grantee, std::nullopt);
  found_.source.site.claim.emplace();
  EXPECT_EQ(Ask().state.next_site->grantee, "");
}

TEST_F(Claims, TheFirstClaimOfThisTurnIsGrantedForGood) {
  Offer();
  s_.db.source.site.claim->turn = 3;
  EXPECT_THAT(Decided(Step(s_, Tick{}, kNow)), Not(HasSubstr("source.grant")));
  Offer();
  const Result r = Step(s_, Tick{}, kNow);
  ASSERT_NE(Written(r), nullptr);
  Site site = Written(r)->site;
  EXPECT_EQ(site.grantee, "first");
  EXPECT_EQ(Stored(r.state).state.engine.site.grantee, "") << "it is not shown before it is on the disk";
  site.confirmed = true;
  SetSite(site);
  s_.db.source.site.claim->nonce = "second";
  EXPECT_THAT(Decided(Step(s_, Tick{}, kNow)), Not(HasSubstr("source.grant")));
}

TEST_F(Claims, AnOfferDoesNotOutliveAGrantThatWasLostWithTheRecord) {
  Offer();
  const auto kept = [&] {
    Site site = s_.view->site;
    WithdrawDoubtfulOffer(s_, kNow, &site);
    return site.grantee == "";
  };
  AddPeer("c", 4);
  EXPECT_TRUE(kept());
  s_.peers.back().report.site_since = 5;
  EXPECT_FALSE(kept());
  EXPECT_THAT(Decided(Step(s_, Tick{}, kNow)), Not(HasSubstr("source.grant")));
  s_.peers.clear();
  s_.memory.known = {"c"};
  EXPECT_TRUE(kept());
  s_.lead = false;
  s_.lock = LockView::kAbsent;
  EXPECT_FALSE(kept());
}

TEST_F(Claims, TheStatusTellsOfASourceThatWasRestoredToBeforeItsPromotion) {
  SetSite({.id = "here", .since = 4, .following = true, .turn = 1, .end = 500, .confirmed = true});
  s_.db.source = {.state = SourceState::kClosed, .site = {.id = "there", .following = true, .turn = 1}};
  EXPECT_EQ(HandoverAdvice(s_, kNow), "");
  s_.db.source.site.turn = 0;
  EXPECT_THAT(HandoverAdvice(s_, kNow), HasSubstr("mainstay promote --accept-loss"));
}

TEST_F(Claims, TheOfferOutlastsANewCopyOfTheOtherSite) {
  Offer();
  s_.db.source = {};
  s_.engine.id = 77;
  s_.engine.op = EngineOp::kFollowSource;
  EngineDone done;
  done.findings = {
      .source = found_.source, .own_end = 500, .diverged = true, .shared = 500, .harmless = true};
  const Result r = Finish(s_, EngineOp::kFollowSource, done);
  ASSERT_NE(Written(r), nullptr);
  EXPECT_EQ(Written(r)->site.grantee, "");
}

TEST_F(Claims, ASiteWhoseSlotIsTakenGetsANewId) {
  s_.engine.id = 77;
  s_.engine.op = EngineOp::kFollowSource;
  EngineDone done;
  done.findings.slot_taken = true;
  const Result r = Finish(s_, EngineOp::kFollowSource, done);
  ASSERT_NE(Written(r), nullptr);
  EXPECT_EQ(Written(r)->site.id.size(), 16U);
  EXPECT_TRUE(Written(r)->site.following);
}

}  // namespace
}  // namespace mainstay::election
