#include "lib/kube/rights.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/json_object.h"

namespace mainstay::kube {
namespace {

std::string WithSubresource(const Resource& r) {
  return absl::StrCat(r.plural, r.subresource.empty() ? "" : "/", r.subresource);
}

}  // namespace

std::string Describe(const Right& right) {
  const Resource& r = right.resource;
  return absl::StrCat(right.verb, " ", WithSubresource(r), r.name.empty() ? "" : " ", r.name,
                      r.ns.empty() ? "" : " in namespace ", r.ns);
}

std::string RuleOf(const Right& right) {
  const Resource& r = right.resource;
  const std::string names = r.name.empty() ? "" : absl::StrCat("resourceNames: ['", r.name, "'], ");
  return absl::StrCat("{apiGroups: ['", r.group, "'], resources: [", WithSubresource(r), "], ", names,
                      "verbs: [", right.verb, "]}");
}

void AddRule(const Right& right, Error* error) {
  if (error->code == 403 && absl::StrContains(error->message, absl::StrCat(" cannot ", right.verb, " ")))
    absl::StrAppend(&error->message, "; add the rule ", RuleOf(right));
}

Json AccessReview(const Right& right) {
  const Resource& r = right.resource;
  Json review =
      SortedObject({{"apiVersion", "authorization.k8s.io/v1"}, {"kind", "SelfSubjectAccessReview"}});
  review["spec"]["resourceAttributes"] = SortedObject({{"verb", right.verb},
                                                       {"group", r.group},
                                                       {"resource", r.plural},
                                                       {"subresource", r.subresource},
                                                       {"namespace", r.ns},
                                                       {"name", r.name}});
  return review;
}

bool IsAllowed(const Json& review) {
  const absl::StatusOr<JsonView> status = JsonView(&review, "review").Object("status");
  return status.ok() && status->Bool("allowed").value_or(false);
}

}  // namespace mainstay::kube
