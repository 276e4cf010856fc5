// Keeps the broker's output since its last start, to explain a failed boot.
//
// Thread rules: any thread.
#ifndef MAINSTAY_AGENT_RABBITMQ_NODE_BOOT_OUTPUT_H_
#define MAINSTAY_AGENT_RABBITMQ_NODE_BOOT_OUTPUT_H_

#include <mutex>
#include <string>

#include "lib/audit/database_log.h"

namespace mainstay::agent {

class BootOutput {
 public:
  void Begin() {
    const std::lock_guard<std::mutex> guard(mutex_);
    words_.clear();
  }
  // Keeps the first errors: later ones come from processes that depended on the one that failed.
  void Add(const audit::DatabaseLine& line) {
    if (!line.severity.empty() && audit::SeverityOf(line) < audit::LogSeverity::kError) return;
    const std::lock_guard<std::mutex> guard(mutex_);
    if (words_.size() < kMost) words_ += line.message.head() + "\n";
  }
  std::string Get() const {
    const std::lock_guard<std::mutex> guard(mutex_);
    return words_;
  }

 private:
  static constexpr size_t kMost = 64 << 10;
  mutable std::mutex mutex_;
  std::string words_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_NODE_BOOT_OUTPUT_H_
