// What the own authority makes is what servers and callers take.
#include "lib/certs/authority.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/rpc/tls_files.h"

namespace mainstay::certs {
namespace {

using rpc::Role;
using ::testing::HasSubstr;
using ::testing::IsSupersetOf;

constexpr int64_t kNow = 1800000000;
constexpr int64_t kDay = 86400;

struct Made {
  Authority ca;
  std::string cert, key;
};

Made Issue(const std::string& of, const CertificateRequest& request) {
  auto ca = Authority::Make(of, 3650, kNow);
  EXPECT_TRUE(ca.ok()) << ca.status();
  const auto key = NewKey();
  EXPECT_TRUE(key.ok()) << key.status();
  const auto cert = ca->Issue(request, *key, kNow);
  EXPECT_TRUE(cert.ok()) << cert.status();
  return {*ca, cert.value_or(""), *key};
}

TEST(Authority, MembersCertificatesAreTaken) {
  const Made a =
      Issue("pg", {.identity = {"pg", Role::kAgent, "a"}, .hosts = {"pg-0.pg.db.svc", "10.0.0.7"}});
  const auto taken = rpc::CheckTls(a.ca.cert(), a.cert, a.key, "agent.pg.mainstay", kNow);
  ASSERT_TRUE(taken.ok()) << taken.status();
  EXPECT_EQ(taken->warning, "");
  EXPECT_EQ(taken->expires, kNow + 365 * kDay);
  const auto seen = Inspect(a.cert);
  ASSERT_TRUE(seen.ok());
  EXPECT_EQ(seen->identity, (rpc::Identity{"pg", Role::kAgent, "a"}));
  EXPECT_THAT(seen->hosts,
              IsSupersetOf({"agent.pg.mainstay", "localhost", "pg-0.pg.db.svc", "10.0.0.7", "::1"}));
  EXPECT_EQ(rpc::Identify(ReadNames(a.cert), "pg", "agent.pg.mainstay").role, Role::kAgent);
}

TEST(Authority, UserCertificatesAreClientOnly) {
  const Made alice = Issue("pg", {.identity = {"pg", Role::kViewer, "alice"}});
  const auto taken = rpc::CheckTls(alice.ca.cert(), alice.cert, alice.key, "agent.pg.mainstay", kNow, true);
  ASSERT_TRUE(taken.ok()) << taken.status();
  EXPECT_EQ(taken->warning, "");
  // An agent of before, which knows one name only, must not take a viewer for a member.
  EXPECT_THAT(std::string(rpc::CheckTls(alice.ca.cert(), alice.cert, alice.key, "agent.pg.mainstay", kNow)
                              .status()
                              .message()),
              HasSubstr("does not hold the DNS name agent.pg.mainstay"));
}

TEST(Authority, OfAllClustersSignsForCoordinatorsToo) {
  const Made c = Issue("*", {.identity = {"*", Role::kCoordinator, "c1"}});
  EXPECT_TRUE(rpc::CheckTls(c.ca.cert(), c.cert, c.key, "coordinator.mainstay", kNow).ok());
  EXPECT_EQ(rpc::Identify(ReadNames(c.cert), "pg", "agent.pg.mainstay").role, Role::kCoordinator);
  const auto key = NewKey();
  EXPECT_TRUE(c.ca.Issue({.identity = {"pg", Role::kAgent, "a"}}, *key, kNow).ok());
  EXPECT_THAT(std::string(c.ca.Issue({.identity = {"*", Role::kAgent, "a"}}, *key, kNow).status().message()),
              HasSubstr("a member belongs to one cluster"));
}

TEST(Authority, RefusesWhatWouldNotWork) {
  const auto ca = Authority::Make("pg", 100, kNow);
  ASSERT_TRUE(ca.ok());
  const auto key = NewKey();
  const auto wrong = [&](const CertificateRequest& request) {
    return std::string(ca->Issue(request, *key, kNow).status().message());
  };
  EXPECT_THAT(wrong({.identity = {"other", Role::kAgent, "a"}}),
              HasSubstr("signs for cluster pg, not for other"));
  EXPECT_THAT(wrong({.identity = {"pg", Role::kAgent, "a b"}}), HasSubstr("is not a valid identity"));
  EXPECT_THAT(wrong({.identity = {"pg", Role::kNone, "a"}}), HasSubstr("is not a valid identity"));
  EXPECT_THAT(wrong({.identity = {"pg", Role::kAgent, "a"}, .hosts = {"x,URI:mainstay://pg/admin/a"}}),
              HasSubstr("is neither a host's name nor an address"));
  EXPECT_THAT(wrong({.identity = {"pg", Role::kAgent, "a"}, .days = 0}), HasSubstr("give 1 to"));
  EXPECT_FALSE(Authority::Make("Pg", 100, kNow).ok());
  EXPECT_FALSE(Authority::Make("pg", 0, kNow).ok());
  EXPECT_FALSE(Authority::Read(ca->cert(), *key).ok());
  EXPECT_FALSE(Authority::Read("", ca->key()).ok());
  EXPECT_THAT(
      std::string(
          ca->Issue({.identity = {"pg", Role::kAgent, "a"}}, *key, kNow + 101 * kDay).status().message()),
      HasSubstr("the CA has expired"));
}

TEST(Authority, NoCertificateOutlivesItsSigner) {
  const auto ca = Authority::Make("pg", 100, kNow);
  const auto key = NewKey();
  const auto cert = ca->Issue({.identity = {"pg", Role::kAgent, "a"}}, *key, kNow);
  EXPECT_EQ(Inspect(*cert)->until, kNow + 100 * kDay);
}

TEST(Authority, RenewedCaVerifiesOldCertificates) {
  const Made a = Issue("pg", {.identity = {"pg", Role::kAgent, "a"}});
  const int64_t later = kNow + 10 * kDay;
  const auto longer = a.ca.Renew(3650, later);
  ASSERT_TRUE(longer.ok()) << longer.status();
  EXPECT_EQ(longer->key(), a.ca.key());
  EXPECT_EQ(longer->cluster(), "pg");
  const auto taken = rpc::CheckTls(longer->cert(), a.cert, a.key, "agent.pg.mainstay", later);
  ASSERT_TRUE(taken.ok()) << taken.status();
  EXPECT_EQ(taken->warning, "");
}

}  // namespace
}  // namespace mainstay::certs
