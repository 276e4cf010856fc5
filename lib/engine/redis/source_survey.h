// Asks the servers of the outside source what they are, and chooses the one to follow. It only reads.
//
// Thread rules: one thread at a time.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_SOURCE_SURVEY_H_
#define MAINSTAY_LIB_ENGINE_REDIS_SOURCE_SURVEY_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/election/event.h"
#include "lib/engine/redis/conf/site_users.h"
#include "lib/engine/redis/source_session.h"

namespace mainstay::engine::redis {

struct SourceAnswer {
  election::SourceReport report;
  MonoTime at;                        // when the survey began
  std::vector<std::string> failures;  // "address: why", of those that could not be asked
  int writable = 0;                   // how many of the servers are

  // Of the chosen server:
  std::string address;  // "": none could be asked
  Info info;
  Logins logins;
  bool holder = false;  // it accepts writes, or leads a Mainstay cluster
  int64_t min_replicas = 0;
  Forks forks;  // if it is Mainstay's
  // Unless it is Mainstay's:
  NamedValues parameters;  // a few
  bool returns = false;    // it has the login that a promotion of this cluster gave it
  int64_t sentinels = 0;   // that are connected to any of the servers, or were so just now

  const ReplicationFacts& replication() const { return *info.replication; }  // needs an address
  // Whether a link from here would be what lets the source satisfy min-replicas-to-write.
  bool WouldCount() const;
};
inline constexpr char kWouldCount[] =
    "the source has fewer replicas of its own than its min-replicas-to-write asks for, and this cluster must "
    "not count as one; bring them back, or lower that setting";

class SourceSurvey {
 public:
  explicit SourceSurvey(const Options& options) : options_(options) {}

  // `cluster_id`, `replid`: of the local data, if any. Of two primaries it prefers the one with that history.
  SourceAnswer Ask(const std::string& cluster_id, const std::string& replid, MonoTime deadline);
  SourceSession& session(const std::string& address) { return sessions_[address]; }

 private:
  absl::StatusOr<SourceAnswer> AskOne(const std::string& address, const std::string& cluster_id,
                                      MonoTime deadline);

  const Options& options_;
  std::map<std::string, SourceSession> sessions_;
  std::map<std::string, MonoTime> slow_until_;
  std::string chosen_;  // last time
  int64_t sentinels_ = 0;
  MonoTime sentinels_until_;
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_SOURCE_SURVEY_H_
