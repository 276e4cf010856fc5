// Puts the time into a primary's replication stream after writes (stream_scanner.h), so it survives a failover
// with them. A shard channel reaches no subscriber of a pattern, and works when writes are refused.
//
// Thread rules: Tick and Leave on one thread, the others on any. Errors: those of the server.
#ifndef MAINSTAY_LIB_BACKUP_REDIS_SERVER_TIME_MARKER_H_
#define MAINSTAY_LIB_BACKUP_REDIS_SERVER_TIME_MARKER_H_

#include <cstdint>
#include <mutex>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "lib/backup/redis/layout.h"
#include "lib/backup/redis/server/replica_link.h"

namespace mainstay::backup::redis {

inline constexpr int64_t kMarkIntervalMs = 100;

struct PrimaryState {
  Origin origin;  // without an id: this server is not known to be the primary
  std::string run_id;
  engine::redis::ReplicationFacts replication;  // a few seconds old
  uint64_t used_memory = 0;
  // All writes until `complete_ms`, and a mark after them, lie before `marked`.
  uint64_t marked = 0;
  int64_t complete_ms = 0;
  MonoTime marked_at;
};

class TimeMarker {
 public:
  TimeMarker(Source own, const engine::Canceller* canceller) : own_(std::move(own)), connection_(canceller) {}

  absl::Status Tick();  // every kMarkIntervalMs on the primary
  void Leave();         // this member is not the primary
  PrimaryState state() const;

 private:
  absl::Status Identify(MonoTime deadline);
  absl::Status Mark(MonoTime deadline);

  const Source own_;
  engine::redis::Connection connection_;
  MonoTime identified_at_, ticked_at_;
  uint64_t quiet_offset_ = 0;  // the server's, if nothing is written after the last mark

  mutable std::mutex mutex_;  // guards `state_`; Tick reads it without
  PrimaryState state_;
};

}  // namespace mainstay::backup::redis

#endif  // MAINSTAY_LIB_BACKUP_REDIS_SERVER_TIME_MARKER_H_
