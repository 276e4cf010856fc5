#include "lib/engine/postgres/primary_poller.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/base/result.h"

namespace mainstay::engine::postgres {
namespace {

constexpr Duration kPollSlice = std::chrono::milliseconds(20);
// Only a login shows whether the primary still accepts this member's password.
constexpr Duration kSessionLifetime = std::chrono::minutes(5);

// Appends a column: whether a quarter of max_connections is free. Background processes count too, which errs
// towards closing. A separate query would not finish within kPollSlice on a slow link.
std::string WithSpareConnections(const char* sql) {
  return absl::StrCat(
      "SELECT q.*, (SELECT pg_catalog.count(*) OPERATOR(pg_catalog.<)"
      " (pg_catalog.current_setting('max_connections')::pg_catalog.int4 OPERATOR(pg_catalog.*) 0.75)"
      " FROM pg_catalog.pg_stat_get_backend_idset()) FROM (",
      sql, ") q");
}

bool HasSpareConnections(const Rows& rows) {
  return rows.truth(0, static_cast<int>(rows.names().size()) - 1);
}

// Without them the session of a standby whose machine died would hold its connection for two hours.
ConnectOptions WithServerKeepalives(ConnectOptions options) {
  for (auto& [key, value] : options) {
    if (key == "options")
      absl::StrAppend(&value, " -c tcp_keepalives_idle=10 -c tcp_keepalives_interval=2",
                      " -c tcp_keepalives_count=3 -c tcp_user_timeout=16000");
  }
  return options;
}

}  // namespace

std::optional<absl::StatusOr<Rows>> PrimaryPoller::Poll(const ConnectOptions& primary, const char* sql,
                                                        Duration timeout, MonoTime deadline) {
  const MonoTime now = BootClock().Now();
  const MonoTime soon = std::min(deadline, now + kPollSlice);
  if (primary != primary_) {
    session_.Close();
    primary_ = primary;
  }
  absl::StatusOr<Rows> rows = Continue(sql, soon);
  // The server may have ended the idle session: idle_session_timeout, pg_terminate_backend, a restart.
  if (!rows.ok() && reused_ && !absl::IsDeadlineExceeded(rows.status()) &&
      !absl::IsCancelled(rows.status())) {
    session_.Close();
    rows = Continue(sql, soon);
  }
  if (absl::IsDeadlineExceeded(rows.status()) && now - session_.busy_since() < timeout) return std::nullopt;
  if (session_.LoginWaits()) return rows;  // keepalives end it if the server is gone
  if (!rows.ok() || now - logged_in_at_ > kSessionLifetime || !HasSpareConnections(*rows)) session_.Close();
  return rows;
}

absl::StatusOr<Rows> PrimaryPoller::Continue(const char* sql, MonoTime deadline) {
  if (session_.busy()) return session_.Await(deadline);
  reused_ = session_.open();
  if (!reused_) {
    if (!session_.connecting()) MAINSTAY_RETURN_IF_ERROR(session_.Begin(WithServerKeepalives(primary_)));
    MAINSTAY_RETURN_IF_ERROR(session_.AwaitConnected(deadline));
    logged_in_at_ = BootClock().Now();
  }
  return session_.Query(WithSpareConnections(sql).c_str(), {}, deadline);
}

}  // namespace mainstay::engine::postgres
