// The part of every agent that grows its volumes on Kubernetes (volume_grower.h). It has a thread only once
// `volumes` has a size or a limit, and a connection to the API server only while it asks.
//
// RBAC: get and patch on the members' claims, by name; create on events.
// Thread rules: as Part.
#ifndef MAINSTAY_AGENT_RUNTIME_VOLUME_GROWTH_H_
#define MAINSTAY_AGENT_RUNTIME_VOLUME_GROWTH_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "agent/config/config.h"
#include "agent/runtime/base/part.h"

namespace mainstay::agent {

class VolumeGrowth final : public Part {
 public:
  // `on_change` is called on another thread when the warnings or a volume's size have changed.
  VolumeGrowth(const Config* config, std::function<void()> on_change)
      : config_(config), on_change_(std::move(on_change)) {}

  void Start() override { Configure(*config_); }
  void Configure(const Config& config) override;
  bool Stop(Duration timeout) override;
  std::vector<std::string> Warnings() const;

 private:
  class Thread;
  const Config* const config_;
  const std::function<void()> on_change_;
  std::shared_ptr<Thread> thread_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RUNTIME_VOLUME_GROWTH_H_
