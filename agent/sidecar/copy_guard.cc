#include "agent/sidecar/copy_guard.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "agent/config/accepted.h"
#include "agent/config/no_backups.h"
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

// Names the place of the cluster's backups, whatever options the URL has; "" if there is none.
std::string BackupsFingerprint(const Config& config) {
  const absl::string_view url = config.backup.url;
  if (url.empty()) return "";
  const absl::string_view place = absl::StripSuffix(url.substr(0, url.find('?')), "/");
  return absl::StrCat(absl::Hex(Fnv1a64(absl::StrCat(place, "/", config.cluster)), absl::kZeroPad16));
}

}  // namespace

CopyGuard::CopyGuard(std::string home, std::function<void()> changed)
    : origin_(std::make_shared<lease::LockOrigin>(std::move(home), std::move(changed))) {}

absl::Status CopyGuard::Load(const Config& config) {
  Configure(config);
  if (origin_->Current().home.empty() || StateDir(config).empty()) return absl::OkStatus();
  const absl::StatusOr<std::string> text = ReadFile(OriginFile(config), kMaxOriginBytes);
  if (!text.ok()) return absl::IsNotFound(text.status()) ? absl::OkStatus() : text.status();
  const absl::StatusOr<lease::Origin> origin = ParseOrigin(*text);
  if (!origin.ok())
    return absl::DataLossError(absl::StrCat(OriginFile(config), " is damaged: ", origin.status().message()));
  origin_->Remember(*origin);
  saved_ = *origin;
  return absl::OkStatus();
}

void CopyGuard::Configure(const Config& config) { origin_->SetBackups(BackupsFingerprint(config)); }

Config CopyGuard::ForBackups(Config config) const {
  if (!WhyNoBackups(config).empty()) config.backup.url.clear();
  return config;
}

absl::Status CopyGuard::Save(const Config& config) {
  if (std::string why = WhyNoBackups(config); why != noted_) {
    MAINSTAY_RETURN_IF_ERROR(NoteNoBackups(config, why));
    noted_ = std::move(why);
  }
  const lease::Origin origin = origin_->Current();
  if (!origin_->Recorded() || origin == saved_ || StateDir(config).empty()) return absl::OkStatus();
  const Json json = {{"home", origin.home},
                     {"backups", origin.backups},
                     {"copy_of", origin.copy_of},
                     {"copy_of_backups", origin.copy_of_backups}};
  MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(OriginFile(config), DumpJson(json)));
  saved_ = origin;
  return absl::OkStatus();
}

std::string CopyGuard::WhyNoBackups(const Config& config) const {
  const lease::Origin origin = origin_->Current();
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
