// What the section `tls` of the configuration means for the database server (docs/ENCRYPTION.md).
#ifndef MAINSTAY_LIB_ENGINE_MEMBER_TLS_H_
#define MAINSTAY_LIB_ENGINE_MEMBER_TLS_H_

#include <string>

namespace mainstay::engine {

struct MemberTls {
  // The member's files, for a server whose own TLS the user has not configured. Empty if it must not get them.
  std::string ca, cert, key;
  bool required = false;          // plain text from the network is refused
  std::string withheld_key = {};  // the member's key, if the server must not get it

  bool offered() const { return !cert.empty(); }
};

}  // namespace mainstay::engine

#endif  // MAINSTAY_LIB_ENGINE_MEMBER_TLS_H_
