// When brokers switch to another Erlang cookie, and what their agents say until then.
#include "agent/rabbitmq/node/cookie_keeper.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <map>
#include <optional>

#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/random.h"
#include "lib/base/strings.h"

namespace mainstay::agent {
namespace {

using erlang::Term;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

// A broker that runs with the cookie FORMER, its files, and its keeper.
struct KeptBroker : erlang::Caller {
  explicit KeptBroker(const std::string& name) : node(name), keeper(this, name, file, home) {
    Give("FORMER");
    EXPECT_TRUE(AtomicWriteFile(home, "FORMER").ok());
  }
  ~KeptBroker() override {
    unlink(file.c_str());
    unlink(home.c_str());
  }
  void Give(const std::string& text) const { EXPECT_TRUE(AtomicWriteFile(file, text).ok()); }
  std::string Problem(bool thorough = false) {
    EXPECT_TRUE(keeper.Keep(thorough).ok());
    return keeper.problem();
  }

  absl::StatusOr<Term> Call(absl::string_view, absl::string_view function, std::vector<Term> arguments,
                            Duration) override {
    ++calls;
    if (function == failing) return absl::InternalError(Term::List(arguments).ToString());
    if (function == "md5") return Term::Binary(absl::StrCat(Fnv1a64(arguments[0].text())));
    if (function == "get_cookie") return Term::Atom(cookie);
    if (function == "set_env") digest = arguments[2];
    if (function == "set_cookie") cookie = arguments[1].text();
    if (function == "call") {
      const std::optional<Term>& theirs = peers.at(arguments[0].text())->digest;
      return theirs ? Term::Tuple({Term::Atom("ok"), *theirs}) : Term::Atom("undefined");
    }
    if (function != "nodes") return Term::Atom("ok");
    std::vector<Term> nodes;
    nodes.reserve(peers.size());
    for (const auto& [name, peer] : peers) nodes.push_back(Term::Atom(name));
    return Term::List(nodes);
  }

  const std::string node;
  const std::string file = testing::TempDir() + "cookie-" + RandomHex(6), home = file + ".home";
  std::string cookie = "FORMER", failing;
  std::optional<Term> digest;
  std::map<std::string, KeptBroker*> peers;
  int calls = 0;
  CookieKeeper keeper;
};

class CookieKeeperTest : public testing::Test {
 protected:
  CookieKeeperTest() {
    a_.peers[b_.node] = &b_;
    b_.peers[a_.node] = &a_;
  }
  KeptBroker a_{"rabbit@a"}, b_{"rabbit@b"};
};

TEST_F(CookieKeeperTest, NobodySwitchesUntilAllHaveTheFile) {
  EXPECT_EQ(a_.Problem(), "");
  EXPECT_EQ(b_.Problem(), "");
  a_.Give("LATTER\n");
  EXPECT_THAT(a_.Problem(), AllOf(HasSubstr("not the one that the broker runs with"), HasSubstr("rabbit@b"),
                                  Not(HasSubstr("LATTER")), Not(HasSubstr("FORMER"))));
  EXPECT_THAT(b_.Problem(true), HasSubstr("differs from the file of rabbit@a"));
  EXPECT_EQ(a_.cookie, "FORMER");
  EXPECT_EQ(ReadFile(a_.home, 100).value_or(""), "FORMER");
  b_.Give("LATTER");
  for (KeptBroker* broker : {&b_, &a_}) {
    EXPECT_EQ(broker->Problem(), "");
    EXPECT_EQ(broker->cookie, "LATTER");
    EXPECT_EQ(ReadFile(broker->home, 100).value_or(""), "LATTER");
  }
  const int calls = a_.calls;
  EXPECT_EQ(a_.Problem(), "");
  EXPECT_EQ(a_.calls, calls) << "an unchanged file costs no call";
}

TEST_F(CookieKeeperTest, AnAgentThatNeverTellsHoldsUpOnlyAChange) {
  EXPECT_EQ(a_.Problem(), "");
  a_.Give("LATTER");
  EXPECT_THAT(a_.Problem(), HasSubstr("no agent has reported the file of rabbit@b"));
  a_.Give("FORMER");
  EXPECT_EQ(a_.Problem(), "");
  a_.Give("LATTER");
  a_.peers.clear();
  EXPECT_EQ(a_.Problem(), "") << "a member that is down starts with its own file";
  EXPECT_EQ(a_.cookie, "LATTER");
}

TEST_F(CookieKeeperTest, AFileThatTheNextStartRefusesIsAProblem) {
  a_.Give("two words");
  EXPECT_THAT(a_.Problem(), HasSubstr("next start will fail"));
  EXPECT_EQ(a_.cookie, "FORMER");
  a_.Give("FORMER");
  EXPECT_EQ(a_.Problem(), "");
}

TEST_F(CookieKeeperTest, NoErrorQuotesTheCookie) {
  a_.peers.clear();
  EXPECT_EQ(a_.Problem(), "");
  a_.Give("LATTER");
  for (const char* function : {"md5", "set_cookie"}) {
    a_.failing = function;
    const absl::Status status = a_.keeper.Keep(false);
    EXPECT_THAT(status.ToString(), AllOf(HasSubstr(function), Not(HasSubstr("LATTER"))));
    EXPECT_THAT(a_.keeper.problem(), AllOf(HasSubstr("has not taken it"), Not(HasSubstr("LATTER"))));
  }
}

}  // namespace
}  // namespace mainstay::agent
