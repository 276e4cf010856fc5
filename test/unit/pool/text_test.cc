// The pool's configuration, PgBouncer's files, and the report to the agent.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agent/config/pool.h"
#include "agent/pool/text/ini.h"
#include "agent/pool/text/refusals.h"
#include "lib/engine/postgres/sql/pool_protocol.h"

namespace mainstay::pool {
namespace {

using engine::postgres::ParsePoolReport;
using engine::postgres::PoolReport;
using ::testing::HasSubstr;

absl::StatusOr<agent::PoolSettings> Load(const std::string& more) {
  return agent::LoadPoolText("members: ['db1:5432', '[fd00::1]:5432']\npassword_file: /p\n" + more,
                             {.file = "pool.yaml"});
}

TEST(PoolConfig, VerifiesServersIfItHasTheirCa) {
  EXPECT_THAT(MainIni(Load("").value()), HasSubstr("server_tls_sslmode = prefer\n"));
  EXPECT_THAT(MainIni(Load("tls: {ca: /ca}").value()), HasSubstr("server_tls_sslmode = verify-ca\n"));
}

TEST(PoolConfig, RefusesWhatWouldBreakOrOpenThePool) {
  for (const char* line :
       {"parameters: {pool_mode: session}", "parameters: {auth_type: any}", "parameters: {AUTH_TYPE: any}",
        "parameters: {verbose: \"1\\nauth_type = any\"}", "parameters: {admin_users: app}", "size: 0",
        "name: 'a b'", "run_dir: '/a,b'", "tls: {required: true}", "tls: {server_mode: verify-ca}",
        "mode: statement", "target: any", "listen: {addresses: ''}", "listen: {port: 70000}"})
    EXPECT_FALSE(Load(line).ok()) << line;
}

TEST(PoolConfig, MembersRefuseRulesThatAPoolWouldGetAround) {
  const auto refused = [](const std::string& line, const std::string& file = "/p") {
    const std::string text = "postgresql: {pool_password_file: '" + file + "', hba: ['" + line + "']}";
    return agent::LoadConfigText(text, "m.yaml", {}, nullptr).Problems().find("behind a pool") !=
           std::string::npos;
  };
  EXPECT_TRUE(refused("host all all 10.0.0.0/8 scram-sha-256"));
  EXPECT_TRUE(refused("host \"a b\", c all samenet reject"));
  EXPECT_TRUE(refused("hostnossl all all all reject"));
  EXPECT_FALSE(refused("host a, b ann all reject"));
  EXPECT_FALSE(refused("host replication ann 10.0.0.0/8 scram-sha-256"));
  EXPECT_FALSE(refused("host all all 10.0.0.0/8 scram-sha-256", ""));
}

TEST(PoolConfig, MembersRefuseAUserWithThePoolsName) {
  const std::string text = "postgresql: {pool_password_file: /p, users: [{name: mainstay_pool}]}";
  EXPECT_THAT(agent::LoadConfigText(text, "m.yaml", {}, nullptr).Problems(),
              HasSubstr("role of the connection pools"));
}

TEST(PoolPeak, FollowsClientsAndLimits) {
  const std::vector<PoolUse> pools = {{"a", "ann", 500}, {"a", "bob", 500}, {"b", "bob", 3}};
  EXPECT_EQ(PeakConnections(Load("").value(), {}), 24U);
  EXPECT_EQ(PeakConnections(Load("").value(), pools), 47U);
  EXPECT_EQ(PeakConnections(Load("parameters: {reserve_pool_size: 5}").value(), pools), 57U);
  EXPECT_EQ(PeakConnections(Load("parameters: {max_db_connections: 10}").value(), pools), 17U);
  EXPECT_EQ(PeakConnections(Load("parameters: {max_user_connections: 10}").value(), pools), 24U);
}

std::string ClientError(const std::string& message) {
  return "2027-01-01 09:00:00.000 UTC [7] WARNING C-0x1: shop/ann@[::1]:5 pooler error: " + message + "\n";
}

std::string ServerError(const std::string& message) {
  return "2027-01-01 09:00:00.000 UTC [7] WARNING server login failed: FATAL " + message + "\n" +
         ClientError(message);
}

TEST(PoolRefusals, AreReportedWhileTheyGoOn) {
  for (const std::string& log :
       {ServerError("no"),
        ClientError("server login has been failing, cached error: no (server_login_retry)")}) {
    Refusals refusals;
    MonoTime now = MonoTime::FromNanos(0);
    for (int round = 0; round < 2; ++round) {
      refusals.Read(log + log, now);
      now += Refusals::kReportAfter;
      EXPECT_EQ(refusals.Problem(now), "");
      refusals.Read(log, now);
      EXPECT_THAT(refusals.Problem(now), ::testing::EndsWith("minute: no (user ann, database shop)"));
      now += Refusals::kForgetAfter;
      EXPECT_EQ(refusals.Problem(now), "");
    }
  }
}

TEST(PoolRefusals, LeaveOutTheMistakesOfClients) {
  const std::string log = ServerError("database \"shop\" does not exist") +
                          ClientError("SASL authentication failed") + ClientError("no such user") + "\t" +
                          ClientError("no more connections allowed");
  Refusals refusals;
  const MonoTime first = MonoTime::FromNanos(0), later = first + Refusals::kReportAfter;
  refusals.Read(log, first);
  refusals.Read(log, later);
  EXPECT_EQ(refusals.Problem(later), "");
}

TEST(PgBouncerVersion, IsComparedByNumbers) {
  for (const char* good : {"PgBouncer 1.26.1", "PgBouncer 1.100.0", "PgBouncer 2.0dev"})
    EXPECT_TRUE(IsSupported(good)) << good;
  for (const char* bad : {"PgBouncer 1.26.0", "PgBouncer 1.9.9", "PgBouncer ", "3.0"})
    EXPECT_FALSE(IsSupported(bad)) << bad;
}

TEST(PoolReportText, KeepsItsFormatForOtherVersions) {
  const PoolReport report{"p-0", "paused", 3, 2, 1, "pause-1", {7, 8}, "name=x fails"};
  const std::string text =
      "/* pool confirms=pause-1 state=paused name=p-0 clients=3 waiting=2 wait=1 pids=7,8 problem=name=x "
      "fails */";
  EXPECT_EQ(FormatPoolReport(report), text);
  EXPECT_EQ(ParsePoolReport(text + " SELECT 1"), report);
  EXPECT_EQ(ParsePoolReport("/* pool new=1 state=down name=p cli"), (PoolReport{"p", "down"}));
  EXPECT_EQ(ParsePoolReport("SELECT 1"), std::nullopt);
}

TEST(PoolReportText, NamesTheKind) {
  using engine::postgres::PoolKind;
  for (const PoolKind kind : {PoolKind::kSession, PoolKind::kReplicas}) {
    const PoolReport report{
        .name = "p", .state = "serving", .kind = kind, .falls_back = kind == PoolKind::kReplicas};
    EXPECT_EQ(ParsePoolReport(FormatPoolReport(report)), report);
  }
}

TEST(PoolReportText, StaysInsideItsComment) {
  EXPECT_THAT(FormatPoolReport(PoolReport{.problem = "*/ DROP /*\n\xff"}),
              ::testing::EndsWith("=?/ DROP /??? */"));
}

}  // namespace
}  // namespace mainstay::pool
