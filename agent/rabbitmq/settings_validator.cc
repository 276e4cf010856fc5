#include "agent/rabbitmq/settings_validator.h"

#include <string>
#include <utility>

#include "agent/rabbitmq/node/node.h"
#include "lib/base/log.h"
#include "lib/rabbitmq/control/settings_validation.h"
#include "lib/rabbitmq/erlang/session.h"

namespace mainstay::agent {

namespace {
constexpr Duration kAskAgain = std::chrono::seconds(30);  // after no answer
}  // namespace

SettingsValidator::SettingsValidator(const Config& config, Loop* loop,
                                     std::shared_ptr<rabbitmq::SettingsGuard> guard,
                                     std::function<void()> changed)
    : config_(config.rabbitmq), loop_(loop), guard_(std::move(guard)), changed_(std::move(changed)) {}

void SettingsValidator::OnNode(const NodeView& view) {
  const bool up = view.running && view.facts.boot == rabbitmq::BootState::kReady;
  if (ended_ || worker_ != nullptr || !up || loop_->Now() < due_) return;
  const auto parameters = guard_->Unvalidated();
  if (!parameters.has_value()) return;
  due_ = loop_->Now() + kAskAgain;
  worker_ = std::make_unique<ThreadWorker>("settings", 1);
  worker_->Run([this, loop = loop_, config = config_, parameters = *parameters] {
    erlang::Session session(ClientOf(config));
    const absl::StatusOr<std::string> words = rabbitmq::ValidateParameters(&session, parameters);
    loop->Post([this, parameters, words] {
      if (ended_) return;
      worker_->Stop(std::chrono::seconds(1));  // it has nothing left to do
      worker_.reset();
      if (!words.ok()) {
        Log(LogLevel::kInfo, "rabbitmq", "the broker could not validate the settings",
            {{"error", words.status()}});
        return;
      }
      const size_t before = guard_->Problems().size();
      guard_->MarkValidated(parameters, *words);
      const std::vector<std::string> problems = guard_->Problems();
      for (size_t i = before; i < problems.size(); ++i) Log(LogLevel::kError, "rabbitmq", problems[i]);
      due_ = MonoTime();
      if (problems.size() != before) changed_();
    });
  });
}

bool SettingsValidator::Stop(Duration patience) {
  ended_ = true;
  return worker_ == nullptr || worker_->Stop(patience);
}

}  // namespace mainstay::agent
