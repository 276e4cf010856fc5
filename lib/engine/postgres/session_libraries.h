// The libraries that new sessions load. A missing one fails the logins of clients, but not those of the agent.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_SESSION_LIBRARIES_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_SESSION_LIBRARIES_H_

#include <string>
#include <vector>

#include "lib/engine/postgres/connection.h"

namespace mainstay::engine::postgres {

struct SessionLibrary {
  std::string name;    // as LOAD takes it
  std::string set_by;  // "session_preload_libraries for the role app and 3 more"
};

std::string SessionLibrariesSql();
// `rows`: of that query. Each library comes once, however many roles and databases name it.
std::vector<SessionLibrary> SessionLibraries(const Rows& rows);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_SESSION_LIBRARIES_H_
