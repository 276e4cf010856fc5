#include "agent/rabbitmq/pod.h"

#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "agent/runtime/kube.h"
#include "agent/runtime/kube_pod_api.h"
#include "lib/base/log.h"
#include "lib/base/strings.h"
#include "lib/kube/client.h"

namespace mainstay::agent {
namespace {

constexpr Duration kPatience = std::chrono::seconds(2);
constexpr size_t kMaxNote = 900;  // Kubernetes takes 1,024 bytes

}  // namespace

absl::Status CheckNodeIsOfPod(const std::string& node, const std::string& pod_namespace) {
  const std::vector<std::string> labels = absl::StrSplit(node, '.');  // rabbit@POD.SERVICE.NAMESPACE.svc
  if (labels.size() < 4 || labels[3] != "svc" || labels[2] == pod_namespace) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "rabbitmq.node is ", node, ", a pod in the namespace ", labels[2], ", but this pod is in ",
      pod_namespace,
      ". A copy of a RabbitMQ cluster would join the original, so the broker is not started. Install a new "
      "release here and give it the original's definitions (docs/RABBITMQ_DEFINITIONS.md)"));
}

void PostPodEvent(const Config& config, const std::string& reason, const std::string& note) {
  const KubernetesConfig& k = config.kubernetes;
  if (config.lock == LockKind::kFile || !k.events || k.pod.empty()) return;
  absl::Status posted;
  if (const auto client = BuildKubeClient(config); client.ok()) {
    KubePodApi pod(
        client->get(),
        {.ns = (*client)->config().ns, .pod = k.pod, .uid = config.uid, .role_label = "", .service = ""});
    posted = pod.PostEvent({reason, Cut(note, kMaxNote), /*warning=*/true}, BootClock().Now() + kPatience);
  } else {
    posted = client.status();
  }
  if (!posted.ok())
    Log(LogLevel::kWarn, "kubernetes", "the Kubernetes Event could not be posted",
        {{"reason", reason}, {"error", posted}});
}

}  // namespace mainstay::agent
