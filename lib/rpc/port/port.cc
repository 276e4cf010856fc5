#include "lib/rpc/port/port.h"

namespace mainstay::rpc {

absl::StatusOr<std::string> Port::BrokerFacts() {
  return absl::UnimplementedError("this agent's engine is not rabbitmq");
}

// NOLINTBEGIN(performance-unnecessary-value-param): overriding methods keep both
void Port::ReadBackups(BackupQuestion /*question*/, MonoTime /*deadline*/,
                       std::function<void(absl::StatusOr<BackupAnswer>)> done) {
  done(absl::UnimplementedError("only PostgreSQL has an archive; docs/BACKUP.md"));
}
// NOLINTEND(performance-unnecessary-value-param)

}  // namespace mainstay::rpc
