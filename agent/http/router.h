// Routes each HTTP request (routes.h) to its probe, page or change. Call it on the loop's thread.
#ifndef MAINSTAY_AGENT_HTTP_ROUTER_H_
#define MAINSTAY_AGENT_HTTP_ROUTER_H_

#include <chrono>
#include <functional>
#include <string>
#include <utility>

#include "agent/config/config.h"
#include "agent/http/changes.h"
#include "agent/http/metrics_page.h"
#include "agent/http/routes.h"
#include "agent/patroni/patroni.h"
#include "lib/base/time.h"
#include "lib/http/server.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::agent {

// Liveness fails once the event loop has stalled for this long; it normally runs at least every heartbeat.
// The shim's deadline catches a stall much sooner than the kubelet's probe.
inline constexpr Duration kStalledAfter = std::chrono::seconds(10);

class Router {
 public:
  // The pointers must outlive the router. They are read at each request, so a reload applies at once.
  struct Parts {
    rpc::AgentInterface* api = nullptr;
    const Config* config = nullptr;
    const bool* serving = nullptr;  // false while the agent drains
    const MetricsPage* metrics = nullptr;
    HttpChanges* changes = nullptr;
    std::function<http::Counters()> counters;  // the HTTP server's
    std::function<patroni::Facts(const rpc::StatusView&, MonoTime)> facts;
    std::function<bool(const http::Request&, const http::Reply&)> extra_pages;  // ApiExtras::pages, or empty
  };
  explicit Router(Parts parts) : parts_(std::move(parts)) {}

  // Calls `reply` exactly once, immediately or later.
  void Answer(const http::Request& request, http::Reply reply) const;

 private:
  http::Response ReadPage(const Route& route, const http::Request& request, const std::string& check) const;

  const Parts parts_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_HTTP_ROUTER_H_
