#include "agent/rabbitmq/pod_event.h"

#include "agent/sidecar/assemble.h"
#include "agent/sidecar/pod_api.h"
#include "lib/base/log.h"
#include "lib/base/strings.h"

namespace mainstay::agent {
namespace {

constexpr Duration kPatience = std::chrono::seconds(2);
constexpr size_t kMaxNote = 900;  // Kubernetes takes 1,024 bytes

}  // namespace

void PostPodEvent(const Config& config, const std::string& reason, const std::string& note) {
  const KubernetesConfig& k = config.kubernetes;
  if (config.lock == LockKind::kFile || !k.events || k.pod.empty()) return;
  absl::Status posted;
  if (const auto client = BuildKubeClient(config); client.ok()) {
    KubePodApi pod(client->get(),
                   {.ns = (*client)->config().ns, .pod = k.pod, .uid = config.uid, .role_label = ""});
    posted = pod.PostEvent({reason, Cut(note, kMaxNote), /*warning=*/true}, BootClock().Now() + kPatience);
  } else {
    posted = client.status();
  }
  if (!posted.ok())
    Log(LogLevel::kWarn, "kubernetes", "the Kubernetes Event could not be posted",
        {{"reason", reason}, {"error", posted}});
}

}  // namespace mainstay::agent
