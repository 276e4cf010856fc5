// The checks of /livez, /readyz and /startupz, as pure functions of a view.
// The checks by role (/primary, /replica) are HealthCode in agent/patroni/patroni.h.
#ifndef MAINSTAY_AGENT_HTTP_HEALTH_CHECKS_H_
#define MAINSTAY_AGENT_HTTP_HEALTH_CHECKS_H_

#include <string>
#include <vector>

#include "lib/base/time.h"
#include "lib/http/server.h"
#include "lib/rpc/port/port.h"

namespace mainstay::agent {

struct Check {
  std::string name;
  bool ok = false;
  std::string why;  // "" : withheld
};

// Alive: the loop turns and the shim answers. Nothing else: neither lock nor peers nor database may get the
// agent killed. `stalled_after`: how long the loop may stand still.
std::vector<Check> LiveChecks(const rpc::StatusView& view, MonoTime loop_turned_at, MonoTime now,
                              Duration stalled_after);
// Ready: this member can serve in its role: its database runs, and as a replica it follows somebody.
std::vector<Check> ReadyChecks(const rpc::StatusView& view, bool serving);
// Started: the lock was read and the database was looked at once.
std::vector<Check> StartChecks(const rpc::StatusView& view);

bool AllOk(const std::vector<Check>& checks);
// What a probe answers, in the style of Kubernetes' API server: "ok", or a line a check ("[+]loop ok") when
// it is asked for (?verbose) or one failed. ?exclude=loop leaves a check out, `check` ("/livez/loop") looks
// at one alone. Codes: 200, 503, and 404 for a check that there is not.
http::Response ProbeAnswer(const http::Request& request, const std::string& page, const std::string& check,
                           const std::vector<Check>& checks);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_HTTP_HEALTH_CHECKS_H_
