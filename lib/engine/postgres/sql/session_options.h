// The settings that every Mainstay session pins in the `options` of its startup packet. They override ALTER
// DATABASE ... SET, ALTER ROLE ... SET and postgresql.parameters, so that settings meant for applications
// cannot break Mainstay (serializable transactions, for example, fail on a standby).
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_SQL_SESSION_OPTIONS_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_SQL_SESSION_OPTIONS_H_

#include <string>

namespace mainstay::engine::postgres {

// `major`: of the server, which refuses a session with a parameter that it does not know.
std::string SessionOptions(int major);

// What only a superuser may set, for its sessions. The other roles of Mainstay have it by ALTER ROLE ... SET
// (own_access.h).
std::string SuperuserOptions(int major);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_SQL_SESSION_OPTIONS_H_
