// Mainstay's own metrics about a RabbitMQ node and its end-to-end probe. They do not depend on
// rabbitmq_prometheus, so they remain while the node is booting, paused, drained, hung or dead. Every family
// is always written; an unknown value has no sample.
//
//   instruments.Observe(probe.Check(deadline));
//   WriteNodeMetrics(facts, EvaluateHealth(facts), writer);  instruments.Write(writer);
//
// Durations are in seconds.
#ifndef MAINSTAY_LIB_RABBITMQ_PROBE_PROBE_METRICS_H_
#define MAINSTAY_LIB_RABBITMQ_PROBE_PROBE_METRICS_H_

#include <cstdint>

#include "lib/metrics/instruments.h"
#include "lib/rabbitmq/amqp/text/probe_status.h"
#include "lib/rabbitmq/probe/probe_state.h"

namespace mainstay::rabbitmq {

// What the end-to-end probe counted.
struct ProbeInstruments {
  void Observe(const amqp::Result& result);
  void Write(metrics::Writer& w) const;

  metrics::HistogramBy round_seconds{"path",
                                     {0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5}};
  metrics::Histogram confirm_seconds{{0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5}};
  metrics::CounterBy checks{{"outcome"}};   // ok | blocked | failed | skipped
  metrics::CounterBy failures{{"reason"}};  // amqp::Failure
  metrics::CounterBy closes{{"reason"}};    // of connections that ended between checks
  uint64_t stale_nacks = 0;
};

void WriteNodeMetrics(const Facts& facts, const NodeHealth& health, metrics::Writer& w);

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_PROBE_PROBE_METRICS_H_
