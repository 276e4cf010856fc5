// Logins without keys, against the services for credentials that the fake storages play. Every endpoint is on
// loopback.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <thread>

#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "lib/store/object_store.h"
#include "test/store/fake_storages.h"
#include "test/waits.h"

namespace mainstay::store {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

constexpr char kRole[] = "arn:aws:iam::123456789012:role/backups";

struct Login {
  const char* name;
  const char* storage;
  bool by_pod;           // by the token of the pod; else by the machine
  std::string settings;  // ENDPOINT and TOKEN stand for the server and the token's file
};

void PrintTo(const Login& login, std::ostream* out) { *out << login.name; }

const std::vector<Login>& Logins() {
  static const std::vector<Login> all = {
      {"s3_web_identity", "s3", true,
       absl::StrCat("login=web-identity&role=", kRole, "&sts-endpoint=ENDPOINT&token-file=TOKEN")},
      {"s3_pod_identity", "s3", true,
       "login=pod-identity&login-endpoint=ENDPOINT/v1/credentials&token-file=TOKEN"},
      {"s3_instance", "s3", false, "login=instance&metadata-endpoint=ENDPOINT"},
      {"azure_workload", "azure", true,
       "login=workload-identity&tenant=tenant-1&client=client-1&login-endpoint=ENDPOINT&token-file=TOKEN"},
      {"azure_instance", "azure", false, "login=instance&metadata-endpoint=ENDPOINT"},
      {"azure_instance_by_name", "azure", false, "login=instance&client=client-1&metadata-endpoint=ENDPOINT"},
      {"gcs_instance", "gcs", false, "login=instance&metadata-endpoint=ENDPOINT"},
      {"gcs_pool", "gcs", true, ""},
      {"gcs_pool_impersonates", "gcs", true, ""}};
  return all;
}

class LoginTest : public ::testing::TestWithParam<Login> {
 protected:
  void SetUp() override {
    storage_ = MakeFakeStorage(GetParam().storage);
    for (const auto& file : std::filesystem::directory_iterator(storage_->keys().path()))
      std::filesystem::remove(file.path());
    WriteToken("token-of-the-pod");
    if (absl::StartsWith(GetParam().name, "gcs_pool")) WriteAccount();
    store_ = Open();
  }
  void WriteToken(const std::string& text) const { storage_->keys().Write("token", text + "\n"); }
  std::string TokenFile() const { return storage_->keys().path() + "/token"; }
  void WriteAccount() const {
    Json account = {{"type", "external_account"},
                    {"audience", "//iam.googleapis.com/pool/provider"},
                    {"subject_token_type", "urn:ietf:params:oauth:token-type:jwt"},
                    {"token_url", storage_->endpoint() + "/exchange"},
                    {"credential_source", {{"file", TokenFile()}, {"format", {{"type", "text"}}}}}};
    if (GetParam().name == std::string("gcs_pool_impersonates"))
      account["service_account_impersonation_url"] = storage_->endpoint() + "/v1/backups:generateAccessToken";
    storage_->keys().Write("GOOGLE_APPLICATION_CREDENTIALS", account.dump());
  }
  std::unique_ptr<ObjectStore> Open(const std::string& more = "") const {
    StoreOptions options = storage_->Options();
    if (!GetParam().settings.empty()) options.credentials_dir.clear();
    const std::string settings = absl::StrReplaceAll(
        GetParam().settings, {{"ENDPOINT", storage_->endpoint()}, {"TOKEN", TokenFile()}});
    if (!settings.empty()) absl::StrAppend(&options.url, "&", settings);
    options.url += more;
    auto store = OpenObjectStore(options);
    EXPECT_TRUE(store.ok()) << store.status();
    return *std::move(store);
  }
  absl::Status Put(const std::string& name, Duration time = 20s) {
    return store_->PutNew(name, Content::OfText(name), In(time));
  }
  void Identity(const Json& settings) const { storage_->Control({{"identity", settings}}); }
  // How often credentials were asked for since the last look.
  int Asked() const {
    int out = 0;
    const Json said = storage_->Control(Json::object());
    for (const Json& request : said["requests"])
      out += absl::StrContains(request.get<std::string>(), "/backups/some/prefix") ? 0 : 1;
    return out;
  }

  std::unique_ptr<FakeStorage> storage_;
  std::unique_ptr<ObjectStore> store_;
};

TEST_P(LoginTest, AsksOnceForAWhile) {
  EXPECT_EQ(Put("a"), absl::OkStatus());
  EXPECT_GE(Asked(), 1);
  EXPECT_EQ(Put("b"), absl::OkStatus());
  EXPECT_EQ(GetText(store_.get(), "a", 10, In(10s)).value(), "a");
  EXPECT_EQ(Asked(), 0);
}

TEST_P(LoginTest, RenewsWhatEnds) {
  Identity({{"life", 2}});
  ASSERT_EQ(Put("first"), absl::OkStatus());
  ASSERT_GE(Asked(), 1);
  int number = 0;
  const auto renewed = [&] {
    std::this_thread::sleep_for(100ms);
    EXPECT_EQ(Put(absl::StrCat("a", number++)), absl::OkStatus());
    return Asked() > 0;
  };
  EXPECT_TRUE(Eventually(renewed, 4s));
}

// What is refused before its time, for whatever reason, is replaced at once.
TEST_P(LoginTest, ReplacesWhatIsRefused) {
  ASSERT_EQ(Put("a"), absl::OkStatus());
  storage_->Control({{"clock_offset", 7200}});
  EXPECT_EQ(Put("b"), absl::OkStatus());
}

TEST_P(LoginTest, ReadsARotatedToken) {
  if (!GetParam().by_pod) GTEST_SKIP() << "no token";
  Identity({{"token", "another-token"}});
  const absl::Status refused = Put("a");
  EXPECT_TRUE(absl::IsFailedPrecondition(refused)) << refused;
  EXPECT_THAT(std::string(refused.message()), ::testing::Not(HasSubstr("token-of-the-pod")));
  WriteToken("another-token");
  EXPECT_EQ(Put("a"), absl::OkStatus());
  std::filesystem::remove(TokenFile());
  store_ = Open();
  const absl::Status missing = Put("b");
  EXPECT_TRUE(absl::IsFailedPrecondition(missing)) << missing;
  EXPECT_THAT(std::string(missing.message()), HasSubstr("tokenAudience"));
}

TEST_P(LoginTest, SaysWhenTheMachineHasNoIdentity) {
  if (GetParam().by_pod) GTEST_SKIP() << "no machine";
  Identity({{"machine", false}});
  const absl::Status refused = Put("a");
  EXPECT_TRUE(absl::IsFailedPrecondition(refused)) << refused;
  Identity({{"machine", true}});
  EXPECT_EQ(Put("a"), absl::OkStatus());
}

TEST_P(LoginTest, WaitsForAServiceThatIsAway) {
  storage_->Control({{"faults", {"503", "refuse", "500"}}});
  EXPECT_EQ(Put("a"), absl::OkStatus());
}

TEST_P(LoginTest, WaitsOutWhatStsSendsAs400) {
  if (GetParam().name != std::string("s3_web_identity")) GTEST_SKIP() << "no STS";
  storage_->Control({{"faults", {"400 IDPCommunicationError", "400 Throttling"}}});
  EXPECT_EQ(Put("a"), absl::OkStatus());
}

// One tunnel for the storage, and one for each public service.
TEST_P(LoginTest, OnlyPublicServicesAreAskedThroughTheProxy) {
  const FakeProxy proxy({storage_->endpoint()});
  store_ = Open("&proxy=" + proxy.endpoint());
  EXPECT_EQ(Put("a"), absl::OkStatus());
  const std::string name = GetParam().name;
  const bool local = !GetParam().by_pod || name == "s3_pod_identity";
  const size_t services = local ? 0 : name == "gcs_pool_impersonates" ? 2 : 1;
  EXPECT_EQ(proxy.Tunnels().size(), 1 + services);
}

TEST_P(LoginTest, EndsWhenInterrupted) {
  storage_->Control({{"faults", {"hang"}}});
  MonoTime interrupted;
  std::thread other([&] {
    EXPECT_TRUE(Eventually([&] { return Asked() > 0; }));
    interrupted = BootClock().Now();
    store_->Interrupt();
  });
  EXPECT_TRUE(absl::IsCancelled(Put("a")));
  const MonoTime ended = BootClock().Now();
  other.join();
  EXPECT_LT(ended - interrupted, 1400ms);
}

INSTANTIATE_TEST_SUITE_P(Every, LoginTest, ::testing::ValuesIn(Logins()),
                         [](const auto& login) { return login.param.name; });

// What EKS sets in a pod. Cleared first: the tests may run in such a pod themselves.
class PodIdentityTest : public ::testing::Test {
 protected:
  static constexpr char kEndpoint[] = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
  static constexpr char kToken[] = "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE";

  void SetUp() override {
    unsetenv(kEndpoint);
    storage_->keys().Write("token", "token-of-the-pod");
    setenv(kToken, (storage_->keys().path() + "/token").c_str(), 1);
  }
  void TearDown() override {
    unsetenv(kEndpoint);
    unsetenv(kToken);
  }
  absl::StatusOr<std::unique_ptr<ObjectStore>> Open(const std::string& more = "") const {
    return OpenObjectStore({.url = absl::StrCat(storage_->Options().url, "&login=pod-identity", more)});
  }
  absl::Status Put(const std::string& more = "") const {
    return Open(more).value()->PutNew("a", Content::OfText("a"), In(20s));
  }

  const std::unique_ptr<FakeStorage> storage_ = MakeFakeStorage("s3");
};

TEST_F(PodIdentityTest, ReadsTheEnvironment) {
  setenv(kEndpoint, (storage_->endpoint() + "/v1/credentials").c_str(), 1);
  EXPECT_EQ(Put(), absl::OkStatus());
}

TEST_F(PodIdentityTest, PrefersTheUrl) {
  setenv(kEndpoint, (storage_->endpoint() + "/elsewhere").c_str(), 1);
  EXPECT_EQ(Put("&login-endpoint=" + storage_->endpoint() + "/v1/credentials"), absl::OkStatus());
}

TEST_F(PodIdentityTest, OpensWithoutAnEndpointAndSaysWhatIsMissing) {
  const absl::Status status = Put();
  EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
  EXPECT_THAT(std::string(status.message()), HasSubstr(kEndpoint));
}

TEST_F(PodIdentityTest, RefusesWhatIsNoEndpoint) {
  EXPECT_THAT(std::string(Open("&login-endpoint=file:///keys").status().message()),
              HasSubstr("login-endpoint"));
}

// Nothing asks a metadata service unless the URL says so.
TEST(Login, IsByKeysUnlessAskedFor) {
  for (const char* url : {"s3://b", "azure://a/c", "gs://b"}) {
    const absl::Status status = OpenObjectStore({.url = url}).status();
    EXPECT_TRUE(absl::IsInvalidArgument(status)) << status;
    EXPECT_THAT(std::string(status.message()), HasSubstr("login=instance"));
    const absl::Status unknown = OpenObjectStore({.url = absl::StrCat(url, "?login=magic")}).status();
    EXPECT_THAT(std::string(unknown.message()), HasSubstr("there are: keys"));
  }
}

}  // namespace
}  // namespace mainstay::store
