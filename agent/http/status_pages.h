// Pages of the HTTP port that tell what this member knows: /status, /decisions, and Patroni's documents.
#ifndef MAINSTAY_AGENT_HTTP_STATUS_PAGES_H_
#define MAINSTAY_AGENT_HTTP_STATUS_PAGES_H_

#include "agent/http/routes.h"
#include "agent/patroni/patroni.h"
#include "lib/base/time.h"
#include "lib/http/server.h"
#include "lib/rpc/port/port.h"

namespace mainstay::agent {

// The page for people at "/".
http::Response Landing(const rpc::StatusView& view);
// As JSON, with its decisions or them alone.
http::Response StatusPage(const http::Request& request, const rpc::StatusView& view, MonoTime now,
                          bool decisions);
// A page of Patroni's that only reads.
http::Response PatroniPage(const Route& route, const http::Request& request, const patroni::Facts& f);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_HTTP_STATUS_PAGES_H_
