// What the words of a command line mean, and that none of them is passed over.
#include "agent/ctl/flags.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>

#include "agent/ctl/parser.h"
#include "test/unit/ctl/cluster3.h"

namespace mainstay::ctl {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

CommandLine Read(const std::vector<std::string>& words) {
  CommandLine parsed;
  std::ostringstream output;
  EXPECT_EQ(ParseArguments(BuildGrammar(&parsed), words, &output, &output, &parsed.verb),
            ParseResult::kParsed)
      << output.str();
  return parsed;
}

TEST(Flags, TheCoordinatorsHelpHidesTheAgentsFlags) {
  const std::string help = Invoke({"coordinator", "--help"}).out;
  EXPECT_THAT(help, HasSubstr("name of this coordinator"));
  EXPECT_THAT(help, ::testing::Not(HasSubstr("--data-dir")));
  EXPECT_EQ(Read({"coordinator", "--data-dir", "/d"}).agent.named.at("--data-dir"), "/d");
}

TEST(Flags, AMemberMayFollowAnAddress) {
  CommandLine p = Read({"restart", "--coordinator", "unix:/c", "a", "--yes"});
  EXPECT_THAT(p.common.coordinators, ElementsAre("unix:/c"));
  EXPECT_EQ(p.command.target, "a");
  p = Read({"fence", "--address", "db1:7400", "b", "--yes"});
  EXPECT_THAT(p.common.addresses, ElementsAre("db1:7400"));
  EXPECT_EQ(p.command.target, "b");
  EXPECT_EQ(Read({"why", "--agent=db1:7400", "c"}).member, "c");
  EXPECT_EQ(Read({"broker", "restore", "--address", "db1:7400", "/old/14:03.json", "--yes"}).restored_file,
            "/old/14:03.json");
  p = Read({"certs", "issue", "--host", "db1", "agent", "a", "--days", "90"});
  EXPECT_THAT(p.certs.hosts, ElementsAre("db1"));
  EXPECT_EQ(p.certs.role, "agent");
  EXPECT_EQ(p.certs.name, "a");
  EXPECT_EQ(Invoke({"restart", "--coordinator", "unix:/c", "a", "b", "--yes"}).code, kExitUsage);
}

TEST(Flags, SeveralValuesInAllWays) {
  const auto addresses = [](const std::vector<std::string>& words) { return Read(words).common.addresses; };
  EXPECT_THAT(addresses({"status", "--address", "a:1", "--agent", "b:1"}), ElementsAre("a:1", "b:1"));
  EXPECT_THAT(addresses({"status", "--address", "a:1,b:1"}), ElementsAre("a:1,b:1"));
  EXPECT_THAT(addresses({"status", "--address", "a:1", "b:1", "unix:/c,d:1"}),
              ElementsAre("a:1", "b:1", "unix:/c,d:1"));
  EXPECT_THAT(addresses({"switchover", "--address", "a:1", "b:1", "--yes"}), ElementsAre("a:1", "b:1"));
  EXPECT_THAT(addresses({"restart", "--address=a:1", "b:1", "--", "c", "--yes"}), ElementsAre("a:1", "b:1"));
  EXPECT_THAT(Read({"agent", "--set", "a=1", "b=2", "--name", "a"}).agent.sets, ElementsAre("a=1", "b=2"));
  EXPECT_THAT(Read({"certs", "issue", "agent", "a", "--host", "db1", "10.0.0.1"}).certs.hosts,
              ElementsAre("db1", "10.0.0.1"));
  EXPECT_THAT(Read({"certs", "renew", "ca", "agent-a", "--keep-key"}).certs.which,
              ElementsAre("ca", "agent-a"));
}

TEST(Flags, ACoordinatorsAddressIsChecked) {
  EXPECT_THAT(Invoke({"backup", "--full", "--coordinator", "unix:/nowhere"}).err,
              HasSubstr("--full: a coordinator cannot pass this on"));
  const Result r = Invoke({"status", "--coordinator", "b"});
  EXPECT_EQ(r.code, kExitUsage);
  EXPECT_THAT(r.err, HasSubstr("the coordinator's address b has no port; write host:port or unix:/path"));
}

TEST(Flags, TheDrillOfACopiedNamespaceIsRefused) {
  const auto drill_in = [](const char* pod) {
    return RunWith({"backup", "drill"}, {"DRILL_RELEASE_NAMESPACE=db", pod}).err;
  };
  EXPECT_THAT(drill_in("DRILL_POD_NAMESPACE=staging"), HasSubstr("is a copy of the one in db"));
  EXPECT_THAT(drill_in("DRILL_POD_NAMESPACE=db"), ::testing::Not(HasSubstr("is a copy")));
}

TEST(Flags, ADryRunNeverRepairs) {
  EXPECT_EQ(Read({"broker", "topology", "--apply"}).command.task, rpc::BrokerTask::kApplyTopology);
  EXPECT_EQ(Read({"broker", "topology", "--apply", "--dry-run"}).command.task, rpc::BrokerTask::kTopology);
  EXPECT_EQ(Read({"broker", "flags", "--dry-run", "--enable"}).command.task, rpc::BrokerTask::kFlags);
}

class AskedDirectly : public Cluster3 {
 protected:
  // Whatever reached an agent, in all.
  size_t Commands() const {
    size_t n = 0;
    for (const auto& [name, agent] : agents_) n += agent->api.commands().size();
    return n;
  }
};

TEST_F(AskedDirectly, NothingHappensInADryRun) {
  for (std::vector<std::string> words : std::vector<std::vector<std::string>>{{"switchover", "b"},
                                                                              {"failover", "b"},
                                                                              {"restart", "b"},
                                                                              {"reload", "b"},
                                                                              {"reinit", "b"},
                                                                              {"fence", "b"},
                                                                              {"unfence", "b"},
                                                                              {"pause"},
                                                                              {"resume"},
                                                                              {"forget", "b"},
                                                                              {"durability", "async"},
                                                                              {"broker", "backup"}}) {
    const std::string verb = words[0];
    for (const char* more : {"--dry-run", "--yes", "--address"}) words.emplace_back(more);
    words.push_back(Address("a"));
    const Result r = Invoke(words);
    EXPECT_EQ(r.code, kExitUsage) << verb;
    EXPECT_THAT(r.err, HasSubstr("--dry-run")) << verb;
  }
  const Result r = Invoke({"restart", "b", "--pending", "--address", Address("a")});
  EXPECT_EQ(r.code, kExitUsage);
  EXPECT_THAT(r.err, HasSubstr("--pending needs a coordinator"));
  EXPECT_EQ(Commands(), 0u);
  EXPECT_EQ(Invoke({"restart", "a", "--in-place", "--address", Address("a")}).code, kExitOk);
  EXPECT_EQ(Commands(), 1u);
}

TEST_F(AskedDirectly, OnlyTheClusterThatIsMeant) {
  for (const std::vector<std::string>& verb : std::vector<std::vector<std::string>>{
           {"status"}, {"why"}, {"logs"}, {"config", "show"}, {"restart", "b"}, {"switchover", "b"}}) {
    std::vector<std::string> words = verb;
    for (const std::string& more :
         {std::string("--cluster"), std::string("db/other"), std::string("--address"), Address("a")})
      words.push_back(more);
    const Result r = Invoke(words);
    EXPECT_EQ(r.code, kExitUsage) << verb[0];
    EXPECT_THAT(r.err, HasSubstr("belong to cluster demo, not other")) << verb[0];
    EXPECT_THAT(r.out, IsEmpty()) << verb[0];
  }
  EXPECT_EQ(Commands(), 0u);
  for (const char* name : {"demo", "db/demo"}) {  // as `kubectl mainstay` passes it on
    EXPECT_EQ(Invoke({"status", "--cluster", name, "--address", Address("a")}).code, kExitOk);
    EXPECT_EQ(Invoke({"restart", "b", "--cluster", name, "--address", Address("a")}).code, kExitOk);
  }
}

}  // namespace
}  // namespace mainstay::ctl
