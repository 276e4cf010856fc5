// A standby's recurring query on the primary, spread over several probes so that none of them waits long.
//
// A SCRAM login costs the agent more CPU than five seconds of all its other work, so the session is kept
// between queries. It is closed when the primary runs short of connections: clients and pg_rewind need them.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_PRIMARY_POLLER_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_PRIMARY_POLLER_H_

#include <optional>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/engine/postgres/connection.h"

namespace mainstay::engine::postgres {

class PrimaryPoller {
 public:
  explicit PrimaryPoller(const Canceller* canceller) : session_(canceller) {}

  // Starts `sql` on `primary`, or continues it, for at most 20 ms. nullopt: not finished, call again.
  // A login or a query that takes longer than `timeout` fails.
  // The poller appends a column of its own to the result: ignore the last one.
  std::optional<absl::StatusOr<Rows>> Poll(const ConnectOptions& primary, const char* sql, Duration timeout,
                                           MonoTime deadline);
  // Also discards an unfinished query, whose answer would be out of date at the next call.
  void Close() { session_.Close(); }

 private:
  absl::StatusOr<Rows> Continue(const char* sql, MonoTime deadline);

  Connection session_;
  ConnectOptions primary_;
  MonoTime logged_in_at_;
  bool reused_ = false;  // the current query is not the session's first
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_PRIMARY_POLLER_H_
