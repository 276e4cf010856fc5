// The renewal of the charts' certificates, over decades.
#include "absl/strings/escaping.h"
#include "agent/secrets_job/secret.h"
#include "gtest/gtest.h"
#include "lib/certs/authority.h"

namespace mainstay::secrets_job {
namespace {

constexpr int64_t kOneDay = 86400;

class Renewal : public ::testing::Test {
 protected:
  Json Next(const CertificateSpec& certificate, const Json& live, const Json& issuer = Json()) const {
    return WantedSecret({}, {.name = "s", .certificate = certificate}, live, issuer, now_).value();
  }
  static std::string Text(const Json& secret, const char* key) {
    std::string text;
    EXPECT_TRUE(absl::Base64Unescape(secret.at("data").value(key, ""), &text));
    return text;
  }
  static bool Trusts(const Json& verifier, const Json& holder) {
    return !certs::FindIssuer(Text(verifier, "ca.crt"), Text(holder, "tls.crt")).empty();
  }
  int64_t DaysLeft(const Json& secret, const char* key) const {
    return (certs::Inspect(Text(secret, key)).value().until - now_) / kOneDay;
  }

  const CertificateSpec agents_{
      .subject = "a", .dns = {"agent.pg.mainstay"}, .days = 365, .issuer_name = "mainstay db/pg"};
  int64_t now_ = 1'700'000'000;
};

TEST_F(Renewal, AgentsOneStepApartAlwaysTrustEachOther) {
  const Json first = Next(agents_, Json());
  Json secret = first;
  for (int week = 0; week < 100; ++week) {
    now_ += 7 * kOneDay;
    const Json next = Next(agents_, secret);
    ASSERT_TRUE(Trusts(secret, next) && Trusts(next, secret)) << week;
    ASSERT_EQ(Next(agents_, next), next) << "two steps without time between them";
    ASSERT_GT(DaysLeft(next, "tls.crt"), 90);
    ASSERT_GT(DaysLeft(next, "ca.crt"), 90);
    secret = next;
  }
  EXPECT_FALSE(Trusts(secret, first));
  EXPECT_EQ(secret["data"].size(), 3U);
}

TEST_F(Renewal, AnExpiredCertificateIsReplacedAtOnce) {
  const Json secret = Next(agents_, Json());
  now_ += 400 * kOneDay;
  EXPECT_EQ(DaysLeft(Next(agents_, secret), "tls.crt"), 365);
}

TEST_F(Renewal, AnotherIssuersCertificateStays) {
  CertificateSpec foreign = agents_;
  foreign.issuer_name = "company";
  const Json secret = Next(foreign, Json());
  now_ += 300 * kOneDay;
  EXPECT_EQ(Next(agents_, secret), secret);
}

TEST_F(Renewal, TheServersCaOutlivesItsFirstCertificateAndKeepsItsKey) {
  const CertificateSpec authority{.subject = "pg authority", .days = 3650};
  const CertificateSpec server{.subject = "pg", .dns = {"pg"}, .days = 900, .issuer_secret = "ca"};
  Json ca = Next(authority, Json());
  const Json first = Next(server, Json(), ca);
  Json secret = first;
  for (int quarter = 0; quarter < 80; ++quarter) {
    now_ += 90 * kOneDay;
    ca = Next(authority, ca);
    secret = Next(server, secret, ca);
    ASSERT_TRUE(Trusts(first, secret) && Trusts(secret, first));
    ASSERT_GT(DaysLeft(secret, "tls.crt"), 290);
    ASSERT_GT(DaysLeft(secret, "ca.crt"), 1200);
  }
}

}  // namespace
}  // namespace mainstay::secrets_job
