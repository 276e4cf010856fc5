// The fixture of the tests of a cluster beside an outside source.
#ifndef MAINSTAY_TEST_UNIT_ELECTION_SOURCE_TESTING_H_
#define MAINSTAY_TEST_UNIT_ELECTION_SOURCE_TESTING_H_

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "test/unit/election/core_testing.h"

namespace mainstay::election {

class Source : public ::testing::Test {
 protected:
  // The standby leader of site "here", which has all log of a source that has handed over to it.
  Source() {
    auto set = std::make_shared<Settings>(*s_.set);
    set->has_source = true;
    s_.set = set;
    asked_.id = "r1";
    asked_.kind = AdminKind::kPromote;
    asked_.dry_run = true;
    SetSite({.id = "here", .since = 4, .following = true});
    found_.source.state = SourceState::kClosed;
    found_.source.mainstay = true;
    found_.source.site = {
        .id = "there", .since = 9, .following = true, .turn = 1, .successor = "here", .end = 500};
    found_.source.offset = found_.own_end = s_.db.offset = 500;
    found_.complete = found_.ends_clean = found_.follows_us = true;
  }

  void SetSite(const Site& site) {
    Record r = *s_.view;
    r.site = s_.memory.site = s_.saved.site = site;
    s_.view = std::make_shared<const Record>(r);
    s_.db.writable = !site.following;
    s_.standby_leader.reset();
    if (site.following) s_.standby_leader.emplace();
  }

  // The primary of site "here" is asked to hand over to a source that follows it.
  void Demote() {
    asked_.kind = AdminKind::kDemote;
    SetSite({});
    found_.source.site = {.id = "there", .since = 9, .following = true};
  }

  void Foreign() {
    found_.source.mainstay = false;
    found_.source.site = {};
  }

  void AddMember(const Name& name) {
    Record r = *s_.view;
    r.members.push_back({name, "", "", "", "", 100, false});
    s_.view = std::make_shared<const Record>(r);
  }

  // The operation under way ends.
  static Result Finish(State s, EngineOp op, EngineDone done) {
    EXPECT_NE(s.engine.id, 0U);
    EXPECT_EQ(s.engine.op, op);
    done.id = s.engine.id;
    done.op = op;
    return Step(std::move(s), done, kNow);
  }

  static EngineDone Ok() {
    EngineDone done;
    done.ok = true;
    return done;
  }

  static Result Stored(State s) {
    StoreDone done;
    done.id = s.store.id;
    done.op = s.store.op;
    done.outcome = StoreOutcome::kOk;
    done.version = s.version + "1";
    return Step(std::move(s), done, kNow);
  }

  Result Ask() const {
    EngineDone done = Ok();
    done.findings = found_;
    return Finish(Step(s_, asked_, kNow).state, EngineOp::kAskSource, done);
  }

  // "": the dry run passes.
  std::string Refusal() const {
    const Result r = Ask();
    const AnswerAdmin* answer = Answered(r);
    if (answer == nullptr) return "no answer";
    return answer->status == AdminStatus::kDone ? "" : answer->message;
  }

  // The standby leader finds that only the first `shared` of its 500 bytes are the source's.
  Result Diverge(uint64_t shared, bool amnesic = false) {
    s_.engine.id = 77;
    s_.engine.op = EngineOp::kFollowSource;
    EngineDone done;
    done.findings = {
        .source = {}, .own_end = 500, .obstacle = "", .amnesic = amnesic, .diverged = true, .shared = shared};
    return Finish(s_, EngineOp::kFollowSource, done);
  }

  State s_ = MakePrimary(kAsync, std::nullopt);
  AdminAsked asked_;
  SourceFindings found_;
};

}  // namespace mainstay::election

#endif  // MAINSTAY_TEST_UNIT_ELECTION_SOURCE_TESTING_H_
