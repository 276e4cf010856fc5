// Finds out whether the commits of clients wait for standbys. The probe's own commit cannot tell, because it
// must not wait. So the WAL position of one probe is remembered until the synchronous standbys have confirmed
// it, by the rule that the server applies to a commit.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_SQL_COMMIT_WATCH_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_SQL_COMMIT_WATCH_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/time.h"
#include "lib/engine/engine.h"

namespace mainstay::engine::postgres {

// What one probe of a primary saw.
struct CommitFacts {
  std::string sync_names;     // synchronous_standby_names, as in force
  uint64_t flushed = 0;       // the primary's WAL position
  bool remote_apply = false;  // commits wait for replay, not only for the flush
};

class CommitWatch {
 public:
  // Longer than standbys need to reconnect after a promotion or a restart.
  static constexpr Duration kLongestWait = std::chrono::seconds(5);

  // Returns the warning, or "" if a commit would not have waited for kLongestWait.
  std::string Observe(const CommitFacts& facts, const std::vector<Details::Replica>& replicas, MonoTime now);
  void Forget() { unconfirmed_.reset(); }  // the server stops, or changes its role

 private:
  struct Mark {
    uint64_t position = 0;
    MonoTime since;
  };
  std::optional<Mark> unconfirmed_;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_SQL_COMMIT_WATCH_H_
