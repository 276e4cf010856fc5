#include "lib/engine/postgres/pulse.h"

#include <utility>

#include "absl/strings/match.h"

namespace mainstay::engine::postgres {

bool IndicatesDamage(const std::string& state) {
  return state == "53100" || absl::StartsWith(state, "58") || absl::StartsWith(state, "XX");
}

void PulseSession::SetLogin(ConnectOptions login) {
  const std::lock_guard lock(mutex_);
  login_ = std::move(login);
}

election::Verdict PulseSession::Ask(MonoTime deadline) {
  constexpr char kCommit[] =
      "SELECT CASE WHEN NOT pg_catalog.pg_is_in_recovery()"
      " THEN pg_catalog.pg_logical_emit_message(true, 'mainstay', '') END";
  std::unique_lock lock(mutex_);
  const ConnectOptions login = login_;
  lock.unlock();
  if (login.empty()) return election::Verdict::kUnknown;
  Connection session(nullptr);
  absl::Status status = session.Connect(login, deadline);
  if (status.ok()) status = session.Query(kCommit, {}, deadline).status();
  if (status.ok()) return election::Verdict::kOk;
  const std::string state = SqlState(status);
  return state.empty() || IndicatesDamage(state) ? election::Verdict::kHung : election::Verdict::kSaturated;
}

}  // namespace mainstay::engine::postgres
