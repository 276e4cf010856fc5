// Opens the stores for RabbitMQ's maintenance lock and cluster plan (files, ConfigMap or Lease), at the
// location configured for the lock.
#include "absl/strings/str_cat.h"
#include "agent/rabbitmq/clustered_node.h"
#include "agent/runtime/kube.h"
#include "lib/base/result.h"
#include "lib/kube/client.h"
#include "lib/lease/file_store.h"

namespace mainstay::agent {

absl::StatusOr<MaintenanceStores> BuildMaintenanceStores(const Config& config) {
  MaintenanceStores out;
  if (config.lock == LockKind::kFile) {
    MAINSTAY_ASSIGN_OR_RETURN(out.lock, lease::FileStore::Open(config.lock_path));
    MAINSTAY_ASSIGN_OR_RETURN(out.plan_store, lease::FileStore::Open(config.lock_path + "/memory"));
    return out;
  }
  MAINSTAY_ASSIGN_OR_RETURN(out.kube, BuildKubeClient(config));
  MAINSTAY_ASSIGN_OR_RETURN(out.lock, BuildKubeStore(config, out.kube.get()));
  // The plan is written per step and never renewed, so it is a ConfigMap even if the lock is a Lease.
  Config plan_config = config;
  plan_config.lock = LockKind::kConfigMap;
  plan_config.kubernetes.lock_name = absl::StrCat(config.kubernetes.lock_name, "-memory");
  MAINSTAY_ASSIGN_OR_RETURN(out.plan_store, BuildKubeStore(plan_config, out.kube.get()));
  return out;
}

}  // namespace mainstay::agent
