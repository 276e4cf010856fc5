#include "agent/http/router.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "agent/http/health_checks.h"
#include "agent/http/status_pages.h"

namespace mainstay::agent {

void Router::Answer(const http::Request& request, http::Reply reply) const {
  if (http::IsSafe(request.method) && parts_.extra_pages && parts_.extra_pages(request, reply)) return;
  std::string check;
  const Route* route = FindRoute(request.path, parts_.config->http.patroni, &check);
  if (route == nullptr && request.path == "/") {
    return reply(Landing(*parts_.api->Snapshot()));
  }
  if (route == nullptr) {
    return reply(
        {.status = 404, .body = "not found; try /livez /readyz /startupz /metrics /status /decisions\n"});
  }
  if (!AllowsMethod(*route, request.method)) {
    return reply({.status = 405,
                  .body = absl::StrCat("only ", AllowHeader(*route), "\n"),
                  .headers = {{"Allow", AllowHeader(*route)}}});
  }
  if (!http::IsSafe(request.method)) {
    http::Request plain = request;
    plain.path = route->path;  // without a slash at the end
    return parts_.changes->Answer(plain, std::move(reply));
  }
  if (request.method == http::Method::kOptions) {  // HAProxy's checks use only the status code
    reply = [reply = std::move(reply), allow = AllowHeader(*route)](http::Response response) {
      response.body.clear();
      response.headers.emplace_back("Allow", allow);
      reply(std::move(response));
    };
  }
  if (route->page == Page::kMetrics)
    return parts_.metrics->Answer(request, *parts_.api->Snapshot(), BootClock().Now(), parts_.counters(),
                                  reply);
  reply(ReadPage(*route, request, check));
}

http::Response Router::ReadPage(const Route& route, const http::Request& request,
                                const std::string& check) const {
  const auto view = parts_.api->Snapshot();
  const MonoTime now = BootClock().Now();
  switch (route.page) {
    case Page::kLive:
    case Page::kPatroniLiveness:
      return ProbeAnswer(request, "livez", check,
                         LiveChecks(*view, parts_.api->LoopTurnedAt(), now, kStalledAfter));
    case Page::kReady:
      return ProbeAnswer(request, "readyz", check, ReadyChecks(*view, *parts_.serving));
    case Page::kStart:
      return ProbeAnswer(request, "startupz", check, StartChecks(*view));
    case Page::kStatus:
      return StatusPage(request, *view, now, false);
    case Page::kDecisions:
      return StatusPage(request, *view, now, true);
    case Page::kMetrics:
      return {.status = 500};  // answered above
    default:
      return PatroniPage(route, request, parts_.facts(*view, now));
  }
}

}  // namespace mainstay::agent
