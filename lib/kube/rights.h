// What a Role must allow for a call: its words for messages, and the question to the API server whether it
// is allowed.
#ifndef MAINSTAY_LIB_KUBE_RIGHTS_H_
#define MAINSTAY_LIB_KUBE_RIGHTS_H_

#include <string>

#include "lib/kube/object.h"

namespace mainstay::kube {

struct Right {
  std::string verb;
  Resource resource;
};

// "get configmaps x in namespace db"
std::string Describe(const Right& right);
// An entry of a Role's `rules`, as one line of YAML.
std::string RuleOf(const Right& right);
// Appends the rule to a refusal by RBAC. A quota or a webhook answers 403 too, but no rule helps there.
void AddRule(const Right& right, Error* error);
// A SelfSubjectAccessReview, which by default everybody may create.
Json AccessReview(const Right& right);
bool IsAllowed(const Json& review);

}  // namespace mainstay::kube

#endif  // MAINSTAY_LIB_KUBE_RIGHTS_H_
