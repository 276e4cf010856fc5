#include "lib/rpc/api/rights.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "lib/base/strings.h"
#include "lib/rpc/api/token_authorizer.h"

namespace mainstay::rpc {
namespace {

constexpr char kScheme[] = "mainstay://";
constexpr char kAllClusters[] = "*";
constexpr size_t kMaxCluster = 40;
constexpr size_t kMaxName = 64;

constexpr uint8_t Bits(Role role) { return static_cast<uint8_t>(role); }
constexpr uint8_t kAdmins = Bits(Role::kAdmin);
constexpr uint8_t kOperators = kAdmins | Bits(Role::kOperator);
constexpr uint8_t kViewers = kOperators | Bits(Role::kViewer);
constexpr uint8_t kMembers = Bits(Role::kAgent);
// Roles that may forward a request for a user whom they authenticated.
constexpr uint8_t kForwarders = kMembers | Bits(Role::kCoordinator);

bool IsClusterName(absl::string_view s) {
  return !s.empty() && s.size() <= kMaxCluster && std::all_of(s.begin(), s.end(), [](char c) {
    return absl::ascii_islower(static_cast<unsigned char>(c)) ||
           absl::ascii_isdigit(static_cast<unsigned char>(c)) || c == '-';
  });
}

bool IsPersonName(absl::string_view s) {
  return !s.empty() && s.size() <= kMaxName && std::all_of(s.begin(), s.end(), [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '.' || c == '_' || c == '@';
  });
}

// A member belongs to one cluster.
bool MayBe(const Identity& i) {
  return i.role != Role::kNone &&
         (i.cluster == kAllClusters ? i.role != Role::kAgent : IsClusterName(i.cluster));
}

// "viewer.pg.mainstay", "viewer.mainstay"; nothing for every other name.
Identity FromDns(const std::string& name, const std::string& common_name) {
  const std::vector<std::string> parts = absl::StrSplit(absl::AsciiStrToLower(name), '.');
  Identity out;
  if (parts.size() < 2 || parts.size() > 3 || parts.back() != "mainstay") return out;
  out.role = ParseRole(parts[0]);
  out.cluster = parts.size() == 3 ? parts[1] : kAllClusters;
  out.name = common_name.empty() ? "unnamed" : Cut(common_name, 128);
  return MayBe(out) ? out : Identity();
}

}  // namespace

const char* ToString(Role role) {
  switch (role) {
    case Role::kNone:
      return "none";
    case Role::kViewer:
      return "viewer";
    case Role::kOperator:
      return "operator";
    case Role::kAdmin:
      return "admin";
    case Role::kCoordinator:
      return "coordinator";
    case Role::kAgent:
      return "agent";
  }
  return "none";
}

Role ParseRole(absl::string_view text) {
  for (const Role role : kRoles) {
    if (text == ToString(role)) return role;
  }
  return Role::kNone;
}

namespace {

// The rights to all methods but the admin verbs'.
constexpr Right kAgentRights[] = {
    // Calls between members.
    {"/mainstay.v1.Agent/Report", kMembers},
    {"/mainstay.v1.Agent/Freeze", kMembers},
    {"/mainstay.v1.Agent/Promise", kMembers},
    {"/mainstay.v1.Agent/BrokerFacts", kMembers},
    // Users' calls to an agent, direct or forwarded.
    {"/mainstay.v1.Agent/GetStatus", kViewers | kForwarders},
    {"/mainstay.v1.Agent/Watch", kViewers | kForwarders},
    {"/mainstay.v1.Agent/Why", kViewers | kForwarders},
    {"/mainstay.v1.Agent/ListMembers", kViewers | kForwarders},
    {"/mainstay.v1.Agent/TailLog", kViewers | kForwarders},
    {"/mainstay.v1.Agent/GetSettings", kViewers | kForwarders},
    {"/mainstay.v1.Agent/ReadBackups", kViewers | kForwarders},
};
constexpr Right kOtherRights[] = {
    // Users' calls to a coordinator.
    {"/mainstay.v1.Coordinator/ListClusters", kViewers},
    {"/mainstay.v1.Coordinator/GetCluster", kViewers},
    {"/mainstay.v1.Coordinator/WatchClusters", kViewers},
    {"/mainstay.v1.Coordinator/History", kViewers},
    {"/mainstay.v1.Coordinator/Why", kViewers},
    {"/mainstay.v1.Coordinator/Logs", kViewers},
    {"/mainstay.v1.Coordinator/GetConfig", kViewers},
    {"/mainstay.v1.Coordinator/ListPlans", kViewers},
    {"/mainstay.v1.Coordinator/FollowPlan", kViewers},
    {"/mainstay.v1.Coordinator/ListBackups", kViewers},
    {"/mainstay.v1.Coordinator/CancelPlan", kOperators},
    {"/mainstay.v1.Coordinator/EditConfig", kAdmins},
    // Services of every server.
    {"/grpc.health.v1.Health/Check", kViewers | kForwarders},
    {"/grpc.health.v1.Health/Watch", kViewers | kForwarders},
    {"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", kViewers | kForwarders},
    {"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", kViewers | kForwarders},
};

std::vector<Right> ListRights() {
  const auto users = [](const VerbRow& row) { return row.role == Role::kOperator ? kOperators : kAdmins; };
  std::vector<Right> out(std::begin(kAgentRights), std::end(kAgentRights));
  for (const VerbRow& row : VerbTable())
    out.push_back({AgentMethod(row.verb), static_cast<uint8_t>(users(row) | kForwarders)});
  for (const Right& right : kOtherRights) out.push_back(right);
  for (const VerbRow& row : VerbTable()) {
    if (const char* method = CoordinatorMethod(row.verb)) out.push_back({method, users(row)});
  }
  return out;
}

const Right* Find(absl::string_view method) {
  for (const Right& r : Rights()) {
    if (method == r.method) return &r;
  }
  return nullptr;
}

}  // namespace

const std::vector<Right>& Rights() {
  static const auto* const rights = new std::vector<Right>(ListRights());
  return *rights;
}

bool IsListed(absl::string_view method) { return Find(method) != nullptr; }

bool MayCall(Role role, absl::string_view method) {
  const Right* right = Find(method);
  return right != nullptr && (right->roles & Bits(role)) != 0;
}

Role LeastRole(absl::string_view method) {
  for (const Role role : {Role::kViewer, Role::kOperator, Role::kAdmin}) {
    if (MayCall(role, method)) return role;
  }
  return Role::kAgent;
}

std::string TokenOf(absl::string_view authorization) {
  constexpr absl::string_view kBearer = "Bearer ";
  if (!absl::StartsWithIgnoreCase(authorization, kBearer)) return "";
  return std::string(absl::StripAsciiWhitespace(authorization.substr(kBearer.size())));
}

Identity ParseIdentity(absl::string_view uri) {
  if (!absl::ConsumePrefix(&uri, kScheme)) return {};
  const std::vector<std::string> parts = absl::StrSplit(uri, '/');
  if (parts.size() != 3 || !IsPersonName(parts[2])) return {};
  Identity out{parts[0], ParseRole(parts[1]), parts[2]};
  return MayBe(out) ? out : Identity();
}

std::string ToUri(const Identity& i) {
  return absl::StrCat(kScheme, i.cluster, "/", ToString(i.role), "/", i.name);
}

std::string ToDns(const Identity& i) {
  return i.cluster == kAllClusters ? absl::StrCat(ToString(i.role), ".mainstay")
                                   : absl::StrCat(ToString(i.role), ".", i.cluster, ".mainstay");
}

std::vector<Identity> Identities(const CertificateNames& names) {
  std::vector<Identity> out;
  bool by_uri = false;
  for (const std::string& uri : names.uris) {
    if (!absl::StartsWith(uri, kScheme)) continue;
    by_uri = true;
    if (Identity one = ParseIdentity(uri); one.role != Role::kNone) out.push_back(std::move(one));
  }
  if (by_uri) return out;
  for (const std::string& dns : names.dns) {
    if (Identity one = FromDns(dns, names.common_name); one.role != Role::kNone)
      out.push_back(std::move(one));
  }
  return out;
}

Caller Identify(const CertificateNames& names, const std::string& cluster, const std::string& member_name) {
  const std::vector<Identity> all = Identities(names);
  const Identity* best = nullptr;  // the strongest that counts here
  for (const Identity& i : all) {
    const bool here = i.cluster == kAllClusters || (!cluster.empty() && i.cluster == cluster);
    if (here && (best == nullptr || i.role > best->role)) best = &i;
  }
  const bool by_uri = std::any_of(names.uris.begin(), names.uris.end(),
                                  [](const std::string& u) { return absl::StartsWith(u, kScheme); });
  if (!by_uri && !member_name.empty()) {
    for (const std::string& dns : names.dns) {
      if (absl::EqualsIgnoreCase(dns, member_name))
        return {Role::kAgent, names.common_name.empty() ? "mtls" : Cut(names.common_name, 128), ""};
    }
  }
  if (best != nullptr) return {best->role, best->name, ""};
  if (!all.empty()) {
    return {Role::kNone, all[0].name,
            cluster.empty() ? absl::StrCat("the caller's certificate is for cluster ", all[0].cluster,
                                           " alone; a coordinator requires one for all clusters")
                            : absl::StrCat("the caller's certificate is for cluster ", all[0].cluster,
                                           "; this is cluster ", cluster)};
  }
  return {Role::kNone, Cut(names.common_name, 128),
          absl::StrCat("the caller's certificate contains no role: it holds neither mainstay://",
                       cluster.empty() ? kAllClusters : cluster, "/ROLE/NAME nor the DNS name ",
                       member_name.empty() ? "ROLE.mainstay" : member_name)};
}

}  // namespace mainstay::rpc
