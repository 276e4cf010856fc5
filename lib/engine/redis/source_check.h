// Finds what would go wrong with a copy of the outside source on this member: for `mainstay source check`, and for
// the engine before its first copy. It changes nothing at the source.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_SOURCE_CHECK_H_
#define MAINSTAY_LIB_ENGINE_REDIS_SOURCE_CHECK_H_

#include <optional>
#include <string>
#include <vector>

#include "lib/engine/redis/source_survey.h"
#include "lib/engine/source_finding.h"

namespace mainstay::engine::redis {

struct LocalServer {
  ServerVersion version;                            // major 0: not known
  std::optional<std::vector<std::string>> modules;  // known only while it runs
};
LocalServer LocalServerOf(const Info& info);
// Asks the member's server, or else has its shim ask the program.
LocalServer AskLocalServer(const Options& options, MonoTime deadline);

// The applications' users as redis.users_file has them.
absl::StatusOr<Logins> ConfiguredLogins(const Settings& settings);

SourceCheckResult CheckSource(const Options& options, const Settings& settings, const LocalServer& local,
                              MonoTime deadline);

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_SOURCE_CHECK_H_
