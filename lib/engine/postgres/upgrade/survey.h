// What a rehearsal of a major upgrade asks the running server, and the new one that has its schema.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_UPGRADE_SURVEY_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_UPGRADE_SURVEY_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/election/record.h"
#include "lib/engine/common/canceller.h"
#include "lib/engine/postgres/conf/options.h"
#include "lib/engine/postgres/connection.h"
#include "lib/engine/postgres/upgrade/estimate.h"

namespace mainstay::engine::postgres {

// A server on this member, for sessions of the superuser on any thread.
struct LocalServer {
  const Options& options;
  std::string socket_dir;
  int port = 0, major = 0;
  std::string role = options.superuser;

  absl::Status Connect(Connection* session, const std::string& database, MonoTime deadline) const;
  absl::StatusOr<std::vector<std::string>> Databases(const Canceller& canceller, MonoTime deadline) const;
};

struct UpgradeSurvey {
  std::string installer;            // see installer.h
  std::vector<std::string> initdb;  // options that give a new cluster the format of this one
  bool checksums = false;
  bool on_standby = false;
  int version = 0;                 // as server_version_num
  bool slots_on_standbys = false;  // they can have logical slots of their own
  std::string unused_hba_lines;    // an array of the numbers of those that this version complains of too
  UpgradeSizes sizes;
  int jobs = 2;                                   // databases at a time; see limits.h
  int64_t most_tables = 0;                        // of one database
  int64_t origins = 0;                            // the limit of replication origins to keep; 0: none
  std::optional<std::string> primarys_auto_conf;  // on a standby; the upgrade runs with that file
  std::string lost_settings;                      // a sentence about those that pg_upgrade drops; "": none
  std::vector<std::string> problems, notes;       // sentences
  // Database -> a collation that its indexes use, in words -> its version, or the hash of how it sorts.
  std::map<std::string, std::map<std::string, std::string>> collations;
};

absl::StatusOr<UpgradeSurvey> SurveyForUpgrade(const LocalServer& live, int new_major,
                                               const Canceller& canceller, MonoTime deadline);
// Adds the collations that `rehearsed` sorts differently, the lines of pg_hba.conf that it refuses, the objects that it
// finds stale, and the extensions that it could update. `dir`: its data directory.
absl::Status CompareRehearsed(const LocalServer& rehearsed, const std::string& dir,
                              const Canceller& canceller, MonoTime deadline, UpgradeSurvey* survey);
// Adds what the surveyed server cannot see: the primary's slots and prepared transactions, and the standbys' logical
// slots. A member that cannot be asked is a problem too.
absl::Status SurveyOtherMembers(const Options& options, const std::vector<election::Member>& members,
                                const Canceller& canceller, MonoTime deadline, UpgradeSurvey* survey);

// On a standby. A primary that does not answer is left to SurveyOtherMembers.
absl::Status FetchPrimarysSettings(const Options& options, const std::vector<election::Member>& members,
                                   const Canceller& canceller, MonoTime deadline, UpgradeSurvey* survey);

// A row of StaleObjectsSql.
struct StaleObject {
  std::string database, kind, name, reason;
  uint32_t file = 0;
  bool valid = true, exclusion = false;
  int64_t tablespace = 0;
  uint64_t bytes = 0;

  bool is_index() const { return kind == "index"; }
  std::string Label() const;  // "public.by_name in shop"
};
// `session`: with `database`, on the new version. The smallest come first.
absl::StatusOr<std::vector<StaleObject>> FindStaleObjects(Connection* session, const std::string& database,
                                                          int former_version, MonoTime deadline);
inline constexpr char kReviewRemedy[] =
    "Refresh materialized views, compute columns again with UPDATE, and check the rows against constraints "
    "and "
    "partition keys.";
inline constexpr size_t kMaxNamedInReport = 100;
// "a, b and 3 more"
std::string NameSome(const std::vector<std::string>& names, size_t at_most);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_UPGRADE_SURVEY_H_
