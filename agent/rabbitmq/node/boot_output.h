// Keeps the broker's output since its last start, to explain a failed boot and to notice a failed resume.
//
// Thread rules: any thread.
#ifndef MAINSTAY_AGENT_RABBITMQ_NODE_BOOT_OUTPUT_H_
#define MAINSTAY_AGENT_RABBITMQ_NODE_BOOT_OUTPUT_H_

#include <mutex>
#include <string>

#include "absl/strings/match.h"
#include "lib/audit/database_log.h"
#include "lib/base/time.h"

namespace mainstay::agent {

class BootOutput {
 public:
  void Begin() {
    const std::lock_guard<std::mutex> guard(mutex_);
    words_.clear();
    resume_failed_at_ = MonoTime::Never();
  }
  // Keeps the first errors: later ones come from processes that depended on the one that failed.
  void Add(const audit::DatabaseLine& line) {
    if (!line.severity.empty() && audit::SeverityOf(line) < audit::LogSeverity::kError) return;
    const std::lock_guard<std::mutex> guard(mutex_);
    if (words_.size() < kMost) words_ += line.message.head() + "\n";
    // rabbit_node_monitor:do_run_outside_app_fun/1 logs this when it gives up.
    if (absl::StartsWith(line.message.head(), "rabbit_outside_app_process:"))
      resume_failed_at_ = BootClock().Now();
  }
  // Whether RabbitMQ failed to start its application again after a partition, before `when`. True only once.
  bool TakeResumeFailure(MonoTime when) {
    const std::lock_guard<std::mutex> guard(mutex_);
    if (resume_failed_at_ >= when) return false;
    resume_failed_at_ = MonoTime::Never();
    return true;
  }
  std::string Get() const {
    const std::lock_guard<std::mutex> guard(mutex_);
    return words_;
  }

 private:
  static constexpr size_t kMost = 64 << 10;
  mutable std::mutex mutex_;
  std::string words_;
  MonoTime resume_failed_at_ = MonoTime::Never();
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_NODE_BOOT_OUTPUT_H_
