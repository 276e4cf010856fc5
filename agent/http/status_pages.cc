#include "agent/http/status_pages.h"

#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "agent/patroni/requests.h"
#include "lib/base/wall_clock.h"
#include "lib/rpc/wire/convert.h"
#include "lib/rpc/wire/json.h"

namespace mainstay::agent {
namespace {

std::string LandingPage(const rpc::StatusView& view) {
  // Names are [a-z0-9-], checked by the configuration: nothing to escape.
  return absl::StrCat(
      "<!doctype html><title>Mainstay ", view.member, "</title><h1>Mainstay: ", view.cluster, "/",
      view.member,
      "</h1><ul><li><a href=\"/metrics\">/metrics</a><li><a href=\"/status\">/status</a>"
      "<li><a href=\"/decisions\">/decisions</a><li><a href=\"/livez?verbose\">/livez</a>"
      "<li><a href=\"/readyz?verbose\">/readyz</a><li><a href=\"/startupz?verbose\">/startupz</a></ul>\n");
}

}  // namespace

http::Response Landing(const rpc::StatusView& view) {
  return {.status = 200, .content_type = "text/html; charset=utf-8", .body = LandingPage(view)};
}

http::Response PatroniPage(const Route& route, const http::Request& request, const patroni::Facts& f) {
  const auto json = [](int status, std::string body) {
    return http::Response{
        .status = status, .content_type = "application/json", .body = std::move(body), .compress = true};
  };
  const auto or_502 = [&json](std::optional<std::string> body, const char* why) {
    return body ? json(200, *std::move(body)) : http::Response{.status = 502, .body = why};
  };
  switch (route.page) {
    case Page::kPatroniHealth: {
      const bool browser = absl::StrContains(request.accept, "text/html");
      if (browser && std::string(route.path) == "/") return Landing(f.view);
      return json(patroni::HealthCode(route.path, request, f).value_or(503), patroni::StatusDocument(f));
    }
    case Page::kPatroniReadiness: {
      const std::string why = patroni::NotReady(request, f);
      return {.status = why.empty() ? 200 : 503, .body = absl::StrCat(why.empty() ? "ready" : why, "\n")};
    }
    case Page::kPatroniStatus:
      return json(200, patroni::StatusDocument(f));
    case Page::kPatroniCluster:
      return json(200, patroni::ClusterDocument(f));
    case Page::kPatroniHistory:
      return json(200, patroni::HistoryDocument(f));
    case Page::kPatroniFailsafe:
      return or_502(patroni::FailsafeDocument(f), "failsafe is off, or the record is not known yet\n");
    case Page::kPatroniConfig: {
      http::Response out = or_502(patroni::ConfigDocument(f), "the cluster's record is not known yet\n");
      if (out.status == 200) out.headers = {{"ETag", patroni::ConfigTag(f)}};
      return out;
    }
    default:
      return {.status = 500};  // answered elsewhere
  }
}

http::Response StatusPage(const http::Request& request, const rpc::StatusView& view, MonoTime now,
                          bool decisions) {
  v1::Status status;
  rpc::ToProto(view, now, UnixMillis(), decisions, &status);
  const bool pretty = request.Param("pretty").has_value();
  const auto json = [pretty](const auto& message) {
    return http::Response{.status = 200,
                          .content_type = "application/json",
                          .body = rpc::MessageToJson(message, pretty) + "\n",
                          .compress = true};
  };
  if (!decisions) return json(status);
  v1::WhyReply why;
  why.set_member(status.member());
  why.mutable_decisions()->Swap(status.mutable_decisions());
  return json(why);
}

}  // namespace mainstay::agent
