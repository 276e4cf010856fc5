// `status`, `promote` and `demote` in a cluster that follows a source.
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <thread>

#include "agent/ctl/cluster.h"
#include "lib/base/json.h"
#include "mainstay/v1/agent.grpc.pb.h"
#include "test/unit/ctl/cluster3.h"

namespace mainstay::ctl {
namespace {

using election::AdminStatus;
using election::Role;
using election::SourceState;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::SizeIs;

class Following : public Cluster3 {
 protected:
  void SetUp() override {
    Cluster3::SetUp();
    Follow("a", 7);
  }
  void Follow(const std::string& leader, int64_t epoch) {
    const MonoTime now = BootClock().Now();
    for (auto& [name, agent] : agents_) {
      agent->api.Publish([&, leads = name == leader](rpc::StatusView& v) {
        v.role = leads ? Role::kStandbyLeader : Role::kReplica;
        v.leader = leader;
        v.epoch = epoch;
        v.lock.permitted_until = leads ? now + std::chrono::hours(1) : MonoTime();
        v.database.writable = false;
        v.database.streaming_from = leads ? "" : leader;
        v.durability = {.in_force = election::Durability::kAsync};
        v.source = {
            .address = "old:5432", .following = true, .state = SourceState::kWritable, .streaming = leads};
        if (leads) v.source->lag_bytes = 4096;
        for (rpc::MemberView& m : v.members) {
          m.role = m.name == leader ? Role::kStandbyLeader : Role::kReplica;
          m.sync = m.voter = false;
        }
      });
    }
  }
  void Source(const rpc::SourceView& source) {
    agents_["a"]->api.Publish([&](rpc::StatusView& v) { v.source = source; });
  }
  Result Ask(std::vector<std::string> words) {
    words.insert(words.end(), {"--address", Address("b")});
    return Invoke(words);
  }
  Result Type(std::vector<std::string> words, const std::string& answer) {
    words.insert(words.end(), {"--address", Address("b")});
    return RunWith(words, {}, true, answer);
  }
  void Answer(AdminStatus status, const std::string& message) {
    agents_["a"]->api.on_submit = [=](const rpc::AdminCommand&, const auto& done) {
      done({status, message});
    };
  }
  std::vector<rpc::AdminCommand> Commands() { return agents_["a"]->api.commands(); }
};

TEST_F(Following, IsHealthyWithoutAPrimary) {
  const Result r = Ask({"status", "--check=all"});
  EXPECT_EQ(r.code, kExitOk) << r.out;
  EXPECT_THAT(r.out, HasSubstr("epoch 7  standby leader a\n"));
  EXPECT_THAT(r.out, HasSubstr("a       standby leader  streaming"));
  EXPECT_THAT(r.out, HasSubstr("Source      follows old:5432, streaming, 4.0 kB behind\n"));
  EXPECT_THAT(r.out, HasSubstr("Durability  async while it follows; guarded after `mainstay promote`\n"));
  EXPECT_THAT(r.out, Not(HasSubstr("primary")));
  EXPECT_EQ(Ask({"status", "--check"}).code, kExitOk);
}

TEST_F(Following, JsonHasTheLeadersViewOfTheSource) {
  const Json json = Json::parse(Ask({"status", "-o", "json"}).out);
  EXPECT_EQ(json["source"], Json::parse(R"({"address": "old:5432", "following": true, "handed_over": false,
                                            "state": "writable", "streaming": true, "lag_bytes": 4096,
                                            "archive": false})"));
  EXPECT_EQ(json["members"][0]["role"], "standby_leader");
  EXPECT_FALSE(json["members"][1]["status"]["source"].contains("lag_bytes"));
}

TEST_F(Following, CheckFailsWithoutAStreamAndAfterAHandover) {
  Source({.address = "old:5432", .following = true});
  Result r = Ask({"status", "--check"});
  EXPECT_EQ(r.code, kExitFailed);
  EXPECT_THAT(r.out, HasSubstr("standby leader  waiting"));
  EXPECT_THAT(r.out, HasSubstr("follows old:5432, not streaming; the source does not answer\n"));
  Source({.address = "old:5432", .following = true, .handed_over = true, .streaming = true});
  r = Ask({"status", "--check"});
  EXPECT_EQ(r.code, kExitFailed);
  EXPECT_THAT(r.out, HasSubstr("handed over to old:5432, and waiting for its promotion\n"));
}

TEST_F(Following, AReplicaDoesNotKnowWhetherItsLeaderStreams) {
  agents_.erase("a");
  EXPECT_THAT(Ask({"status"}).out, HasSubstr("follows old:5432; whether it streams is not known\n"));
  EXPECT_THAT(Ask({"promote"}).err, HasSubstr("a, the standby leader, does not answer"));
  Follow("", 7);
  const Result r = Ask({"status", "--check"});
  EXPECT_EQ(r.code, kExitFailed);
  EXPECT_THAT(r.out, HasSubstr("no standby leader: nothing is received from the source"));
  EXPECT_THAT(r.out, Not(HasSubstr("primary")));
}

TEST_F(Following, AWritableClusterSaysWhatItsSourceDoes) {
  Lead("a", 8);
  Source({.address = "old:5432", .state = SourceState::kClosed});
  const Result r = Ask({"status", "--check"});
  EXPECT_EQ(r.code, kExitOk);
  EXPECT_THAT(r.out, HasSubstr("primary a"));
  EXPECT_THAT(r.out, HasSubstr("Source      old:5432 accepts no writes; this cluster does not follow it\n"));
}

TEST_F(Cluster3, WithoutASourceStatusNamesNone) {
  EXPECT_THAT(Invoke({"status", "--address", Address("a")}).out, Not(HasSubstr("Source")));
  EXPECT_THAT(Invoke({"status", "-o", "json", "--address", Address("a")}).out, Not(HasSubstr("source")));
}

TEST_F(Following, ASwitchoverEndsWithoutWrites) {
  agents_["a"]->api.on_submit = [this](const rpc::AdminCommand&, const auto& done) {
    Follow("c", 8);
    done({AdminStatus::kAccepted, ""});
  };
  const Result r = Ask({"switchover", "c", "--timeout", "5s"});
  EXPECT_EQ(r.code, kExitOk) << r.err;
  EXPECT_THAT(r.out, HasSubstr("c is standby leader now, epoch 8"));
}

TEST_F(Following, ARolledBackSwitchoverIsNoticed) {
  Answer(AdminStatus::kAccepted, "");
  const Result r = Ask({"switchover", "c"});
  EXPECT_EQ(r.code, kExitFailed);
  EXPECT_THAT(r.err, HasSubstr("a is standby leader again: it was rolled back"));
}

TEST_F(Following, PromoteGoesToTheHolderWithItsFlagsAndTimeToFinish) {
  EXPECT_EQ(Ask({"promote", "--source-stopped"}).code, kExitOk);
  EXPECT_EQ(Ask({"demote", "--accept-loss"}).code, kExitOk);
  EXPECT_EQ(Ask({"demote", "--timeout", "5s"}).code, kExitOk);
  const std::vector<rpc::AdminCommand> asked = Commands();
  ASSERT_THAT(asked, SizeIs(3));
  EXPECT_EQ(asked[0].verb, rpc::AdminVerb::kPromote);
  EXPECT_TRUE(asked[0].source_stopped && !asked[0].accept_loss && !asked[0].dry_run);
  EXPECT_EQ(asked[1].verb, rpc::AdminVerb::kDemote);
  EXPECT_TRUE(asked[1].accept_loss);
  const MonoTime now = BootClock().Now();
  EXPECT_GT(asked[0].deadline - now, std::chrono::seconds(46));
  EXPECT_GT(asked[1].deadline - now, std::chrono::seconds(46));
  EXPECT_LT(asked[2].deadline - now, std::chrono::seconds(6));
}

TEST_F(Following, FindingTheHolderAsksNoOtherReplica) {
  const auto asked = [](const Cluster& cluster) {
    std::string names;
    for (const ctl::Answer& a : cluster.answers) names += a.status.ok() ? a.status->member() : "-";
    return names;
  };
  EXPECT_EQ(asked(DiscoverLeader({Address("a"), Address("c")}, kPatience, nullptr)), "a");
  const Cluster found = DiscoverLeader({Address("b")}, kPatience, nullptr);
  EXPECT_EQ(asked(found), "ba");
  EXPECT_TRUE(found.leader == "a" && found.leader_answers);
  Follow("c", 8);
  agents_["b"]->api.Publish([](rpc::StatusView& v) { v.leader = "a"; });  // out of date
  EXPECT_EQ(DiscoverLeader({Address("b")}, kPatience, nullptr).leader, "c");
}

TEST_F(Following, ADryRunIsTheAgentsAndAsksNoQuestion) {
  Answer(AdminStatus::kDone, "the cluster could be demoted now");
  const Result r = Type({"demote", "--dry-run"}, "no");
  EXPECT_EQ(r.code, kExitOk) << r.err;
  EXPECT_THAT(r.out, HasSubstr("demote: the cluster could be demoted now"));
  Answer(AdminStatus::kRefused, "the source accepts writes");
  EXPECT_EQ(Type({"promote", "--dry-run", "--accept-loss"}, "no").code, kExitRefused);
  ASSERT_THAT(Commands(), SizeIs(2));
  EXPECT_TRUE(Commands()[0].dry_run && Commands()[1].dry_run);
}

TEST_F(Following, BothAskFirst) {
  EXPECT_THAT(Type({"promote"}, "n").err,
              HasSubstr("Stop following the source, and let a accept writes? [y/N]"));
  EXPECT_EQ(Type({"demote"}, "n").code, kExitRefused);
  EXPECT_EQ(Type({"demote", "--accept-loss"}, "y").code, kExitRefused);
  EXPECT_THAT(Commands(), IsEmpty());
  EXPECT_EQ(Type({"promote"}, "y").code, kExitOk);
  EXPECT_THAT(Commands(), SizeIs(1));
}

TEST_F(Following, TheQuestionBeforeALossNamesTheLastWrite) {
  Answer(AdminStatus::kDone, "the cluster could be promoted now; the last write here is from NOON");
  const Result r = Type({"promote", "--accept-loss"}, "y");
  EXPECT_EQ(r.code, kExitRefused);
  EXPECT_THAT(r.err, HasSubstr("the last write here is from NOON.\nStop following the source"));
  ASSERT_THAT(Commands(), SizeIs(1));
  EXPECT_TRUE(Commands()[0].dry_run && Commands()[0].accept_loss);
  EXPECT_EQ(Type({"promote", "--accept-loss"}, "demo").code, kExitOk);
  ASSERT_THAT(Commands(), SizeIs(3));
  EXPECT_FALSE(Commands()[2].dry_run);
  EXPECT_EQ(Type({"promote", "--accept-loss", "-y"}, "").code, kExitOk);  // no question, so no dry run
  EXPECT_THAT(Commands(), SizeIs(4));
  Answer(AdminStatus::kRefused, "the source accepts writes");
  EXPECT_EQ(Type({"promote", "--accept-loss"}, "demo").err,
            "mainstay promote: refused by a: the source accepts writes\n");
  EXPECT_THAT(Commands(), SizeIs(5));
}

TEST_F(Following, TheTimeToThinkIsNotTakenFromTheAgent) {
  std::ostringstream out;
  const char* const environment[] = {nullptr};
  Program p{.out = &out, .err = &out, .in_is_terminal = true, .environment = environment};
  MonoTime answered;
  p.read_line = [&answered] {
    std::this_thread::sleep_for(std::chrono::seconds(2));
    answered = BootClock().Now();
    return "y";
  };
  EXPECT_EQ(Main({"demote", "--timeout", "10s", "--address", Address("a")}, p), kExitOk) << out.str();
  ASSERT_THAT(Commands(), SizeIs(1));
  EXPECT_GT(Commands()[0].deadline - answered, std::chrono::milliseconds(8500));
}

// It leads, and answers Promote as gRPC answers an unknown method.
class OlderAgent : public v1::Agent::CallbackService {
  grpc::ServerUnaryReactor* GetStatus(grpc::CallbackServerContext* context, const v1::StatusRequest*,
                                      v1::Status* out) override {
    out->set_member("a");
    out->set_role(v1::ROLE_PRIMARY);
    out->mutable_lock()->mutable_remaining()->set_seconds(5);
    grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
    reactor->Finish(grpc::Status::OK);
    return reactor;
  }
  grpc::ServerUnaryReactor* Promote(grpc::CallbackServerContext* context, const v1::PromoteRequest*,
                                    v1::AdminReply*) override {
    grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
    reactor->Finish({grpc::StatusCode::UNIMPLEMENTED, ""});
    return reactor;
  }
};

TEST_F(Following, AnOlderAgentIsNamedWithTheRemedy) {
  OlderAgent older;
  int port = 0;
  grpc::ServerBuilder builder;
  builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port).RegisterService(&older);
  const std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  ASSERT_NE(server, nullptr);
  const Result r = Invoke({"promote", "--address", "127.0.0.1:" + std::to_string(port)});
  EXPECT_EQ(r.code, kExitUsage);
  EXPECT_THAT(r.err,
              HasSubstr("is older than this command line and cannot do it; nothing was done. Upgrade"));
}

}  // namespace
}  // namespace mainstay::ctl
