// Validates changed rabbitmq.conf parameters with the running broker's parser, so that invalid ones are found
// before the next restart.
//
// Thread rules: loop only; validation runs on a worker thread.
#ifndef MAINSTAY_AGENT_RABBITMQ_SETTINGS_VALIDATOR_H_
#define MAINSTAY_AGENT_RABBITMQ_SETTINGS_VALIDATOR_H_

#include <functional>
#include <memory>

#include "agent/config/config.h"
#include "agent/rabbitmq/node/interfaces.h"
#include "agent/runtime/base/loop.h"
#include "agent/runtime/base/part.h"
#include "agent/runtime/base/worker.h"
#include "lib/rabbitmq/conf/settings_guard.h"

namespace mainstay::agent {

class SettingsValidator : public Part {
 public:
  // `changed` is called when the status has changed.
  SettingsValidator(const Config& config, Loop* loop, std::shared_ptr<rabbitmq::SettingsGuard> guard,
                    std::function<void()> changed);

  void OnNode(const NodeView& view);
  bool Stop(Duration patience) override;

 private:
  const RabbitmqConfig config_;
  Loop* const loop_;
  const std::shared_ptr<rabbitmq::SettingsGuard> guard_;
  const std::function<void()> changed_;
  std::unique_ptr<ThreadWorker> worker_;  // null while idle
  MonoTime due_;
  bool ended_ = false;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_SETTINGS_VALIDATOR_H_
