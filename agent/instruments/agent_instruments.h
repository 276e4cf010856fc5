// The agent's own Prometheus counters and histograms (lease renewal, failover phases, role changes). The
// driver updates them, and agent/http writes them to /metrics.
//
// Thread rules: loop only.
#ifndef MAINSTAY_AGENT_INSTRUMENTS_AGENT_INSTRUMENTS_H_
#define MAINSTAY_AGENT_INSTRUMENTS_AGENT_INSTRUMENTS_H_

#include <prometheus/counter.h>
#include <prometheus/gauge.h>

#include "lib/metrics/instruments.h"

namespace mainstay::metrics {

struct AgentInstruments {
  Histogram renew_seconds{{0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.25, 0.5, 1, 2, 5}};
  CounterBy renew_failures{{"reason"}};          // conflict | notfound | unknown | unreadable
  CounterBy lock_requests{{"verb", "outcome"}};  // read | create | update
  prometheus::Counter transitions;               // times that this member acquired the lock
  prometheus::Counter fence_kills;               // kills at the deadline that the shim reported
  Histogram fence_seconds{{0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.5, 1, 2}};
  CounterBy role_changes{{"from", "to", "reason"}};
  prometheus::Gauge last_transition;  // Unix time of the last change of role; 0: never
  Histogram switchover_seconds{{0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10}};
  Histogram probe_seconds{{0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.5, 1, 5}};
  CounterBy engine_operations{{"operation", "outcome"}};
  // The breakdown of a failover: the time spent in each phase of the state machine, and in each operation.
  HistogramBy phase_seconds{"phase", {0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30}};
  HistogramBy operation_seconds{"operation", {0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30}};
  CounterBy decisions{{"row"}};
  CounterBy peer_calls{{"call", "outcome"}};  // report | freeze | promise; ok | unavailable | timeout | error
  CounterBy admin_calls{{"verb", "status"}};

  void Write(Writer& w) const;
  // For the page that lists all families with their labels.
  template <typename Visit>
  void ForEachCounter(Visit visit) {
    for (CounterBy* c : {&renew_failures, &lock_requests, &role_changes, &engine_operations, &decisions,
                         &peer_calls, &admin_calls}) {
      visit(*c);
    }
  }
};

}  // namespace mainstay::metrics

#endif  // MAINSTAY_AGENT_INSTRUMENTS_AGENT_INSTRUMENTS_H_
