// The way to a storage and to its token service: TLS, authorities, a proxy. Everything is on loopback.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <thread>

#include "absl/strings/str_replace.h"
#include "lib/store/object_store.h"
#include "test/store/fake_storages.h"
#include "test/unit/kube/pki.h"

namespace mainstay::store {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

// Stands for the system's authorities, which a process reads once: so it is set before any test.
class SystemAuthority : public ::testing::Environment {
 public:
  void SetUp() override {
    dir_.Write("bundle", authority.Pem());
    setenv("SSL_CERT_FILE", (dir_.path() + "/bundle").c_str(), 1);
  }
  const kube::Authority authority{"public"};

 private:
  const TempDir dir_;
};
const auto* const kSystem =
    static_cast<SystemAuthority*>(::testing::AddGlobalTestEnvironment(new SystemAuthority));

std::string Https(const std::string& text) { return absl::StrReplaceAll(text, {{"http://", "https://"}}); }

void Certify(const FakeStorage& server, const kube::Authority& by, const std::string& san = "IP:127.0.0.1") {
  const kube::KeyPair pair = by.Issue("server", san);
  server.Control({{"tls", pair.cert + pair.key}});
}

class RouteTest : public ::testing::Test {
 protected:
  RouteTest() {
    s3_.keys().Write("ca", private_.Pem());
    Certify(s3_, private_);
  }
  std::unique_ptr<ObjectStore> Open(const std::string& settings = "") const {
    StoreOptions options = s3_.Options();
    options.url = Https(options.url) + settings;
    options.ca_file = s3_.keys().path() + "/ca";
    return OpenObjectStore(options).value();
  }
  absl::Status Put(const std::string& settings = "", Duration time = 20s) const {
    return Open(settings)->PutNew("a", Content::OfText("1"), In(time));
  }

  const kube::Authority private_{"private"};
  const FakeS3 s3_;
};

TEST_F(RouteTest, AHandshakeThatBreaksOffIsTriedAgain) {
  for (const char* fault : {"close", "reset", "alert"}) {
    s3_.Control({{"handshakes", {fault}}});
    EXPECT_EQ(Put(), absl::OkStatus()) << fault;
  }
}

TEST_F(RouteTest, TheStorageIsTrustedByItsOwnAuthorityOnly) {
  Certify(s3_, kSystem->authority);
  const absl::Status refused = Put();
  EXPECT_TRUE(absl::IsFailedPrecondition(refused)) << refused;
  EXPECT_THAT(refused.ToString(), HasSubstr("not trusted"));
}

// Keys of one fake are unknown to another: the storage's refusal shows that the login succeeded.
TEST_F(RouteTest, ATokenServiceIsTrustedByEitherAuthority) {
  const FakeS3 sts;
  sts.keys().Write("token", "token-of-the-pod");
  const std::string login = absl::StrCat(
      "&login=web-identity&role=arn:aws:iam::123456789012:role/backups&sts-endpoint=", Https(sts.endpoint()),
      "&token-file=", sts.keys().path(), "/token");
  for (const kube::Authority* authority : {&kSystem->authority, &private_}) {
    Certify(sts, *authority);
    sts.Control({{"handshakes", {"close"}}});
    EXPECT_THAT(Put(login).ToString(), HasSubstr("InvalidAccessKeyId"));
  }
  Certify(sts, kube::Authority("another"));
  EXPECT_THAT(Put(login).ToString(), HasSubstr("not trusted"));
}

class ProxyTest : public RouteTest {
 protected:
  const FakeProxy proxy_{{s3_.endpoint()}};
  const std::string setting_ = "&proxy=" + proxy_.endpoint();
};

TEST_F(ProxyTest, OneTunnelCarriesAllRequests) {
  const auto store = Open(setting_);
  const std::string text(300'000, 't');
  EXPECT_EQ(store->PutNew("a", Content::OfText(text), In(20s)), absl::OkStatus());
  EXPECT_EQ(GetText(store.get(), "a", text.size(), In(20s)).value(), text);
  EXPECT_THAT(proxy_.Tunnels(), ElementsAre("CONNECT " + net::ParseUrl(s3_.endpoint())->Authority()));
}

TEST_F(ProxyTest, TheCertificateIsStillChecked) {
  Certify(s3_, private_, "DNS:another.invalid");
  EXPECT_THAT(Put(setting_).ToString(), HasSubstr("not trusted"));
}

TEST_F(ProxyTest, WhatMayPassIsTriedAgain) {
  proxy_.Control({{"faults", {"503", "refuse", "502"}}});
  EXPECT_EQ(Put(setting_), absl::OkStatus());
}

TEST_F(ProxyTest, ARefusalIsFinalAndNamesTheProxy) {
  for (const char* fault : {"403", "407", "garbage"}) {
    proxy_.Control({{"faults", {fault}}});
    const absl::Status refused = Put(setting_);
    EXPECT_TRUE(absl::IsFailedPrecondition(refused)) << refused;
    EXPECT_THAT(refused.ToString(), HasSubstr("proxy " + net::ParseUrl(proxy_.endpoint())->Authority()));
  }
  EXPECT_TRUE(s3_.Control(Json::object())["requests"].empty()) << "nothing goes around the proxy";
}

TEST_F(ProxyTest, ASilentProxyIsLeftAtTheDeadlineOrWhenInterrupted) {
  proxy_.Control({{"faults", {"hang", "hang"}}});
  EXPECT_TRUE(absl::IsDeadlineExceeded(Put(setting_, 300ms)));
  const auto store = Open(setting_);
  std::thread other([&] {
    std::this_thread::sleep_for(100ms);
    store->Interrupt();
  });
  EXPECT_TRUE(absl::IsCancelled(store->Delete("a", In(20s))));
  other.join();
}

}  // namespace
}  // namespace mainstay::store
