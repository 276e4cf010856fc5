// Kubernetes' liveness, readiness and startup probes (/livez, /readyz, /startupz), as pure functions of a
// view. The checks by role (/primary, /replica) are HealthCode in agent/patroni/patroni.h.
#ifndef MAINSTAY_AGENT_HTTP_HEALTH_CHECKS_H_
#define MAINSTAY_AGENT_HTTP_HEALTH_CHECKS_H_

#include <string>
#include <vector>

#include "lib/base/time.h"
#include "lib/http/server.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::agent {

struct Check {
  std::string name;
  bool ok = false;
  std::string why;  // "" : withheld
};

// Liveness: the event loop runs and the shim answers (RabbitMQ: and the node is live). Trouble with the lock,
// peers, PostgreSQL or Redis must not get the agent killed. `stalled_after`: how long the loop may stall.
std::vector<Check> LiveChecks(const rpc::StatusView& view, MonoTime loop_turned_at, MonoTime now,
                              Duration stalled_after);
// Readiness: the database runs, and accepts writes as a primary or streams as a replica.
std::vector<Check> ReadyChecks(const rpc::StatusView& view, bool serving);
// Startup: the lock was read and the database was probed once.
std::vector<Check> StartChecks(const rpc::StatusView& view);

bool AllOk(const std::vector<Check>& checks);
// Formats a probe's response like Kubernetes' API server: "ok", or one line per check ("[+]loop ok") with
// ?verbose or after a failure. ?exclude=loop skips a check; `check` ("/livez/loop") selects a single one.
// Codes: 200, 503, and 404 for an unknown check.
http::Response ProbeAnswer(const http::Request& request, const std::string& page, const std::string& check,
                           const std::vector<Check>& checks);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_HTTP_HEALTH_CHECKS_H_
