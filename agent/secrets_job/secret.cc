#include "agent/secrets_job/secret.h"

#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "lib/base/random.h"
#include "lib/base/result.h"
#include "lib/certs/authority.h"
#include "lib/kube/object.h"
#include "lib/net/http.h"

namespace mainstay::secrets_job {
namespace {

constexpr char kNamesAnnotation[] = "mainstay.io/names";  // a hash of what the certificate was issued for
constexpr char kDerivedAnnotation[] = "mainstay.io/derived-keys";
// By these, Argo CD and `kubectl apply --prune` know what they applied, and delete it once no chart renders it.
constexpr const char* kTrackingLabels[] = {"app.kubernetes.io/instance", "argocd.argoproj.io/instance",
                                           "applyset.kubernetes.io/part-of"};
constexpr const char* kTrackingAnnotations[] = {"argocd.argoproj.io/tracking-id",
                                                "kubectl.kubernetes.io/last-applied-configuration"};

std::string Annotation(const Json& object, const std::string& key) {
  return kube::TextAt(object, "metadata", "annotations", key);
}

// The API server accepts only base64 there.
std::string Data(const Json& secret, const std::string& key) {
  std::string text;
  return absl::Base64Unescape(kube::TextAt(secret, "data", nullptr, key), &text) ? text : "";
}

Json& MapAt(Json* parent, const char* key) {
  Json& map = (*parent)[key];
  if (!map.is_object()) map = Json::object();
  return map;
}

void PutData(Json* secret, const std::string& key, const std::string& text) {
  MapAt(secret, "data")[key] = absl::Base64Escape(text);
}

std::string NewPassword(size_t length) {
  constexpr absl::string_view kLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
  std::string out;
  while (out.size() < length) out += kLetters[RandomUint64() % kLetters.size()];
  return out;
}

void PutMetadata(const Release& release, const SecretSpec& spec, Json* secret) {
  Json& metadata = MapAt(secret, "metadata");
  Json& labels = MapAt(&metadata, "labels");
  Json& annotations = MapAt(&metadata, "annotations");
  for (const auto& [key, value] : release.labels) labels[key] = value;
  for (const auto& [key, value] : release.annotations) annotations[key] = value;
  for (const auto& [key, value] : spec.annotations) annotations[key] = value;
  for (const char* key : kTrackingLabels) labels.erase(key);
  for (const char* key : kTrackingAnnotations) annotations.erase(key);
}

void PutPgpass(const std::vector<std::string>& roles, Json* secret) {
  std::string text = Data(*secret, "pgpass");
  for (const std::string& role : roles) {
    const std::string start = absl::StrCat("*:*:*:", role, ":");
    if (absl::StrContains(text, start)) continue;
    if (!text.empty() && text.back() != '\n') text += '\n';
    absl::StrAppend(&text, start, NewPassword(32), "\n");
    PutData(secret, "pgpass", text);
  }
}

// A key that left the values would go on showing a former password, so the Secret lists those that it has.
void DropFormerKeys(const SecretSpec& spec, Json* secret) {
  const std::vector<std::string> former =
      absl::StrSplit(Annotation(*secret, kDerivedAnnotation), ',', absl::SkipEmpty());
  for (const std::string& key : former) {
    if (key != spec.random_key) MapAt(secret, "data").erase(key);
  }
  std::vector<std::string> keys;
  for (const auto& [key, text] : spec.derived) keys.push_back(key);
  Json& annotations = (*secret)["metadata"]["annotations"];
  annotations.erase(kDerivedAnnotation);
  if (!keys.empty()) annotations[kDerivedAnnotation] = absl::StrJoin(keys, ",");
}

void PutPassword(const SecretSpec& spec, Json* secret) {
  if (Data(*secret, spec.random_key).empty())
    PutData(secret, spec.random_key, NewPassword(spec.random_length));
  // While a password is changed, the former one stands in a second line.
  const std::string lines = Data(*secret, spec.random_key);
  const std::string password = lines.substr(0, lines.find('\n'));
  const std::string uri = absl::StrReplaceAll(spec.uri, {{"{password}", net::PercentEncode(password)}});
  if (!uri.empty()) PutData(secret, "uri", uri);
  for (const auto& [key, text] : spec.derived) {
    const std::string written = absl::StrContains(text, "://") ? net::PercentEncode(password) : password;
    PutData(secret, key, absl::StrReplaceAll(text, {{"{password}", written}, {"{uri}", uri}}));
  }
}

bool CertificateIsCurrent(const SecretSpec& spec, const CertificateSpec& wanted, const Json& live,
                          const Json& issuer) {
  if (Data(live, "tls.crt").empty() || Data(live, "tls.key").empty()) return false;
  if (wanted.dns.empty()) return true;
  if (wanted.issuer_secret.empty()) return !Data(live, "ca.crt").empty();
  const auto names = spec.annotations.find(kNamesAnnotation);
  return Data(live, "ca.crt") == Data(issuer, "tls.crt") &&
         (names == spec.annotations.end() || names->second == Annotation(live, kNamesAnnotation));
}

absl::Status PutCertificate(const CertificateSpec& spec, const Json& issuer, int64_t now, Json* secret) {
  certs::KeyPair pair;
  if (spec.dns.empty()) {
    MAINSTAY_ASSIGN_OR_RETURN(pair, certs::MakeNamedAuthority(spec.subject, spec.days, now));
  } else {
    certs::KeyPair authority{Data(issuer, "tls.crt"), Data(issuer, "tls.key")};
    if (spec.issuer_secret.empty()) {
      MAINSTAY_ASSIGN_OR_RETURN(authority, certs::MakeNamedAuthority(spec.issuer_name, spec.days, now));
    }
    MAINSTAY_ASSIGN_OR_RETURN(pair, certs::IssueForNames(authority, spec.subject, spec.dns, spec.days, now));
    PutData(secret, "ca.crt", authority.cert);
  }
  PutData(secret, "tls.crt", pair.cert);
  PutData(secret, "tls.key", pair.key);
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckOwner(const Release& release, const SecretSpec& spec, const Json& live) {
  if (live.is_null()) return absl::OkStatus();
  const auto same_label = [&](const char* key) {
    const auto ours = release.labels.find(key);
    return kube::TextAt(live, "metadata", "labels", key) ==
           (ours == release.labels.end() ? "" : ours->second);
  };
  // Helm names the release on what it applies. Argo CD and kubectl leave only the chart's labels.
  const std::string owner = Annotation(live, "meta.helm.sh/release-name");
  std::string whose;
  if (!Annotation(live, "cert-manager.io/certificate-name").empty()) {
    whose = "was issued by cert-manager, which would no longer renew it";
  } else if (!owner.empty() && owner != release.name) {
    whose = absl::StrCat("belongs to the release ", owner);
  } else if (owner.empty() && !(same_label("app.kubernetes.io/name") && same_label("mainstay.io/cluster"))) {
    whose = "was not made by this chart";
  } else {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      absl::StrCat("the Secret ", spec.name, " ", whose,
                   ". To use it as it is, name it in the value existingSecret; otherwise delete it, or give "
                   "the release another name"));
}

absl::StatusOr<Json> WantedSecret(const Release& release, const SecretSpec& spec, const Json& live,
                                  const Json& issuer, int64_t now) {
  Json secret = live;
  if (!live.is_object()) {
    secret = {{"apiVersion", "v1"}, {"kind", "Secret"}, {"type", spec.type}};
    secret["metadata"] = {{"name", spec.name}, {"namespace", release.ns}};
  }
  PutMetadata(release, spec, &secret);
  DropFormerKeys(spec, &secret);
  for (const auto& [key, text] : spec.values) PutData(&secret, key, text);
  if (!spec.random_key.empty()) PutPassword(spec, &secret);
  PutPgpass(spec.pgpass_roles, &secret);
  if (spec.certificate && !CertificateIsCurrent(spec, *spec.certificate, live, issuer)) {
    if (const absl::Status made = PutCertificate(*spec.certificate, issuer, now, &secret); !made.ok()) {
      return absl::FailedPreconditionError(
          absl::StrCat("no certificate for the Secret ", spec.name, ": ", made.message()));
    }
  }
  return secret;
}

}  // namespace mainstay::secrets_job
