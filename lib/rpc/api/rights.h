// Authorization: the caller's identity and role from its certificate, and one table of the roles that may
// call each method.
//
//   const CertificateNames alice = {.common_name = "alice", .uris = {"mainstay://pg/operator/alice"}};
//   const Caller who = Identify(alice, "pg", "");
//   if (!MayCall(who.role, "/mainstay.v1.Agent/Switchover")) ...
//
// A method without a row is denied to all (test/unit/rpc/rights_test.cc checks that every method has one).
// The admin verbs' rows follow from verb_table.cc; HTTP's changing requests use them too.
//
// An identity is a URI among a certificate's alternative names, mainstay://CLUSTER/ROLE/NAME; CLUSTER is *
// for all clusters of that authority. Issuers that cannot write URIs (Helm's functions) write a DNS name
// instead: ROLE.CLUSTER.mainstay, or ROLE.mainstay for all clusters; the common name is then the name. Older
// member certificates have that form: agent.CLUSTER.mainstay. If a certificate has mainstay:// URIs, its DNS
// names give no identity.
#ifndef MAINSTAY_LIB_RPC_API_RIGHTS_H_
#define MAINSTAY_LIB_RPC_API_RIGHTS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::rpc {

enum class Role : uint8_t {
  kNone = 0,
  kViewer = 1,       // reads
  kOperator = 2,     // also makes changes that cannot lose data
  kAdmin = 4,        // also makes changes that can lose data
  kCoordinator = 8,  // like an admin at agents; it authorizes its own callers
  kAgent = 16,       // a member: peer calls, and requests forwarded for users
};
inline constexpr Role kRoles[] = {Role::kViewer, Role::kOperator, Role::kAdmin, Role::kCoordinator,
                                  Role::kAgent};
const char* ToString(Role role);         // "viewer"
Role ParseRole(absl::string_view text);  // kNone: no such role

struct Right {
  const char* method;  // "/mainstay.v1.Agent/Switchover"
  uint8_t roles;       // bit mask of the allowed roles
};
const std::vector<Right>& Rights();
bool IsListed(absl::string_view method);
bool MayCall(Role role, absl::string_view method);
// The weakest user role that may call `method`; kAgent if none may.
Role LeastRole(absl::string_view method);

struct Identity {
  std::string cluster;  // "*" : all
  Role role = Role::kNone;
  std::string name;
  friend bool operator==(const Identity&, const Identity&) = default;
};
// Returns an empty Identity if `uri` is not a valid one.
Identity ParseIdentity(absl::string_view uri);
std::string ToUri(const Identity& identity);
// The identity as a DNS name, which carries role and cluster but no name.
std::string ToDns(const Identity& identity);

// Of a certificate that was verified.
struct CertificateNames {
  std::string common_name;
  std::vector<std::string> uris, dns;
};
std::vector<Identity> Identities(const CertificateNames& names);

struct Caller {
  Role role = Role::kNone;
  std::string name;
  std::string problem;  // with kNone: why the caller has no role here
};
// The caller's role in `cluster` ("": at a coordinator, where only identities for all clusters count). A
// certificate with the DNS name `member_name` and no mainstay:// URI counts as a member's; "": no such name.
Caller Identify(const CertificateNames& names, const std::string& cluster, const std::string& member_name);

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_API_RIGHTS_H_
