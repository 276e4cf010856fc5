// The label of another member's pod, against a server that answers as told.
#include "agent/runtime/kube_pod_api.h"

#include "test/unit/kube/client_test.h"

namespace mainstay::kube {
namespace {

using ::testing::HasSubstr;

std::string PodWith(const std::string& role) {
  return Answer(
      200,
      R"({"kind":"Pod","metadata":{"name":"pg-1","resourceVersion":"7","uid":"u","labels":{"mainstay.io/role":")" +
          role + R"("}}})");
}

class PodApi : public KubeClient {
 protected:
  // PATCH is answered with the one, GET with the other.
  absl::Status RemoveRoleLabel(const std::string& patch, const std::string& get) {
    Serve([patch, get](FakeServer::Connection& c) {
      for (std::string r; !(r = c.Request()).empty();) c.Send(r.rfind("PATCH", 0) == 0 ? patch : get);
    });
    agent::KubePodApi api(&Make(), {.ns = "db", .pod = "pg-0", .uid = "u", .role_label = "mainstay.io/role"});
    return api.RemoveRoleLabel("pg-1", "primary", In(5s));
  }
};

TEST_F(PodApi, ARefusedLabelRemovalIsAnError) {
  const std::string refused = StatusAnswer(422, "Invalid");
  EXPECT_TRUE(RemoveRoleLabel(refused, PodWith("replica")).ok()) << "the patch tests for another value";
  EXPECT_TRUE(RemoveRoleLabel(refused, Answer(200, kObject)).ok()) << "no label at all";
  EXPECT_TRUE(RemoveRoleLabel(refused, StatusAnswer(404, "NotFound")).ok()) << "gone meanwhile";
  // A policy or a webhook says 422, too.
  EXPECT_THAT(std::string(RemoveRoleLabel(refused, PodWith("primary")).message()),
              HasSubstr("said by the server"));
  EXPECT_FALSE(RemoveRoleLabel(refused, StatusAnswer(500, "InternalError")).ok()) << "not known";
  EXPECT_FALSE(RemoveRoleLabel(StatusAnswer(403, "Forbidden"), PodWith("replica")).ok());
  EXPECT_TRUE(RemoveRoleLabel(PodWith("primary"), "").ok());
  EXPECT_TRUE(RemoveRoleLabel(StatusAnswer(404, "NotFound"), "").ok()) << "gone";
  EXPECT_FALSE(RemoveRoleLabel(Answer(404, "404 page not found"), "").ok()) << "a proxy's";
}

}  // namespace
}  // namespace mainstay::kube
