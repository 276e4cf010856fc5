// Keeps a copy of a cluster (a namespace restored under another name, cloned volumes) out of the original's
// backups. The copy has the original's `backup.url`, credentials and archive slot, so it would continue the
// original's archive with other data, and expire the original's backups.
//
// The lock says whether the cluster is a copy (lib/lease/kube/lock_origin.h). Each member repeats that in a
// file beside its data, for a copy without the lock.
//
// Thread rules: the loop, unless a method says otherwise.
#ifndef MAINSTAY_AGENT_SIDECAR_COPY_GUARD_H_
#define MAINSTAY_AGENT_SIDECAR_COPY_GUARD_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "agent/config/config.h"
#include "lib/lease/kube/lock_origin.h"

namespace mainstay::agent {

class CopyGuard {
 public:
  // `home`: HomeOf. `changed` is called on any thread when the lock says something new.
  CopyGuard(std::string home, std::function<void()> changed);

  const std::shared_ptr<lease::LockOrigin>& origin() const { return origin_; }  // for the lock's store

  // Reads the file, before the lock is used.
  absl::Status Load(const Config& config);
  void Configure(const Config& config);
  // Why this cluster must not write to `backup.url`, with the remedies; "" if it may.
  std::string WhyNoBackups(const Config& config) const;
  // `config`, but without `backup.url` if the cluster must not write there.
  Config ForBackups(Config config) const;
  // Writes the files if they are out of date. Blocks: for one worker thread.
  absl::Status Save(const Config& config);

 private:
  const std::shared_ptr<lease::LockOrigin> origin_;
  std::optional<lease::Origin> saved_;
  std::optional<std::string> noted_;
};

// RabbitMQ's node names contain the namespace, and its data cannot be renamed. A copy's broker would connect
// to the original's brokers under the name of one of them, so it must not start.
absl::Status CheckNodeIsOfPod(const std::string& node, const std::string& pod_namespace);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_COPY_GUARD_H_
