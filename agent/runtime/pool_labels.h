// Keeps dead pods of the connection pool out of its Service. No probe reports a pod whose node is dead, and
// Kubernetes notices only after 40 s or more. The primary hears from each pool several times a second, so its
// agent sets the label mainstay.io/serving of the pods CLUSTER-pool-N, which the Service selects.
// The same holds for CLUSTER-pool-session-N and CLUSTER-pool-ro-N, which have Services of their own.
//
// A pod begins with "true", and loses it only while another pod that serves has it. This has a thread and a
// client of its own, so that it cannot delay the role's label; both exist only once a pool is configured.
//
// RBAC: get and patch on those pods, by name.
#ifndef MAINSTAY_AGENT_RUNTIME_POOL_LABELS_H_
#define MAINSTAY_AGENT_RUNTIME_POOL_LABELS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "agent/runtime/base/part.h"
#include "agent/runtime/base/pod_api.h"

namespace mainstay::agent {

enum class PoolHealth : uint8_t {
  kAbsent,  // not connected, as each is for a moment after the server's start
  kSilent,
  kAlive,  // it does not serve, which its readiness probe tells Kubernetes
  kServing,
};
using PoolHealths = std::map<std::string, PoolHealth>;  // by name

// The decisions and the calls, for one thread.
class PoolLabeler {
 public:
  static constexpr Duration kAbsenceLimit = std::chrono::seconds(2);
  // Finds what a former primary's late request has changed.
  static constexpr Duration kRecheckInterval = std::chrono::seconds(30);

  explicit PoolLabeler(PodApi* api) : api_(api) {}  // whose role label is the one above
  absl::Status Step(const PoolHealths& pods, MonoTime now);

 private:
  struct Pod {
    MonoTime absent_since = MonoTime::Never();
    std::optional<bool> selected;  // as last read or written
    bool exists = false;
    MonoTime checked;
  };
  absl::Status Select(const std::string& name, bool selected, MonoTime now);

  PodApi* const api_;
  std::map<std::string, Pod> pods_;
};

class PoolLabels final : public Part {
 public:
  // `connected` is called on another thread, and gives nothing unless this member is primary.
  PoolLabels(const Config* config, std::function<PoolHealths()> connected)
      : config_(config), connected_(std::move(connected)) {}

  void Start() override { Configure(*config_); }
  void Configure(const Config& config) override;
  bool Stop(Duration timeout) override;

 private:
  class Thread;
  const Config* const config_;
  const std::function<PoolHealths()> connected_;
  std::shared_ptr<Thread> thread_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RUNTIME_POOL_LABELS_H_
