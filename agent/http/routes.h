// The table of all HTTP endpoints: path, methods, and a description for docs/ENDPOINTS.md, which a test
// compares with this table.
#ifndef MAINSTAY_AGENT_HTTP_ROUTES_H_
#define MAINSTAY_AGENT_HTTP_ROUTES_H_

#include <string>
#include <vector>

#include "lib/http/server.h"

namespace mainstay::agent {

enum class Page : uint8_t {
  kLive,
  kReady,
  kStart,
  kMetrics,
  kStatus,
  kDecisions,
  kPatroniHealth,     // by patroni::HealthCode
  kPatroniLiveness,   // as kLive
  kPatroniReadiness,  // by patroni::NotReady
  kPatroniStatus,
  kPatroniCluster,
  kPatroniHistory,
  kPatroniConfig,
  kPatroniFailsafe,
  kPatroniChange,  // only changing methods
};

struct Route {
  const char* path;
  const char* methods;  // space-separated, in the order GET POST PUT PATCH DELETE; GET implies HEAD, OPTIONS
  Page page;
  const char* codes;
  const char* says;  // the description in the docs
  bool patroni() const { return page >= Page::kPatroniHealth; }
};

const std::vector<Route>& Routes();
// Ignores trailing slashes. For "/livez/shim", returns /livez and sets `check` to "shim".
// Returns null for an unknown path.
const Route* FindRoute(std::string path, bool patroni, std::string* check);
bool AllowsMethod(const Route& route, http::Method method);
std::string AllowHeader(const Route& route);  // "GET, HEAD, OPTIONS, PATCH, PUT"
// The tables of docs/ENDPOINTS.md, as Markdown.
std::string RoutesAsMarkdown();

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_HTTP_ROUTES_H_
