// Who is who, and that every method has its row.
#include "lib/rpc/api/rights.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "mainstay/v1/agent.pb.h"
#include "mainstay/v1/coordinator.pb.h"

namespace mainstay::rpc {
namespace {

using ::testing::HasSubstr;

// Of the files that have services: a new service in them is seen, too.
std::set<std::string> MethodsOfDescriptors() {
  std::set<std::string> out;
  for (const auto* file :
       {v1::PeerReport::descriptor()->file(), v1::ListClustersRequest::descriptor()->file()}) {
    for (int s = 0; s < file->service_count(); ++s) {
      for (int m = 0; m < file->service(s)->method_count(); ++m)
        out.insert(
            absl::StrCat("/", file->service(s)->full_name(), "/", file->service(s)->method(m)->name()));
    }
  }
  return out;
}

TEST(Rights, EveryMethodHasARowAndEveryRowAMethod) {
  const std::set<std::string> methods = MethodsOfDescriptors();
  ASSERT_GE(methods.size(), 42u);
  for (const std::string& m : methods) {
    EXPECT_TRUE(IsListed(m)) << m << " has no row in lib/rpc/api/rights.cc: nobody may call it";
  }
  std::set<std::string> seen;
  for (const Right& r : Rights()) {
    EXPECT_TRUE(seen.insert(r.method).second) << r.method << " is there twice";
    if (std::string(r.method).find("/grpc.") != 0) {
      EXPECT_EQ(methods.count(r.method), 1u) << r.method;
    }
  }
}

// Written out, so that no change to the tables can change a right unnoticed.
TEST(Rights, AreThese) {
  using Roles = std::set<Role>;
  using enum Role;
  std::map<std::string, Roles> expected;
  const auto allow = [&](const Roles& roles, const char* service, const char* methods) {
    for (const absl::string_view method : absl::StrSplit(methods, ' '))
      expected[absl::StrCat("/", service, "/", method)] = roles;
  };
  allow({kAgent}, "mainstay.v1.Agent", "Report Freeze Promise BrokerFacts");
  allow({kViewer, kOperator, kAdmin, kCoordinator, kAgent}, "mainstay.v1.Agent",
        "GetStatus Watch Why ListMembers TailLog GetSettings ReadBackups");
  allow({kOperator, kAdmin, kCoordinator, kAgent}, "mainstay.v1.Agent",
        "Switchover Pause Resume Fence Unfence Restart Reload Backup EndBackupJob CheckUpgrade");
  allow({kAdmin, kCoordinator, kAgent}, "mainstay.v1.Agent",
        "Failover SetDurability Forget Reinit PrepareRestore RestoreData Broker Promote Demote Upgrade "
        "UndoUpgrade FinishUpgrade");
  allow({kViewer, kOperator, kAdmin}, "mainstay.v1.Coordinator",
        "ListClusters GetCluster WatchClusters History Why Logs GetConfig ListPlans FollowPlan ListBackups");
  allow({kOperator, kAdmin}, "mainstay.v1.Coordinator",
        "Switchover CancelPlan Pause Resume Restart Reload Fence Unfence Backup CheckUpgrade");
  allow({kAdmin}, "mainstay.v1.Coordinator",
        "Failover Reinitialize EditConfig Restore Promote Demote Upgrade UndoUpgrade FinishUpgrade");
  allow({kViewer, kOperator, kAdmin, kCoordinator, kAgent}, "grpc.health.v1.Health", "Check Watch");
  for (const char* service :
       {"grpc.reflection.v1.ServerReflection", "grpc.reflection.v1alpha.ServerReflection"})
    allow({kViewer, kOperator, kAdmin, kCoordinator, kAgent}, service, "ServerReflectionInfo");

  std::map<std::string, Roles> actual;
  for (const Right& r : Rights()) {
    Roles& roles = actual[r.method];
    for (const Role role : kRoles) {
      if (MayCall(role, r.method)) roles.insert(role);
    }
  }
  EXPECT_EQ(actual, expected);
}

// docs/SECURITY_MODEL.md shows the same table: a change of rights is read by whoever reviews it.
TEST(Rights, ThePageShowsThem) {
  std::vector<std::pair<std::string, std::string>> rows;  // who may, and the methods with just these rights
  for (const Right& r : Rights()) {
    std::string may;
    for (const Role role : kRoles) may += MayCall(role, r.method) ? " yes |" : " |";
    const std::string method =
        absl::StrCat("`", absl::StrReplaceAll(r.method + 1, {{"mainstay.v1.", ""}}), "`");
    const auto row =
        std::find_if(rows.begin(), rows.end(), [&](const auto& one) { return one.first == may; });
    if (row == rows.end()) {
      rows.emplace_back(may, method);
    } else {
      absl::StrAppend(&row->second, ", ", method);
    }
  }
  std::string table;
  for (const auto& [may, methods] : rows) absl::StrAppend(&table, "| ", methods, " |", may, "\n");
  const std::ifstream file("docs/SECURITY_MODEL.md");
  std::stringstream page;
  page << file.rdbuf();
  EXPECT_THAT(page.str(), HasSubstr(table)) << "put this into docs/SECURITY_MODEL.md:\n" << table;
}

TEST(Rights, WhatNobodyListedIsClosed) {
  for (const Role role : kRoles) {
    EXPECT_FALSE(MayCall(role, "/mainstay.v1.Agent/Explode"));
    EXPECT_FALSE(MayCall(role, "/mainstay.v1.Agent/GetStatus/"));
    EXPECT_FALSE(MayCall(role, ""));
  }
  for (const Right& r : Rights()) EXPECT_FALSE(MayCall(Role::kNone, r.method)) << r.method;
}

TEST(Rights, VerbsAreTheirMethods) {
  for (const VerbRow& row : VerbTable()) EXPECT_EQ(LeastRole(AgentMethod(row.verb)), row.role) << row.name;
  EXPECT_EQ(LeastRole(AgentMethod(AdminVerb::kPause)), Role::kOperator);
  EXPECT_EQ(LeastRole(AgentMethod(AdminVerb::kFailover)), Role::kAdmin);
  EXPECT_EQ(LeastRole("/mainstay.v1.Agent/Freeze"), Role::kAgent);
}

TEST(Identity, IsAUriWithThreeParts) {
  const Identity alice{"pg", Role::kOperator, "alice@example.com"};
  EXPECT_EQ(ParseIdentity("mainstay://pg/operator/alice@example.com"), alice);
  EXPECT_EQ(ParseIdentity(ToUri(alice)), alice);
  EXPECT_EQ(ParseIdentity("mainstay://*/viewer/x"), (Identity{"*", Role::kViewer, "x"}));
  for (const char* bad :
       {"", "mainstay://", "mainstay://pg/operator", "mainstay://pg/operator/", "mainstay://pg/operator/a/b",
        "mainstay://pg/root/a", "mainstay://PG/admin/a", "mainstay:///admin/a", "https://pg/admin/a",
        "mainstay://pg/admin/a b", "mainstay://*/agent/a", "mainstay://pg/none/a", "Mainstay://pg/admin/a"}) {
    EXPECT_EQ(ParseIdentity(bad), Identity()) << bad;
  }
  EXPECT_EQ(ParseIdentity("mainstay://pg/admin/" + std::string(65, 'a')), Identity());
}

CertificateNames Uris(std::vector<std::string> uris) {
  return {.common_name = "cn", .uris = std::move(uris)};
}

TEST(Identity, CountsInItsClusterOnly) {
  const Caller alice = Identify(Uris({"mainstay://pg/operator/alice"}), "pg", "agent.pg.mainstay");
  EXPECT_EQ(alice.role, Role::kOperator);
  EXPECT_EQ(alice.name, "alice");
  const Caller stranger = Identify(Uris({"mainstay://pg/admin/alice"}), "other", "agent.other.mainstay");
  EXPECT_EQ(stranger.role, Role::kNone);
  EXPECT_THAT(stranger.problem, HasSubstr("is for cluster pg; this is cluster other"));
  EXPECT_EQ(Identify(Uris({"mainstay://*/admin/root"}), "pg", "").role, Role::kAdmin);
  // A coordinator is for all clusters.
  EXPECT_EQ(Identify(Uris({"mainstay://*/viewer/v"}), "", "").role, Role::kViewer);
  EXPECT_EQ(Identify(Uris({"mainstay://pg/admin/alice"}), "", "").role, Role::kNone);
  // Of several the strongest that counts here.
  EXPECT_EQ(
      Identify(Uris({"mainstay://a/admin/x", "mainstay://pg/viewer/x", "mainstay://*/operator/y"}), "pg", "")
          .role,
      Role::kOperator);
}

TEST(Identity, DnsNamesSayTheSameForIssuersWithoutUris) {
  const auto who = [](std::vector<std::string> dns, const std::string& cluster, const std::string& member) {
    return Identify({.common_name = "cn", .dns = std::move(dns)}, cluster, member);
  };
  // The charts' certificates of before: members and administrators alike.
  EXPECT_EQ(who({"agent.pg.mainstay", "localhost"}, "pg", "agent.pg.mainstay").role, Role::kAgent);
  EXPECT_EQ(who({"db.example.com"}, "pg", "db.example.com").role, Role::kAgent);
  EXPECT_EQ(who({"agent.pg.mainstay"}, "other", "agent.other.mainstay").role, Role::kNone);
  EXPECT_EQ(who({"viewer.pg.mainstay"}, "pg", "agent.pg.mainstay").role, Role::kViewer);
  EXPECT_EQ(who({"Operator.Mainstay"}, "", "").role, Role::kOperator);
  EXPECT_EQ(who({"operator.pg.mainstay"}, "", "").role, Role::kNone);
  for (const char* bad :
       {"agent.mainstay", "*.pg.mainstay", "mainstay", "a.viewer.pg.mainstay", "viewer.pg.mainstay."})
    EXPECT_EQ(who({bad}, "pg", "agent.pg.mainstay").role, Role::kNone) << bad;
  // A URI is the last word, also one that cannot be read.
  EXPECT_EQ(
      Identify({.uris = {"mainstay://pg/viewer/v"}, .dns = {"agent.pg.mainstay"}}, "pg", "agent.pg.mainstay")
          .role,
      Role::kViewer);
  EXPECT_EQ(
      Identify({.uris = {"mainstay://pg/viewer"}, .dns = {"agent.pg.mainstay"}}, "pg", "agent.pg.mainstay")
          .role,
      Role::kNone);
  EXPECT_EQ(
      Identify({.uris = {"spiffe://x/y"}, .dns = {"agent.pg.mainstay"}}, "pg", "agent.pg.mainstay").role,
      Role::kAgent);
}

}  // namespace
}  // namespace mainstay::rpc
