// libpq takes every connection option that a caller leaves out from the environment, and prefers PGPASSWORD
// to the password file. Variables that were set for psql or for an image's entry point would therefore
// redirect or break Mainstay's connections.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_LIBPQ_ENVIRONMENT_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_LIBPQ_ENVIRONMENT_H_

namespace mainstay::engine::postgres {

// Removes PGPASSWORD, PGHOST and all their like from this process, except those that only tighten TLS,
// such as PGSSLMODE=verify-full. Call it before the first thread starts.
void ClearLibpqEnvironment();

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_LIBPQ_ENVIRONMENT_H_
