// `mainstay upgrade`, and `status` while a member is held.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/json.h"
#include "test/unit/ctl/cluster3.h"

namespace mainstay::ctl {
namespace {

using ::testing::HasSubstr;

class UpgradeVerb : public Cluster3 {
 protected:
  Result Ask(std::vector<std::string> words, const char* typed = nullptr) {
    words.insert(words.end(), {"--address", Address("b")});
    return RunWith(words, {}, typed != nullptr, typed == nullptr ? "" : typed);
  }
  // "upgrade@a check-upgrade@b"
  std::string Asked() {
    std::string out;
    for (const auto& [name, agent] : agents_) {
      for (const rpc::AdminCommand& c : agent->api.commands())
        out += (out.empty() ? "" : " ") + std::string(rpc::ToString(c.verb)) + "@" + name;
    }
    return out;
  }
  void Answer(const std::string& member, election::AdminStatus status, const std::string& message) {
    agents_[member]->api.on_submit = [=](const rpc::AdminCommand&, const auto& done) {
      done({status, message});
    };
  }
  void Hold() {
    for (auto& [name, agent] : agents_) {
      agent->api.Publish([held = name == "b"](rpc::StatusView& v) {
        v.upgrade = {
            .state = rpc::UpgradeState::kHolding, .sentence = "is done, says " + v.member, .held = "b"};
        v.members[1].held = true;
        v.database.timeline = held ? 7 : 1;
        if (!held) return;
        v.database.state = election::DbState::kStopped;
        v.database.streaming_from.clear();
        v.database.former_data = true;
      });
    }
  }
};

TEST_F(UpgradeVerb, ACheckGoesToAStandbyWithBothProgramsAndPrintsItsReport) {
  agents_["a"]->api.Publish([](rpc::StatusView& v) { v.upgrade = {.obstacle = "b lacks the programs"}; });
  agents_["c"]->api.Publish([](rpc::StatusView& v) { v.upgrade.emplace(); });
  Answer("c", election::AdminStatus::kDone, "it passed:\none\ntwo\x1b");
  Result r = Ask({"upgrade", "--check"}, "no");
  EXPECT_EQ(r.code, kExitOk);
  EXPECT_THAT(r.out, ::testing::MatchesRegex("upgrade: it passed \\(.*\\):\n  one\n  two\\?\n"));
  EXPECT_THAT(r.err, HasSubstr("the primary would not begin now: b lacks the programs"));
  Answer("c", election::AdminStatus::kFailed, "it did not pass:\none");
  r = Ask({"upgrade", "--check"});
  EXPECT_EQ(r.code, kExitFailed);
  EXPECT_THAT(r.err, HasSubstr("mainstay upgrade: failed on c: it did not pass:\n  one\n"));
  EXPECT_EQ(Asked(), "check-upgrade@c check-upgrade@c");
}

TEST_F(UpgradeVerb, ThePrimaryChecksIfNoStandbyStreams) {
  for (const char* name : {"b", "c"})
    agents_[name]->api.Publish([](rpc::StatusView& v) { v.database.streaming_from.clear(); });
  EXPECT_EQ(Ask({"upgrade", "--check"}).code, kExitOk);
  EXPECT_EQ(Asked(), "check-upgrade@a");
}

TEST_F(UpgradeVerb, TheOthersAskFirstAndGoToThePrimary) {
  EXPECT_EQ(Ask({"upgrade"}, "n").code, kExitRefused);
  EXPECT_EQ(Ask({"upgrade", "--finish"}, "n").code, kExitRefused);
  EXPECT_THAT(Ask({"upgrade", "--undo", "--accept-loss"}, "y").err, HasSubstr("Type the cluster's name"));
  EXPECT_EQ(Asked(), "");
  EXPECT_EQ(Ask({"upgrade"}, "y").code, kExitOk);
  EXPECT_EQ(Ask({"upgrade", "--finish"}, "y").code, kExitOk);
  EXPECT_EQ(Ask({"upgrade", "--undo", "--accept-loss"}, "demo").code, kExitOk);
  ASSERT_EQ(Asked(), "upgrade@a finish-upgrade@a undo-upgrade@a");
  EXPECT_GT(agents_["a"]->api.commands()[0].deadline - BootClock().Now(), std::chrono::minutes(8));
  EXPECT_TRUE(agents_["a"]->api.commands()[2].accept_loss);
}

TEST_F(UpgradeVerb, OptionsThatDoNotGoTogetherAreRefused) {
  EXPECT_EQ(Ask({"upgrade", "--check", "--finish"}).code, kExitUsage);
  EXPECT_EQ(Ask({"upgrade", "--accept-loss"}).code, kExitUsage);
  EXPECT_EQ(Asked(), "");
}

TEST_F(UpgradeVerb, TheHeldMemberIsNoRisk) {
  Hold();
  const Result r = Ask({"status", "--check=all"});
  EXPECT_EQ(r.code, kExitOk) << r.out;
  EXPECT_THAT(r.out, ::testing::ContainsRegex("b +replica +held +7 +- "));
  EXPECT_THAT(r.out, HasSubstr("Upgrade     is done, says a\n"));
  EXPECT_EQ(Json::parse(Ask({"status", "-o", "json"}).out)["upgrade"]["state"], "holding");
}

TEST_F(UpgradeVerb, AFailoverDoesNotTakeTheHeldMemberForTheFurthest) {
  Hold();
  agents_.erase("a");
  Ask({"failover", "--accept-loss"});
  EXPECT_EQ(Asked(), "failover@c");
}

}  // namespace
}  // namespace mainstay::ctl
