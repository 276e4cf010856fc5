#include "agent/coordinator/kube_tokens.h"

#include <openssl/evp.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/strings.h"
#include "lib/rpc/api/rights.h"

namespace mainstay::agent {
namespace {

constexpr size_t kMaxToken = 8192;

std::string Digest(const std::string& token) {
  unsigned char out[EVP_MAX_MD_SIZE];
  unsigned int size = 0;
  if (EVP_Digest(token.data(), token.size(), out, &size, EVP_sha256(), nullptr) != 1) return "";
  return {reinterpret_cast<const char*>(out), size};
}

// The RBAC verb of the weakest role that may call `method`; "" if no user role may.
const char* VerbOf(const std::string& method) {
  switch (rpc::LeastRole(method)) {
    case rpc::Role::kViewer:
      return "view";
    case rpc::Role::kOperator:
      return "operate";
    case rpc::Role::kAdmin:
      return "administer";
    default:
      return "";
  }
}

// Answers exactly once, also when a queue drops it.
class Once {
 public:
  explicit Once(rpc::TokenAuthorizer::Done done) : done_(std::move(done)) {}
  ~Once() { Say(absl::UnavailableError("the coordinator is shutting down; try again"), ""); }
  void Say(const absl::Status& may, const std::string& name) {
    if (const auto done = std::exchange(done_, nullptr)) done(may, name);
  }

 private:
  rpc::TokenAuthorizer::Done done_;
};

absl::Status AuthUnavailable(const kube::Error& error) {
  return absl::UnavailableError(absl::StrCat("Kubernetes could not authenticate you: ", error.message));
}

Json ReviewOf(const char* group, const char* kind, Json spec) {
  return {{"apiVersion", absl::StrCat(group, "/v1")}, {"kind", kind}, {"spec", std::move(spec)}};
}

const Json* StatusOf(const kube::Result& result) {
  const auto it = result.object->find("status");
  return it != result.object->end() && it->is_object() ? &*it : nullptr;
}

bool IsTrue(const Json* object, const char* field) {
  if (object == nullptr) return false;
  const auto it = object->find(field);
  return it != object->end() && it->is_boolean() && it->get<bool>();
}

}  // namespace

KubeTokens::KubeTokens(Options options) : options_(std::move(options)), worker_("tokens", options_.queue) {}
KubeTokens::~KubeTokens() { Stop(); }

void KubeTokens::Stop() {
  if (!std::exchange(stopped_, true)) worker_.Stop(std::chrono::seconds(5));
}

void KubeTokens::Authorize(std::string token, std::string method, Done done) {
  const std::string verb = VerbOf(method);
  const std::string digest = token.empty() || token.size() > kMaxToken ? "" : Digest(token);
  if (digest.empty()) return done(absl::UnauthenticatedError("the token is empty or too long"), "");
  if (verb.empty()) return done(absl::PermissionDeniedError("only members may call this method"), "");
  std::string name;
  if (const auto known = Cached(digest, verb, &name)) return done(*known, name);
  const auto once = std::make_shared<Once>(std::move(done));
  const bool taken = worker_.Run([this, token = std::move(token), digest, verb, once] {
    Ask(token, digest, verb, [&](const absl::Status& may, const std::string& who) { once->Say(may, who); });
  });
  if (!taken)
    once->Say(absl::ResourceExhaustedError("too many token reviews are in progress; try again"), "");
}

std::string KubeTokens::NameOf(const std::string& token) {
  const std::string digest = Digest(token);
  std::lock_guard lock(mu_);
  const auto it = people_.find(digest);
  return it == people_.end() ? "" : it->second.name;
}

std::optional<absl::Status> KubeTokens::Cached(const std::string& digest, const std::string& verb,
                                               std::string* name) {
  const MonoTime now = BootClock().Now();
  std::lock_guard lock(mu_);
  const auto it = people_.find(digest);
  if (it == people_.end() || it->second.until <= now) return std::nullopt;
  *name = it->second.name;
  if (!it->second.known.ok()) return it->second.known;
  const auto right = it->second.rights.find(verb);
  if (right == it->second.rights.end() || right->second.second <= now) return std::nullopt;
  return right->second.first;
}

void KubeTokens::Ask(const std::string& token, const std::string& digest, const std::string& verb,
                     const Done& done) {
  std::string name;
  if (const auto known = Cached(digest, verb, &name)) return done(*known, name);  // cached meanwhile
  TokenUser person;
  {
    std::lock_guard lock(mu_);
    if (const auto it = people_.find(digest); it != people_.end() && it->second.until > BootClock().Now())
      person = it->second;
  }
  if (person.name.empty()) {
    absl::StatusOr<TokenUser> found = Review(token);
    if (!found.ok()) return done(found.status(), "");
    person = *std::move(found);
  }
  absl::Status may = person.known;
  if (may.ok()) {
    may = MayDo(person, verb);
    if (!may.ok() && !absl::IsPermissionDenied(may)) return done(may, person.name);
    person.rights[verb] = {may, BootClock().Now() + (may.ok() ? options_.keep : options_.keep_refusal)};
  }
  name = person.name;
  Keep(digest, std::move(person));
  done(may, name);
}

absl::StatusOr<KubeTokens::TokenUser> KubeTokens::Review(const std::string& token) {
  Json spec = {{"token", token}};
  if (!options_.audience.empty()) spec["audiences"] = Json::array({options_.audience});
  const kube::Result result =
      options_.create({"authentication.k8s.io", "v1", "", "tokenreviews", "", ""},
                      ReviewOf("authentication.k8s.io", "TokenReview", std::move(spec)));
  if (!result.ok()) return AuthUnavailable(result.error);
  const Json* status = StatusOf(result);
  TokenUser out;
  out.until = BootClock().Now() + options_.keep_refusal;
  out.known = absl::UnauthenticatedError("Kubernetes rejected the token; check its expiry and audience");
  if (!IsTrue(status, "authenticated")) return out;
  const auto user = status->find("user");
  if (user == status->end() || !user->is_object()) return out;
  const auto name = user->find("username");
  if (name == user->end() || !name->is_string() || name->get_ref<const std::string&>().empty()) return out;
  // An API server without audience support omits the field; the token may then be meant for another service.
  if (!options_.audience.empty()) {
    const auto audiences = status->find("audiences");
    const bool ours =
        audiences != status->end() && audiences->is_array() &&
        std::find(audiences->begin(), audiences->end(), Json(options_.audience)) != audiences->end();
    if (!ours) return out;
  }
  out.known = absl::OkStatus();
  out.until = BootClock().Now() + options_.keep;
  out.name = Cut(name->get_ref<const std::string&>(), 256);
  out.user = *user;
  return out;
}

absl::Status KubeTokens::MayDo(const TokenUser& person, const std::string& verb) {
  Json spec = {
      {"user", person.user["username"]},
      {"resourceAttributes",
       {{"namespace", options_.ns}, {"verb", verb}, {"group", "mainstay.io"}, {"resource", "clusters"}}}};
  for (const char* field : {"uid", "groups", "extra"}) {
    if (const auto it = person.user.find(field); it != person.user.end()) spec[field] = *it;
  }
  const kube::Result result =
      options_.create({"authorization.k8s.io", "v1", "", "subjectaccessreviews", "", ""},
                      ReviewOf("authorization.k8s.io", "SubjectAccessReview", std::move(spec)));
  if (!result.ok()) return AuthUnavailable(result.error);
  const Json* status = StatusOf(result);
  if (IsTrue(status, "allowed") && !IsTrue(status, "denied")) return absl::OkStatus();
  return absl::PermissionDeniedError(
      absl::StrCat(person.name, " may not do that: it requires the verb ", verb, " on clusters.mainstay.io",
                   options_.ns.empty() ? " in all namespaces" : " in namespace " + options_.ns));
}

void KubeTokens::Keep(const std::string& digest, TokenUser person) {
  std::lock_guard lock(mu_);
  people_[digest] = std::move(person);
  if (people_.size() <= options_.most) return;
  const MonoTime now = BootClock().Now();
  for (auto it = people_.begin(); it != people_.end();)
    it = it->second.until <= now ? people_.erase(it) : ++it;
  while (people_.size() > options_.most) {
    people_.erase(std::min_element(people_.begin(), people_.end(), [](const auto& a, const auto& b) {
      return a.second.until < b.second.until;
    }));
  }
}

}  // namespace mainstay::agent
