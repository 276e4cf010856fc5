#include "lib/rpc/api/agent_interface.h"

namespace mainstay::rpc {

absl::StatusOr<std::string> AgentInterface::BrokerFacts() {
  return absl::UnimplementedError("this agent's engine is not rabbitmq");
}

// NOLINTBEGIN(performance-unnecessary-value-param): overriding methods keep both
void AgentInterface::ReadBackups(BackupQuery /*question*/, MonoTime /*deadline*/,
                                 std::function<void(absl::StatusOr<BackupAnswer>)> done) {
  done(absl::UnimplementedError("only PostgreSQL has an archive; docs/BACKUP.md"));
}
// NOLINTEND(performance-unnecessary-value-param)

}  // namespace mainstay::rpc
