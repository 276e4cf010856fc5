// What a rehearsal of a major upgrade asks the running server, and the new one that has its schema.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_UPGRADE_SURVEY_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_UPGRADE_SURVEY_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/engine/common/canceller.h"
#include "lib/engine/postgres/conf/options.h"
#include "lib/engine/postgres/connection.h"

namespace mainstay::engine::postgres {

// A server on this member, for sessions of the superuser on any thread.
struct LocalServer {
  const Options& options;
  std::string socket_dir;
  int port = 0, major = 0;

  absl::Status Connect(Connection* session, const std::string& database, MonoTime deadline) const;
  absl::StatusOr<std::vector<std::string>> Databases(const Canceller& canceller, MonoTime deadline) const;
};

struct UpgradeSurvey {
  std::vector<std::string> initdb;  // options that give a new cluster the format of this one
  bool checksums = false;
  uint64_t catalog_bytes = 0, wal_segment = 0;
  std::vector<std::string> problems, notes;  // sentences
  // Database -> a collation that its indexes use, in words -> its version, or the hash of how it sorts.
  std::map<std::string, std::map<std::string, std::string>> collations;
};

absl::StatusOr<UpgradeSurvey> SurveyForUpgrade(const LocalServer& live, const Canceller& canceller,
                                               MonoTime deadline);
// Adds the collations that `rehearsed` sorts differently, and the extensions that it could update.
absl::Status CompareRehearsed(const LocalServer& rehearsed, int former_major, const Canceller& canceller,
                              MonoTime deadline, UpgradeSurvey* survey);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_UPGRADE_SURVEY_H_
