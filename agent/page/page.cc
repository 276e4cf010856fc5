#include "agent/page/page.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "agent/page/files.h"
#include "agent/page/wire.h"
#include "lib/base/json.h"
#include "lib/base/strings.h"
#include "lib/rpc/wire/json.h"

namespace mainstay::page {
namespace {

constexpr Duration kPatience = std::chrono::seconds(8);  // for members to answer Why
constexpr Duration kStoragePatience = std::chrono::seconds(60);
constexpr size_t kEventsAtATime = 500;
constexpr int kQuietRounds = 10;  // then a keepalive line, to detect closed connections
constexpr int kMaxDecisions = 200;

// Content Security Policy: no foreign resources, no inline scripts or styles, no framing.
constexpr char kPolicy[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; "
    "trusted-types 'none'";

http::Response File(const EmbeddedFile& file) {
  return {.content_type = file.type,
          .body = file.text,
          .headers = {{"Content-Security-Policy", kPolicy},
                      {"Referrer-Policy", "no-referrer"},
                      {"Cross-Origin-Opener-Policy", "same-origin"},
                      {"Cross-Origin-Resource-Policy", "same-origin"}},
          .compress = true};
}

http::Response JsonAnswer(std::string body) {
  return {.content_type = "application/json", .body = std::move(body) + "\n", .compress = true};
}

template <typename T>
rpc::CoordinatorInterface::Done<T> AsJson(http::Reply reply) {
  return [reply = std::move(reply)](const absl::StatusOr<T>& answer) {
    reply(answer.ok() ? JsonAnswer(rpc::MessageToJson(*answer, false)) : ErrorAnswer(answer.status()));
  };
}

int Limit(const http::Request& request, int most) {
  int limit = most;
  if (const auto text = request.Param("limit"); text && !absl::SimpleAtoi(*text, &limit)) limit = most;
  return std::clamp(limit, 1, most);
}

v1::ClusterRef RefOf(const http::Request& request) { return ToRef(request.Param("cluster").value_or("")); }

// One client of an event stream: its position, and for how many rounds nothing was sent.
struct Reader {
  std::shared_ptr<coordinator::Cursor> cursor;
  int quiet = 0;
};

// All clusters, then each one that changed.
std::function<void(http::Piece)> OverviewFeed(rpc::CoordinatorInterface* api) {
  v1::WatchClustersRequest request;
  request.set_members(true);
  auto reader = std::make_shared<Reader>();
  reader->cursor = std::make_shared<coordinator::Cursor>(request);
  return [api, reader](const http::Piece& piece) {
    api->Events(reader->cursor, kEventsAtATime,
                [reader, piece](const absl::StatusOr<std::vector<v1::ClusterEvent>>& events) {
                  if (!events.ok()) return piece(std::nullopt, false);
                  if (!events->empty()) {
                    reader->quiet = 0;
                    return piece(Event("clusters", Overview(*events)), events->size() >= kEventsAtATime);
                  }
                  if (++reader->quiet < kQuietRounds) return piece("", false);
                  reader->quiet = 0;
                  piece(": nothing new\n\n", false);
                });
  };
}

// Sends one cluster in every round, because positions, lags and lease margins change constantly.
std::function<void(http::Piece)> ClusterFeed(rpc::CoordinatorInterface* api, v1::ClusterRef ref) {
  return [api, ref = std::move(ref)](const http::Piece& piece) {
    v1::GetClusterRequest request;
    *request.mutable_cluster() = ref;
    request.set_statuses(true);
    api->Get(request, [piece](const absl::StatusOr<v1::GetClusterReply>& reply) {
      if (reply.ok()) return piece(Event("cluster", rpc::MessageToJson(*reply, false)), false);
      std::string text;
      AppendJsonString(&text, std::string(reply.status().message()));
      piece(Event("missing", absl::StrCat("{\"error\":", text, "}")), false);
    });
  };
}

std::string MethodNamed(const std::string& name) { return absl::StrCat("/mainstay.v1.Coordinator/", name); }

// The read-only endpoints, each with the gRPC method whose rights apply.
const std::map<std::string, const char*>& Readable() {
  static const auto* const kReadable = new std::map<std::string, const char*>{
      {"clusters", "ListClusters"}, {"cluster", "GetCluster"},   {"history", "History"},    {"why", "Why"},
      {"plans", "ListPlans"},       {"events", "WatchClusters"}, {"backups", "ListBackups"}};
  return *kReadable;
}

}  // namespace

void Page::Answer(const http::Request& request, http::Reply reply) const {
  if (request.path == "/livez" || request.path == "/readyz")
    return reply({.body = "ok\n"});  // answering shows that the loop runs
  const bool of_api = request.path.rfind("/api/", 0) == 0;
  const std::string what = of_api ? request.path.substr(sizeof("/api/") - 1) : "";
  const bool changes = what == "change" || what == "cancel";
  if (changes ? request.method != http::Method::kPost : !http::IsSafe(request.method)) {
    const char* allow = changes ? "POST" : "GET, HEAD";
    return reply({.status = 405, .body = absl::StrCat("only ", allow, "\n"), .headers = {{"Allow", allow}}});
  }
  if (what == "change") return Change(request, std::move(reply));
  if (what == "cancel") return Cancel(request, std::move(reply));
  if (what == "me") return Me(request, std::move(reply));
  if (of_api) return Read(request, what, std::move(reply));
  // Static files need no authentication: they hold no secrets, and the page must load to ask for a token.
  for (const EmbeddedFile& file : Files()) {
    if (request.path == file.path) return reply(File(file));
  }
  if (request.path == "/engines.js")
    return reply(File({"/engines.js", "text/javascript; charset=utf-8", EnginesScript().c_str()}));
  reply({.status = 404, .body = "not found; the page is /, its data /api/clusters\n"});
}

// Finds the caller's strongest role by authorizing one typical method per role.
void Page::Me(const http::Request& request, http::Reply reply) const {
  struct Round {
    std::string role, name;
    std::function<void(size_t)> next;
  };
  static constexpr std::pair<const char*, const char*> kRoles[] = {
      {"viewer", "ListClusters"}, {"operator", "Switchover"}, {"admin", "Failover"}};
  auto round = std::make_shared<Round>();
  round->next = [this, request, reply = std::move(reply), weak = std::weak_ptr<Round>(round)](size_t at) {
    const auto self = weak.lock();
    options_.authorize(request, MethodNamed(kRoles[at].second),
                       [this, self, at, reply](const absl::StatusOr<std::string>& name) {
                         if (name.ok()) {
                           self->role = kRoles[at].first;
                           self->name = *name;
                           if (at + 1 < std::size(kRoles)) return self->next(at + 1);
                         } else if (at == 0) {
                           return reply(ErrorAnswer(name.status()));
                         }
                         OrderedJson out = {{"name", self->name}, {"role", self->role}};
                         out["coordinator"] = options_.name;
                         out["version"] = options_.version;
                         reply(JsonAnswer(DumpJson(out)));
                       });
  };
  round->next(0);
}

void Page::Read(const http::Request& request, const std::string& what, http::Reply reply) const {
  const auto method = Readable().find(what);
  if (method == Readable().end())
    return reply(
        ErrorAnswer(absl::NotFoundError("not found; the endpoints are me, clusters, cluster, history, why, "
                                        "plans, backups, events, change, cancel")));
  options_.authorize(
      request, MethodNamed(method->second),
      [this, request, what, reply = std::move(reply)](const absl::StatusOr<std::string>& name) {
        name.ok() ? AnswerRead(request, what, reply) : reply(ErrorAnswer(name.status()));
      });
}

void Page::AnswerRead(const http::Request& request, const std::string& what, http::Reply reply) const {
  if (what == "events") return Events(request, reply);
  if (what == "clusters") {
    v1::ListClustersRequest list;
    list.set_page_size(Limit(request, coordinator::kMaxPage));
    list.set_page_token(request.Param("page").value_or(""));
    return options_.api->List(list, AsJson<v1::ListClustersReply>(std::move(reply)));
  }
  if (what == "cluster") {
    v1::GetClusterRequest get;
    *get.mutable_cluster() = RefOf(request);
    get.set_statuses(request.Param("statuses").has_value());
    return options_.api->Get(get, AsJson<v1::GetClusterReply>(std::move(reply)));
  }
  if (what == "history") {
    v1::HistoryRequest history;
    *history.mutable_cluster() = RefOf(request);
    return options_.api->History(history, AsJson<v1::HistoryReply>(std::move(reply)));
  }
  if (what == "why") {
    v1::CoordinatorWhyRequest why;
    *why.mutable_cluster() = RefOf(request);
    why.set_member(request.Param("member").value_or(""));
    why.set_limit(Limit(request, kMaxDecisions));
    return options_.api->Why(why, BootClock().Now() + kPatience,
                             AsJson<v1::CoordinatorWhyReply>(std::move(reply)));
  }
  if (what == "backups") {
    v1::ListBackupsRequest list;
    *list.mutable_cluster() = RefOf(request);
    return options_.api->ListBackups(list, BootClock().Now() + kStoragePatience,
                                     [reply = std::move(reply)](absl::StatusOr<v1::ListBackupsReply> answer) {
                                       if (answer.ok())
                                         answer->clear_catalog();  // compressed; the page does not use it
                                       AsJson<v1::ListBackupsReply>(reply)(answer);
                                     });
  }
  v1::ListPlansRequest plans;
  if (request.Param("cluster")) *plans.mutable_cluster() = RefOf(request);
  options_.api->ListPlans(plans, AsJson<v1::ListPlansReply>(std::move(reply)));
}

void Page::Change(const http::Request& request, http::Reply reply) const {
  if (const absl::Status status = CheckIntent(request); !status.ok()) return reply(ErrorAnswer(status));
  absl::StatusOr<ChangeRequest> change = ParseChange(request.body);
  if (!change.ok()) return reply(ErrorAnswer(change.status()));
  const std::string method = rpc::CoordinatorMethod(change->ask.verb);
  options_.authorize(request, method,
                     [this, change = *std::move(change),
                      reply = std::move(reply)](const absl::StatusOr<std::string>& name) mutable {
                       if (!name.ok()) return reply(ErrorAnswer(name.status()));
                       change.ask.actor = *name;
                       options_.api->Change(change.cluster, change.ask,
                                            [reply](const absl::StatusOr<coordinator::PlanStatus>& seen) {
                                              reply(seen.ok()
                                                        ? JsonAnswer(rpc::MessageToJson(seen->plan, false))
                                                        : ErrorAnswer(seen.status()));
                                            });
                     });
}

void Page::Cancel(const http::Request& request, http::Reply reply) const {
  if (const absl::Status status = CheckIntent(request); !status.ok()) return reply(ErrorAnswer(status));
  const absl::StatusOr<v1::CancelPlanRequest> cancel = ParseCancel(request.body);
  if (!cancel.ok()) return reply(ErrorAnswer(cancel.status()));
  options_.authorize(
      request, MethodNamed("CancelPlan"),
      [this, cancel = *cancel, reply = std::move(reply)](const absl::StatusOr<std::string>& name) {
        if (!name.ok()) return reply(ErrorAnswer(name.status()));
        options_.api->Cancel(cancel, *name, AsJson<v1::CancelPlanReply>(reply));
      });
}

void Page::Events(const http::Request& request, const http::Reply& reply) const {
  const bool one = request.Param("cluster").has_value();
  reply({.content_type = "text/event-stream",
         .body = ": mainstay\n\n",
         .feed = one ? ClusterFeed(options_.api, RefOf(request)) : OverviewFeed(options_.api)});
}

}  // namespace mainstay::page
