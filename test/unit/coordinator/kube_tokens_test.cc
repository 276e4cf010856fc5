// Kubernetes' users before a coordinator; the API server is a function.
#include "agent/coordinator/kube_tokens.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>

namespace mainstay::agent {
namespace {

using ::testing::HasSubstr;

constexpr char kList[] = "/mainstay.v1.Coordinator/ListClusters";
constexpr char kSwitchover[] = "/mainstay.v1.Coordinator/Switchover";

class KubeTokensTest : public ::testing::Test {
 protected:
  // alice may view; the token of bob is for somebody else; all others are nobody's.
  kube::Result Answer(const kube::Resource& where, const Json& review) {
    ++asked_;
    if (down_) return {.error = {.message = "the server is away"}};
    const Json& spec = review["spec"];
    kube::Result out;
    out.object = Json::object();
    Json& status = (*out.object)["status"];
    if (where.plural == "tokenreviews") {
      EXPECT_EQ(spec["audiences"], Json::array({"mainstay"}));
      const std::string token = spec["token"];
      status["authenticated"] = token == "t-alice" || token == "t-bob";
      status["user"] = {
          {"username", token == "t-alice" ? "alice" : "bob"}, {"groups", {"people"}}, {"uid", "7"}};
      if (token == "t-alice") status["audiences"] = {"mainstay"};
      return out;
    }
    EXPECT_EQ(where.plural, "subjectaccessreviews");
    EXPECT_EQ(spec["groups"], Json::array({"people"}));
    EXPECT_EQ(spec["resourceAttributes"]["namespace"], "db");
    status["allowed"] = spec["user"] == "alice" && spec["resourceAttributes"]["verb"] == "view";
    return out;
  }
  KubeTokens::Options Options() {
    return {.create = [this](const kube::Resource& w, const Json& r) { return Answer(w, r); },
            .ns = "db",
            .audience = "mainstay"};
  }
  static absl::Status Ask(KubeTokens* tokens, const std::string& token, const std::string& method) {
    std::promise<absl::Status> done;
    tokens->Authorize(token, method,
                      [&](const absl::Status& may, const std::string&) { done.set_value(may); });
    return done.get_future().get();
  }
  std::atomic<int> asked_{0};
  std::atomic<bool> down_{false};
};

TEST_F(KubeTokensTest, AuthorizationIsCached) {
  KubeTokens tokens(Options());
  EXPECT_EQ(Ask(&tokens, "t-alice", kList), absl::OkStatus());
  EXPECT_EQ(tokens.NameOf("t-alice"), "alice");
  EXPECT_EQ(asked_, 2);
  EXPECT_EQ(Ask(&tokens, "t-alice", kList), absl::OkStatus());
  EXPECT_EQ(asked_, 2);
  const absl::Status no = Ask(&tokens, "t-alice", kSwitchover);
  EXPECT_EQ(no.code(), absl::StatusCode::kPermissionDenied);
  EXPECT_THAT(std::string(no.message()), HasSubstr("alice may not do that: it requires the verb operate"));
  EXPECT_EQ(asked_, 3);
}

TEST_F(KubeTokensTest, NobodyElse) {
  KubeTokens tokens(Options());
  for (const char* token : {"t-bob", "x", ""})
    EXPECT_EQ(Ask(&tokens, token, kList).code(), absl::StatusCode::kUnauthenticated) << token;
  EXPECT_EQ(Ask(&tokens, std::string(10000, 'a'), kList).code(), absl::StatusCode::kUnauthenticated);
  EXPECT_EQ(Ask(&tokens, "t-alice", "/mainstay.v1.Agent/Freeze").code(), absl::StatusCode::kPermissionDenied);
  EXPECT_EQ(tokens.NameOf("x"), "");
}

TEST_F(KubeTokensTest, UnknownIsNotNo) {
  KubeTokens tokens(Options());
  EXPECT_TRUE(Ask(&tokens, "t-alice", kList).ok());
  down_ = true;
  EXPECT_TRUE(Ask(&tokens, "t-alice", kList).ok());  // known
  EXPECT_EQ(Ask(&tokens, "t-alice", kSwitchover).code(), absl::StatusCode::kUnavailable);
  down_ = false;
  EXPECT_EQ(Ask(&tokens, "t-alice", kSwitchover).code(), absl::StatusCode::kPermissionDenied);  // not kept
}

TEST_F(KubeTokensTest, AnswersEndWithTheirTime) {
  KubeTokens::Options options = Options();
  options.keep = std::chrono::milliseconds(1);
  KubeTokens tokens(options);
  EXPECT_TRUE(Ask(&tokens, "t-alice", kList).ok());
  std::this_thread::sleep_for(std::chrono::milliseconds(5));
  down_ = true;
  EXPECT_EQ(Ask(&tokens, "t-alice", kList).code(), absl::StatusCode::kUnavailable);
}

TEST_F(KubeTokensTest, AFloodIsRefusedAndEverybodyIsAnswered) {
  std::atomic<int> answers{0};
  {
    KubeTokens::Options options = Options();
    options.queue = 4;
    options.most = 8;
    options.create = [this](const kube::Resource& w, const Json& r) {
      std::this_thread::sleep_for(std::chrono::milliseconds(2));
      return Answer(w, r);
    };
    KubeTokens tokens(options);
    std::atomic<int> refused{0};
    for (int i = 0; i < 100; ++i) {
      tokens.Authorize("flood" + std::to_string(i), kList, [&](const absl::Status& may, const std::string&) {
        refused += absl::IsResourceExhausted(may) ? 1 : 0;
        ++answers;
      });
    }
    EXPECT_GT(refused, 50);
  }
  EXPECT_EQ(answers, 100);
}

}  // namespace
}  // namespace mainstay::agent
