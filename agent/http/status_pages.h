// The read-only HTTP pages: /status, /decisions, and Patroni's documents and health checks.
#ifndef MAINSTAY_AGENT_HTTP_STATUS_PAGES_H_
#define MAINSTAY_AGENT_HTTP_STATUS_PAGES_H_

#include "agent/http/routes.h"
#include "agent/patroni/patroni.h"
#include "lib/base/time.h"
#include "lib/http/server.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::agent {

// The HTML page of links at "/".
http::Response Landing(const rpc::StatusView& view);
// The status as JSON; with `decisions`, only the decisions.
http::Response StatusPage(const http::Request& request, const rpc::StatusView& view, MonoTime now,
                          bool decisions);
// Answers a GET of one of Patroni's endpoints.
http::Response PatroniPage(const Route& route, const http::Request& request, const patroni::Facts& f);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_HTTP_STATUS_PAGES_H_
