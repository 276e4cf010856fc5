#include "agent/sidecar/copy_guard.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "agent/config/accepted.h"
#include "lib/base/file.h"
#include "lib/base/json.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"

namespace mainstay::agent {
namespace {

constexpr size_t kMaxOriginBytes = 16 << 10;

std::string OriginFile(const Config& config) { return StateDir(config) + "/mainstay-origin.json"; }

absl::StatusOr<lease::Origin> ParseOrigin(const std::string& text) {
  MAINSTAY_ASSIGN_OR_RETURN(const Json json, ParseJson(text, kMaxOriginBytes));
  const JsonView view(&json, "origin");
  lease::Origin origin;
  MAINSTAY_ASSIGN_OR_RETURN(origin.home, view.String("home", kMaxOriginBytes));
  MAINSTAY_ASSIGN_OR_RETURN(origin.backups, view.String("backups", kMaxOriginBytes));
  MAINSTAY_ASSIGN_OR_RETURN(origin.copy_of, view.String("copy_of", kMaxOriginBytes));
  MAINSTAY_ASSIGN_OR_RETURN(origin.copy_of_backups, view.String("copy_of_backups", kMaxOriginBytes));
  return origin;
}

}  // namespace

std::string BackupsFingerprint(const Config& config) {
  const absl::string_view url = config.backup.url;
  if (url.empty()) return "";
  const absl::string_view place = absl::StripSuffix(url.substr(0, url.find('?')), "/");
  return absl::StrCat(absl::Hex(Fnv1a64(absl::StrCat(place, "/", config.cluster)), absl::kZeroPad16));
}

absl::StatusOr<lease::Origin> LoadOrigin(const Config& config) {
  if (StateDir(config).empty()) return lease::Origin{};
  const absl::StatusOr<std::string> text = ReadFile(OriginFile(config), kMaxOriginBytes);
  if (absl::IsNotFound(text.status())) return lease::Origin{};
  if (!text.ok()) return text.status();
  absl::StatusOr<lease::Origin> origin = ParseOrigin(*text);
  if (origin.ok()) return origin;
  return absl::DataLossError(absl::StrCat(OriginFile(config), " is damaged: ", origin.status().message()));
}

absl::Status SaveOrigin(const Config& config, const lease::Origin& origin) {
  if (StateDir(config).empty()) return absl::OkStatus();
  return AtomicWriteFile(OriginFile(config), DumpJson(Json{{"home", origin.home},
                                                           {"backups", origin.backups},
                                                           {"copy_of", origin.copy_of},
                                                           {"copy_of_backups", origin.copy_of_backups}}));
}

std::string WhyNoBackups(const Config& config, const lease::Origin& origin) {
  if (origin.copy_of.empty() || config.backup.url.empty() ||
      origin.copy_of_backups != BackupsFingerprint(config))
    return "";
  const std::string ns = origin.home.substr(0, origin.home.find('/'));
  return absl::StrCat(
      "This cluster makes no backups: it is a copy of the cluster with the lock ", origin.copy_of,
      ", and backup.url is that cluster's. Give it a backup.url of its own. Or, if the original is gone for "
      "good, run `kubectl annotate -n ",
      ns, config.lock == LockKind::kLease ? " lease " : " configmap ", config.kubernetes.lock_name, " ",
      lease::kCopyOfAnnotation, "-`.");
}

absl::Status CheckNodeIsOfPod(const std::string& node, const std::string& pod_namespace) {
  const std::vector<std::string> labels = absl::StrSplit(node, '.');  // rabbit@POD.SERVICE.NAMESPACE.svc
  if (labels.size() < 4 || labels[3] != "svc" || labels[2] == pod_namespace) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "rabbitmq.node is ", node, ", a pod in the namespace ", labels[2], ", but this pod is in ",
      pod_namespace,
      ". A copy of a RabbitMQ cluster would join the original, so the broker is not started. Install a new "
      "release here and give it the original's definitions (docs/RABBITMQ_DEFINITIONS.md)"));
}

}  // namespace mainstay::agent
