// Who somebody is by a certificate, and what a role may do: one table for every method that our servers have.
//
//   const CertificateNames alice = {.common_name = "alice", .uris = {"mainstay://pg/operator/alice"}};
//   const Caller who = Identify(alice, "pg", "");
//   if (!MayCall(who.role, "/mainstay.v1.Agent/Switchover")) ...
//
// A method without a row is closed to everybody (test/unit/rpc/rights_test.cc asks the descriptors). HTTP's
// changing requests use the rows of the same verbs.
//
// An identity is a URI among a certificate's alternative names, mainstay://CLUSTER/ROLE/NAME; CLUSTER is *
// for all clusters of that authority. Issuers that cannot write URIs (Helm's functions) write a DNS name
// instead: ROLE.CLUSTER.mainstay, or ROLE.mainstay for all clusters; the common name is then the name. The
// members' certificates of before were of that kind: agent.CLUSTER.mainstay. A certificate with URIs counts
// by them alone.
//
// Errors: data. Units: none.
#ifndef MAINSTAY_LIB_RPC_PORT_RIGHTS_H_
#define MAINSTAY_LIB_RPC_PORT_RIGHTS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "lib/rpc/port/port.h"

namespace mainstay::rpc {

enum class Role : uint8_t {
  kNone = 0,
  kViewer = 1,       // reads
  kOperator = 2,     // and changes what loses nothing
  kAdmin = 4,        // and what can lose data
  kCoordinator = 8,  // at agents like an admin: it asked its own callers
  kAgent = 16,       // a member: its peers' questions, too, and everything that it hands on for people
};
inline constexpr Role kRoles[] = {Role::kViewer, Role::kOperator, Role::kAdmin, Role::kCoordinator,
                                  Role::kAgent};
const char* ToString(Role role);         // "viewer"
Role ParseRole(absl::string_view text);  // kNone: no such role

struct Right {
  const char* method;  // "/mainstay.v1.Agent/Switchover"
  uint8_t roles;       // bits of those that may
};
const std::vector<Right>& Rights();
bool IsListed(absl::string_view method);
bool MayCall(Role role, absl::string_view method);
// The agent's method of a verb: "/mainstay.v1.Agent/SetDurability".
std::string MethodOf(AdminVerb verb);
// The weakest role of a person that may: for messages.
Role LeastRole(absl::string_view method);

struct Identity {
  std::string cluster;  // "*" : all
  Role role = Role::kNone;
  std::string name;
  friend bool operator==(const Identity&, const Identity&) = default;
};
// Nothing: it is none, or malformed.
Identity ParseIdentity(absl::string_view uri);
std::string ToUri(const Identity& identity);
// The DNS name that says the same of an identity, but for its name.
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
  std::string problem;  // of kNone: why it is nobody here
};
// Who that is in `cluster` ("" : at a coordinator, where only identities for all clusters count).
// `member_name`: the DNS name that is taken for a member's, whatever it says; "" : none.
Caller Identify(const CertificateNames& names, const std::string& cluster, const std::string& member_name);

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_PORT_RIGHTS_H_
