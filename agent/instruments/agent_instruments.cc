#include "agent/instruments/agent_instruments.h"

namespace mainstay::metrics {

void AgentInstruments::Write(Writer& w) const {
  renew_seconds.Write(w, "mainstay_lease_renew_duration_seconds", "Duration of a renewal of the lock.");
  renew_failures.Write(w, "mainstay_lease_renew_failures_total",
                       "Renewals of the lock that were not confirmed.");
  lock_requests.Write(w, "mainstay_api_requests_total", "Requests to the store of the lock.");
  w.Family("mainstay_lease_transitions_total", Type::kCounter, "How often this member acquired the lock.");
  w.Sample(transitions.Value());
  w.Family("mainstay_fence_kills_total", Type::kCounter,
           "How often the shim killed the database at its deadline.");
  w.Sample(fence_kills.Value());
  fence_seconds.Write(w, "mainstay_fence_latency_seconds",
                      "From the fence's deadline until every database process was dead.");
  role_changes.Write(w, "mainstay_role_changes_total", "Changes of this member's role.");
  w.Family("mainstay_last_transition_timestamp_seconds", Type::kGauge,
           "Last change of this member's role; 0: never.");
  w.Sample(last_transition.Value());
  switchover_seconds.Write(w, "mainstay_switchover_duration_seconds",
                           "From the request of a switchover to its end.");
  probe_seconds.Write(w, "mainstay_probe_duration_seconds", "How long a probe of the database took.");
  engine_operations.Write(w, "mainstay_engine_operations_total", "Operations on the database.");
  operation_seconds.Write(w, "mainstay_engine_operation_duration_seconds",
                          "Duration of completed operations.");
  phase_seconds.Write(
      w, "mainstay_phase_duration_seconds",
      "Time in a phase of the state machine; freezing, acquiring and opening make a failover.");
  decisions.Write(w, "mainstay_decisions_total", "Decisions by row of the state machine's table.");
  peer_calls.Write(w, "mainstay_peer_calls_total", "Calls to the agents of the other members.");
  admin_calls.Write(w, "mainstay_admin_calls_total", "Administrators' calls answered by this member.");
}

}  // namespace mainstay::metrics
