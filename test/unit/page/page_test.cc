#include "agent/page/page.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agent/page/files.h"
#include "agent/page/wire.h"
#include "lib/rpc/api/rights.h"
#include "test/unit/coordinator/a_fleet.h"

namespace mainstay::page {
namespace {

using coordinator::AdminVerb;
using ::testing::HasSubstr;
using ::testing::Not;

// A coordinator that knows one healthy cluster and remembers what it was asked to do.
absl::Status NotAsked() { return absl::UnimplementedError("the page does not ask this"); }

class OneCluster : public rpc::CoordinatorInterface {
 public:
  OneCluster() { coordinator::ReportAll(&fleet, "pg", "b", 5, coordinator::At(0)); }
  MonoTime LoopTurnedAt() const override { return coordinator::At(1); }
  void List(v1::ListClustersRequest request, Done<v1::ListClustersReply> done) override {
    done(fleet.List(request, coordinator::At(1)));
  }
  void Get(v1::GetClusterRequest request, Done<v1::GetClusterReply> done) override {
    const auto key = fleet.Resolve(request.cluster());
    if (!key.ok()) return done(key.status());
    v1::GetClusterReply reply;
    *reply.mutable_summary() = fleet.Summary(*key, coordinator::At(1));
    done(reply);
  }
  void History(v1::HistoryRequest, Done<v1::HistoryReply> done) override { done(v1::HistoryReply()); }
  void Why(v1::CoordinatorWhyRequest, MonoTime, Done<v1::CoordinatorWhyReply> done) override {
    done(v1::CoordinatorWhyReply());
  }
  void ListPlans(v1::ListPlansRequest, Done<v1::ListPlansReply> done) override {
    done(absl::UnavailableError("this replica (c2) only reads: c1 makes changes; ask that one"));
  }
  void Plan(v1::FollowPlanRequest, Done<coordinator::PlanStatus> done) override {
    done(absl::NotFoundError(""));
  }
  void Events(std::shared_ptr<coordinator::Cursor> cursor, size_t limit,
              Done<std::vector<v1::ClusterEvent>> done) override {
    done(cursor->Next(fleet, coordinator::At(1), limit));
  }
  void ListBackups(v1::ListBackupsRequest request, MonoTime, Done<v1::ListBackupsReply> done) override {
    if (request.cluster().name() != "pg") return done(absl::FailedPreconditionError("no backups"));
    v1::ListBackupsReply reply;
    reply.add_backups()->set_id("20261224t001500z_7f3a");
    reply.set_catalog("packed");
    reply.set_where("file:///backups");
    done(reply);
  }
  void Change(v1::ClusterRef cluster, coordinator::PlanRequest ask,
              Done<coordinator::PlanStatus> done) override {
    changed = cluster.name();
    asked = std::move(ask);
    coordinator::PlanStatus seen;
    seen.plan.set_id(asked.meta.id());
    done(seen);
  }
  void Logs(std::shared_ptr<rpc::LogCursor>, Done<std::vector<v1::LogLine>> done) override {
    done(NotAsked());
  }
  void GetConfig(v1::GetConfigRequest, MonoTime, Done<v1::GetConfigReply> done) override { done(NotAsked()); }
  void EditConfig(v1::EditConfigRequest, std::string, MonoTime, Done<v1::EditConfigReply> done) override {
    done(NotAsked());
  }
  void Cancel(v1::CancelPlanRequest request, std::string, Done<v1::CancelPlanReply> done) override {
    changed = request.id();
    done(v1::CancelPlanReply());
  }

  coordinator::Fleet fleet;
  std::string changed;
  coordinator::PlanRequest asked;
};

class PageTest : public ::testing::Test {
 protected:
  http::Response Ask(http::Method method, const std::string& target, const std::string& body = "",
                     const std::string& intent = "change", const std::string& host = "localhost:7480") {
    http::Request request = *http::ParseTarget(target);
    request.method = method;
    request.peer = "127.0.0.1:40000";
    request.host = host;
    request.intent = intent;
    request.origin = origin;
    request.body = body;
    http::Response out;
    const Authorizer authorize = [this](const http::Request& r, const std::string& called,
                                        const Verdict& done) {
      judged = called;
      if (!rpc::IsListed(called)) return done(absl::InternalError(called + " is no row of rights.h"));
      if (!rpc::MayCall(role, called)) return done(absl::PermissionDeniedError("not for you"));
      MakeAuthorizer(nullptr)(r, called, done);
    };
    const Page page({.api = &api, .name = "c1", .version = "1.2", .authorize = authorize});
    page.Answer(request, [&out](http::Response response) { out = std::move(response); });
    return out;
  }
  http::Response Get(const std::string& target) { return Ask(http::Method::kGet, target); }
  http::Response Post(const std::string& target, const std::string& body) {
    return Ask(http::Method::kPost, target, body);
  }

  OneCluster api;
  rpc::Role role = rpc::Role::kAdmin;
  std::string judged;  // the method, last
  std::string origin;
};

constexpr char kSwitchover[] =
    R"({"cluster": "pg", "verb": "switchover", "id": "page-12345", "target": "a", "expected_epoch": 5})";

TEST_F(PageTest, ServesThePageWithItsPolicy) {
  const http::Response page = Get("/");
  EXPECT_EQ(page.status, 200);
  EXPECT_THAT(page.body, HasSubstr("<title>Mainstay</title>"));
  ASSERT_FALSE(page.headers.empty());
  EXPECT_THAT(page.headers[0].second, HasSubstr("default-src 'none'"));
  // Nothing from elsewhere, and nothing that the policy would refuse.
  for (const EmbeddedFile& file : Files()) {
    const std::string text = file.text;
    EXPECT_THAT(text, Not(HasSubstr("innerHTML"))) << file.path;
    EXPECT_THAT(text, Not(HasSubstr("https://"))) << file.path;
    EXPECT_THAT(text, Not(HasSubstr(" style=\""))) << file.path;
    EXPECT_EQ(Get(file.path).status, 200);
  }
  EXPECT_THAT(Get("/engines.js").body, HasSubstr("['rabbitmq', {hasPrimary: false, hasTimelines: false}]"));
  EXPECT_EQ(Get("/nonesuch.js").status, 404);
  EXPECT_EQ(Post("/", "").status, 405);
}

TEST_F(PageTest, ListsClusters) {
  EXPECT_THAT(Get("/api/clusters").body, HasSubstr("\"leader\":\"b\""));
  EXPECT_THAT(Get("/api/cluster?cluster=pg").body, HasSubstr("\"health\":\"ok\""));
  EXPECT_EQ(Get("/api/cluster?cluster=nonesuch").status, 404);
  EXPECT_THAT(Get("/api/me").body,
              HasSubstr("\"role\":\"admin\",\"coordinator\":\"c1\",\"version\":\"1.2\""));
  const http::Response plans = Get("/api/plans");
  EXPECT_EQ(plans.status, 503);
  EXPECT_THAT(plans.body, HasSubstr("c1 makes changes"));
  EXPECT_EQ(Get("/api/nonesuch").status, 404);
  const http::Response backups = Get("/api/backups?cluster=pg");
  EXPECT_THAT(backups.body, HasSubstr("\"id\":\"20261224t001500z_7f3a\""));
  EXPECT_THAT(backups.body, Not(HasSubstr("packed")));
  EXPECT_EQ(judged, "/mainstay.v1.Coordinator/ListBackups");
  EXPECT_EQ(Get("/api/backups?cluster=x").status, 409);
}

TEST_F(PageTest, StreamsAllThenChanges) {
  const http::Response stream = Get("/api/events");
  EXPECT_EQ(stream.content_type, "text/event-stream");
  ASSERT_TRUE(stream.feed);
  std::string got;
  const http::Piece take = [&got](const std::optional<std::string>& bytes, bool) {
    got = bytes.value_or("end");
  };
  stream.feed(take);
  EXPECT_THAT(got, HasSubstr("event: clusters\ndata: {\"clusters\":[{\"namespace\":\"\",\"name\":\"pg\""));
  EXPECT_THAT(got, HasSubstr("{\"name\":\"b\",\"role\":\"primary\",\"up\":true}"));
  EXPECT_THAT(got, HasSubstr("\"synced\":true}\n\n"));
  stream.feed(take);
  EXPECT_EQ(got, "");
  api.fleet.Failed(coordinator::AddressOf("pg", "c"), "gone");
  stream.feed(take);
  EXPECT_THAT(got, HasSubstr("\"health\":\"degraded\""));
  Get("/api/events?cluster=nonesuch").feed(take);
  EXPECT_THAT(got, HasSubstr("event: missing\n"));
}

TEST_F(PageTest, ChangesNeedAuthorization) {
  EXPECT_EQ(Post("/api/change", kSwitchover).status, 200);
  EXPECT_EQ(api.changed, "pg");
  EXPECT_EQ(api.asked.verb, AdminVerb::kSwitchover);
  EXPECT_EQ(api.asked.target, "a");
  EXPECT_EQ(api.asked.meta.expected_epoch(), 5);
  EXPECT_EQ(api.asked.actor, "local");
  api.changed.clear();
  role = rpc::Role::kViewer;
  EXPECT_THAT(Get("/api/me").body, HasSubstr("\"role\":\"viewer\""));
  EXPECT_EQ(Get("/api/clusters").status, 200);
  EXPECT_EQ(Post("/api/change", kSwitchover).status, 403);
  EXPECT_EQ(Post("/api/cancel", R"({"cluster": "pg", "id": "page-12345"})").status, 403);
  role = rpc::Role::kOperator;
  const http::Response denied =
      Post("/api/change", R"({"cluster": "pg", "verb": "reinit", "id": "page-12345", "members": ["a"]})");
  EXPECT_EQ(denied.status, 403);
  EXPECT_EQ(judged, "/mainstay.v1.Coordinator/Reinitialize");
  EXPECT_EQ(api.changed, "");
  EXPECT_EQ(Post("/api/cancel", R"({"cluster": "pg", "id": "page-12345"})").status, 200);
  EXPECT_EQ(api.changed, "page-12345");
}

TEST_F(PageTest, RefusesWhatAnotherSiteCouldSend) {
  EXPECT_EQ(Ask(http::Method::kPost, "/api/change", kSwitchover, "").status, 403);
  EXPECT_EQ(Ask(http::Method::kPost, "/api/change", kSwitchover, "change", "evil.example:7480").status, 403);
  EXPECT_EQ(Ask(http::Method::kGet, "/api/clusters", "", "", "evil.example").status, 403);
  EXPECT_EQ(Ask(http::Method::kGet, "/api/events", "", "", "").status, 403);
  EXPECT_EQ(Ask(http::Method::kGet, "/api/clusters", "", "", "[::1]:7480").status, 200);
  EXPECT_EQ(Ask(http::Method::kGet, "/api/clusters", "", "", "127.0.0.1.evil.example:7480").status, 403);
  EXPECT_EQ(Ask(http::Method::kGet, "/api/clusters", "", "", "127.0.0.1:7480").status, 200);
  origin = "http://evil.example";
  EXPECT_EQ(Post("/api/change", kSwitchover).status, 403);
  EXPECT_EQ(api.changed, "");
  origin = "http://localhost:7480";
  EXPECT_EQ(Post("/api/change", kSwitchover).status, 200);
  EXPECT_EQ(Get("/api/change").status, 405);
}

// By TLS somebody is known by a certificate or a token, never by where he is.
TEST(PageAccess, ByTls) {
  absl::StatusOr<std::string> name;
  const auto ask = [&name](rpc::TokenAuthorizer* tokens, bool tls, const std::string& authorization) {
    http::Request request;
    request.peer = tls ? "192.0.2.1:40000" : "192.0.2.1:1";
    request.host = "localhost";
    request.tls = tls;
    request.authorization = authorization;
    MakeAuthorizer(tokens)(request, "/mainstay.v1.Coordinator/Pause",
                           [&name](absl::StatusOr<std::string> n) { name = std::move(n); });
    return name.status().code();
  };
  class Ann : public rpc::TokenAuthorizer {
   public:
    void Authorize(std::string token, std::string, Done done) override {
      done(token == "secret" ? absl::OkStatus() : absl::UnauthenticatedError("nobody's"), "ann");
    }
    std::string NameOf(const std::string&) override { return "ann"; }
  } ann;
  EXPECT_EQ(ask(nullptr, false, ""), absl::StatusCode::kPermissionDenied);
  EXPECT_EQ(ask(nullptr, true, "Bearer secret"), absl::StatusCode::kUnauthenticated);
  EXPECT_EQ(ask(&ann, true, ""), absl::StatusCode::kUnauthenticated);
  EXPECT_EQ(ask(&ann, true, "Bearer guess"), absl::StatusCode::kUnauthenticated);
  EXPECT_EQ(ask(&ann, true, "Bearer secret"), absl::StatusCode::kOk);
  EXPECT_EQ(*name, "ann");
}

TEST(PageWire, SaysWhatIsWrong) {
  const auto problem = [](const std::string& body) {
    return std::string(ParseChange(body).status().message());
  };
  EXPECT_THAT(problem("{"), HasSubstr("JSON"));
  EXPECT_THAT(problem("{}"), HasSubstr("request.cluster"));
  EXPECT_THAT(problem(R"({"cluster": "pg", "verb": "explode", "id": "x"})"),
              HasSubstr("explode is none of switchover, failover"));
  EXPECT_THAT(problem(R"({"cluster": "pg", "verb": "pause", "id": "x", "dry_run": 1})"),
              HasSubstr("dry_run"));
}

}  // namespace
}  // namespace mainstay::page
