// What every session of Mainstay fixes for itself, as `options` of its startup packet. There it is stronger
// than ALTER DATABASE ... SET, ALTER ROLE ... SET and postgresql.parameters: what people set for their
// applications must not keep Mainstay from its work (on a standby, for one, serializable transactions fail).
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_SESSION_OPTIONS_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_SESSION_OPTIONS_H_

#include <string>

namespace mainstay::engine::postgres {

// `major`: of the server, which refuses a session with a parameter that it does not know.
std::string SessionOptions(int major);

// What only a superuser may set, for its sessions. The other roles of Mainstay have it by ALTER ROLE ... SET
// (own_access.h).
std::string SuperuserOptions(int major);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_SESSION_OPTIONS_H_
