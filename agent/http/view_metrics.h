// The mainstay_* Prometheus metrics derived from the status view: role, lease, replication lag, lost writes,
// archive and backups.
#ifndef MAINSTAY_AGENT_HTTP_VIEW_METRICS_H_
#define MAINSTAY_AGENT_HTTP_VIEW_METRICS_H_

#include "lib/base/time.h"
#include "lib/metrics/metrics.h"
#include "lib/rpc/api/status_view.h"

namespace mainstay::agent {

void WriteViewMetrics(const rpc::StatusView& view, MonoTime now, metrics::Writer& w);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_HTTP_VIEW_METRICS_H_
