// Keeps a copy of a cluster (a namespace restored under another name, cloned volumes) out of the original's
// backups. The copy has the original's `backup.url`, credentials and archive slot, so it would continue the
// original's archive with other data, and expire the original's backups.
//
// The lock says whether the cluster is a copy (lib/lease/kube/lock_origin.h). Each member repeats that in a
// file beside its data, for a copy without the lock and for the command line.
#ifndef MAINSTAY_AGENT_SIDECAR_COPY_GUARD_H_
#define MAINSTAY_AGENT_SIDECAR_COPY_GUARD_H_

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "agent/config/config.h"
#include "lib/lease/kube/lock_origin.h"

namespace mainstay::agent {

// Names the place of the cluster's backups, whatever options the URL has; "" if there is none.
std::string BackupsFingerprint(const Config& config);

// Empty if the file does not exist.
absl::StatusOr<lease::Origin> LoadOrigin(const Config& config);
absl::Status SaveOrigin(const Config& config, const lease::Origin& origin);

// Why this cluster must not write to `backup.url`, with the remedies; "" if it may.
std::string WhyNoBackups(const Config& config, const lease::Origin& origin);

// RabbitMQ's node names contain the namespace, and its data cannot be renamed. A copy's broker would connect to
// the original's brokers under the name of one of them, so it must not start.
absl::Status CheckNodeIsOfPod(const std::string& node, const std::string& pod_namespace);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_COPY_GUARD_H_
