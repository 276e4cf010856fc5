// Contexts, data as YAML, completion: without a server.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "agent/ctl/completion.h"
#include "agent/ctl/contexts.h"
#include "agent/ctl/output_format.h"

namespace mainstay::ctl {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

class ContextsTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string name = ::testing::TempDir() + "/contexts-XXXXXX";
    ASSERT_NE(mkdtemp(name.data()), nullptr);
    dir_ = name;
    Environment({});
  }
  void TearDown() override { std::filesystem::remove_all(dir_); }

  void Environment(std::vector<std::string> more) {
    variables_ = std::move(more);
    variables_.push_back("XDG_CONFIG_HOME=" + dir_ + "/config");
    variables_.push_back("PWD=/home/ann");
    pointers_.clear();
    for (const std::string& v : variables_) pointers_.push_back(v.c_str());
    pointers_.push_back(nullptr);
    program_.environment = pointers_.data();
    program_.out = &out_;
    program_.err = &err_;
  }
  int Run(const std::string& verb, const std::string& name, const CommonFlags& common = {}) {
    out_.str("");
    err_.str("");
    return RunContextVerb(verb, name, common, program_);
  }

  std::string dir_;
  std::vector<std::string> variables_;
  std::vector<const char*> pointers_;
  std::ostringstream out_, err_;
  Program program_;
};

TEST_F(ContextsTest, AreKeptUsedAndListed) {
  EXPECT_EQ(Run("list", ""), kExitOk);
  EXPECT_THAT(out_.str(), HasSubstr("No context yet"));
  CommonFlags prod;
  prod.coordinators = {"unix:/run/c1.sock,unix:/run/c2.sock"};
  prod.cluster = "db/pg";
  prod.tls_dir = "certs";
  EXPECT_EQ(Run("add", "prod", prod), kExitOk) << err_.str();
  CommonFlags test;
  test.addresses = {"127.0.0.1:7400"};
  EXPECT_EQ(Run("add", "test", test), kExitOk) << err_.str();
  EXPECT_EQ(Run("list", ""), kExitOk);
  EXPECT_THAT(out_.str(), HasSubstr("*  prod"));
  EXPECT_THAT(out_.str(), HasSubstr("/home/ann/certs"));
  CommonFlags asked;
  ASSERT_TRUE(ApplyContext(&asked, program_).ok());
  EXPECT_THAT(asked.coordinators, ElementsAre("unix:/run/c1.sock", "unix:/run/c2.sock"));
  EXPECT_EQ(asked.cluster, "db/pg");
  EXPECT_EQ(asked.from, "context prod");
  EXPECT_EQ(Run("use", "test"), kExitOk);
  asked = {};
  ASSERT_TRUE(ApplyContext(&asked, program_).ok());
  EXPECT_THAT(asked.addresses, ElementsAre("127.0.0.1:7400"));
  EXPECT_EQ(Run("remove", "test"), kExitOk);
  EXPECT_EQ(Run("use", "test"), kExitUsage);
  EXPECT_EQ(err_.str(), "mainstay context use: no context test; there is prod\n");
}

TEST_F(ContextsTest, FlagsAndEnvironmentOverrideThem) {
  CommonFlags prod;
  prod.coordinators = {"unix:/run/c1.sock"};
  prod.tls_dir = "/certs";
  ASSERT_EQ(Run("add", "prod", prod), kExitOk);
  CommonFlags flagged;
  flagged.addresses = {"unix:/run/a.sock"};
  ASSERT_TRUE(ApplyContext(&flagged, program_).ok());
  EXPECT_THAT(flagged.coordinators, IsEmpty());
  // Named beside an address: the certificates are still its.
  flagged.context = "prod";
  ASSERT_TRUE(ApplyContext(&flagged, program_).ok());
  EXPECT_THAT(flagged.coordinators, IsEmpty());
  EXPECT_EQ(flagged.tls_dir, "/certs");
  Environment({"MAINSTAY_ADDRESS=unix:/run/b.sock"});
  CommonFlags pod;
  ASSERT_TRUE(ApplyContext(&pod, program_).ok());
  EXPECT_THAT(pod.coordinators, IsEmpty());
  pod.context = "nonesuch";
  EXPECT_THAT(std::string(ApplyContext(&pod, program_).message()),
              HasSubstr("no context nonesuch; there is prod"));
}

TEST_F(ContextsTest, SayWhatIsWrong) {
  EXPECT_EQ(Run("add", "prod"), kExitUsage);
  EXPECT_THAT(err_.str(), HasSubstr("a context needs an address"));
  EXPECT_EQ(Run("add", "a b"), kExitUsage);
  EXPECT_THAT(err_.str(), HasSubstr("a b is not a valid name"));
  std::filesystem::create_directories(dir_ + "/config/mainstay");
  std::ofstream(dir_ + "/config/mainstay/contexts.json") << R"({"contexts": {"a": {"cluster": 7}}})";
  EXPECT_EQ(Run("list", ""), kExitUsage);
  EXPECT_THAT(err_.str(), HasSubstr("contexts.json: contexts.a.cluster"));
  EXPECT_THAT(err_.str(), HasSubstr("correct it, or delete it"));
}

TEST_F(ContextsTest, KeepEveryPath) {
  CommonFlags prod;
  prod.coordinators = {"unix:/run/c1.sock"};
  prod.token_file = "token";
  prod.config_file = "/etc/a.yaml";
  ASSERT_EQ(Run("add", "prod", prod), kExitOk) << err_.str();
  CommonFlags asked;
  ASSERT_TRUE(ApplyContext(&asked, program_).ok());
  EXPECT_EQ(asked.token_file, "/home/ann/token");
  EXPECT_EQ(asked.config_file, "/etc/a.yaml");
}

// Dotfiles are often kept elsewhere.
TEST_F(ContextsTest, StayWhereALinkPoints) {
  std::filesystem::create_directories(dir_ + "/config/mainstay");
  std::filesystem::create_directories(dir_ + "/dotfiles");
  std::filesystem::create_symlink("../../dotfiles/c.json", dir_ + "/config/mainstay/contexts.json");
  CommonFlags prod;
  prod.coordinators = {"unix:/run/c1.sock"};
  ASSERT_EQ(Run("add", "prod", prod), kExitOk) << err_.str();
  EXPECT_TRUE(std::filesystem::is_symlink(dir_ + "/config/mainstay/contexts.json"));
  EXPECT_TRUE(std::filesystem::is_regular_file(dir_ + "/dotfiles/c.json"));
  EXPECT_EQ(Run("use", "prod"), kExitOk) << err_.str();
  CommonFlags asked;
  ASSERT_TRUE(ApplyContext(&asked, program_).ok());
  EXPECT_THAT(asked.coordinators, ElementsAre("unix:/run/c1.sock"));
}

TEST_F(ContextsTest, OnlyConcernVerbsThatAskSomebody) {
  Environment({"MAINSTAY_CONTEXT=nonesuch"});
  for (const std::vector<std::string>& verb : std::vector<std::vector<std::string>>{
           {"fsm"}, {"config", "docs"}, {"completion", "bash"}, {"certs", "status", "--dir", dir_}}) {
    out_.str("");
    err_.str("");
    Main(verb, program_);
    EXPECT_THAT(err_.str(), Not(HasSubstr("nonesuch"))) << verb[0];
  }
  EXPECT_EQ(Main({"status"}, program_), kExitUsage);
  EXPECT_THAT(err_.str(), HasSubstr("no context nonesuch"));
}

// A container may have another user's HOME, or none.
TEST_F(ContextsTest, AHomeThatIsNotOursIsPassedOver) {
  const uid_t before = geteuid();
  ASSERT_EQ(chmod(dir_.c_str(), before == 0 ? 0700 : 0), 0);
  ASSERT_EQ(before == 0 ? seteuid(65534) : 0, 0);
  CommonFlags asked;
  const absl::Status passed = ApplyContext(&asked, program_);
  asked.context = "prod";
  const absl::Status named = ApplyContext(&asked, program_);
  ASSERT_EQ(seteuid(before), 0);
  ASSERT_EQ(chmod(dir_.c_str(), 0700), 0);
  EXPECT_TRUE(passed.ok()) << passed;
  EXPECT_THAT(err_.str(), HasSubstr("no context is used"));
  EXPECT_TRUE(absl::IsPermissionDenied(named)) << named;
  EXPECT_TRUE(ReadContexts("/dev/null/.config/mainstay/contexts.json").ok());
}

TEST(Data, AsYaml) {
  EXPECT_EQ(JsonToYaml(R"({"name":"pg","n":7,"no":"no","odd":"a: b","list":[1,{"x":null,"z":[]},["deep"]]})"),
            "name: pg\n\"n\": 7\n\"no\": \"no\"\nodd: \"a: b\"\n"
            "list:\n  - 1\n  - x: null\n    z: []\n  - - deep\n");
  EXPECT_EQ(JsonToYaml(R"({"o":{"p":true}})"), "o:\n  p: true\n");
  EXPECT_EQ(JsonToYaml("not json"), "not json");
}

Grammar AGrammar() {
  static std::string text;
  static bool flag = false;
  Grammar root{"mainstay", ""};
  for (const char* name : {"status", "restart"}) {
    Grammar* verb = root.AddVerb(name, "the cluster");
    verb->Add("-o,--output", &text, "format").OneOf({"text", "json"});
    verb->Add("--cluster", &text, "which");
    verb->Add("--tls-key", &text, "key");
    verb->Add("-w,--watch", &flag, "again");
    verb->AddHidden("--worker", &flag);
  }
  root.verbs.back().Add("member", &text, "which");
  return root;
}

TEST(Completion, KnowsTheGrammarAndAsksForNames) {
  const Grammar root = AGrammar();
  std::string asked;
  const Names names = [&asked](const std::string& kind, const std::vector<std::string>&) {
    asked = kind;
    return std::vector<std::string>{"a", "b"};
  };
  EXPECT_THAT(Complete(root, {""}, names), ElementsAre("status\tthe cluster", "restart\tthe cluster"));
  EXPECT_THAT(Complete(root, {"st"}, names), ElementsAre("status\tthe cluster"));
  EXPECT_THAT(Complete(root, {"status", "-o", ""}, names), ElementsAre("text", "json"));
  EXPECT_THAT(Complete(root, {"status", "--w"}, names), ElementsAre("--watch\tagain"));
  EXPECT_THAT(Complete(root, {"status", "--tls-key", ""}, names), ElementsAre(":files"));
  EXPECT_EQ(asked, "");
  EXPECT_THAT(Complete(root, {"restart", "-o", "json", ""}, names), ElementsAre("a", "b"));
  EXPECT_EQ(asked, "member");
  EXPECT_THAT(Complete(root, {"restart", "a", ""}, names), IsEmpty());
  Complete(root, {"restart", "--cluster", ""}, names);
  EXPECT_EQ(asked, "cluster");
  for (const char* shell : {"bash", "zsh", "fish"})
    EXPECT_THAT(CompletionScript(shell), HasSubstr("__complete --"));
}

}  // namespace
}  // namespace mainstay::ctl
