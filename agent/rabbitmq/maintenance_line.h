// Writes a RabbitMQ maintenance step to both the agent's log and the audit log.
#ifndef MAINSTAY_AGENT_RABBITMQ_MAINTENANCE_LINE_H_
#define MAINSTAY_AGENT_RABBITMQ_MAINTENANCE_LINE_H_

#include <string>

#include "lib/audit/audit.h"
#include "lib/base/log.h"

namespace mainstay::agent {

// `reason`: the name of the step, or of the rule. `log` may be null.
inline void LogMaintenance(mainstay::audit::Log* log, const std::string& reason,
                           const std::string& sentence) {
  Log(LogLevel::kInfo, "rabbitmq", sentence, {{"row", reason}});
  if (log == nullptr) return;
  mainstay::audit::Event event;
  event.action = "broker.maintenance";
  event.reason = reason;
  event.msg = sentence;
  log->Write(event);
}

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_MAINTENANCE_LINE_H_
