// Asks a ready node for what would make the next version of RabbitMQ refuse its data or its clients.
//
// Run blocks. Errors: those of evaluate.h; kDataLoss for an answer of unknown shape.
#ifndef MAINSTAY_LIB_RABBITMQ_CONTROL_UPGRADE_CHECK_H_
#define MAINSTAY_LIB_RABBITMQ_CONTROL_UPGRADE_CHECK_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/rabbitmq/control/evaluate.h"

namespace mainstay::rabbitmq {

struct UpgradeFacts {
  std::vector<std::string> flags_off;  // stable feature flags
  // Another member has another version, so an upgrade is under way. Known only while flags are off.
  bool mixed_versions = false;
  // Each of these is set only on the last version that takes it.
  int64_t mirroring_policies = 0;    // 3.13
  bool experimental_khepri = false;  // 3.13
  int64_t transient_queues = 0;      // 4.2: neither durable nor exclusive, and not permitted explicitly
  friend bool operator==(const UpgradeFacts&, const UpgradeFacts&) = default;
};

absl::StatusOr<UpgradeFacts> ParseUpgradeFacts(const erlang::Term& term);

class UpgradeCheck {
 public:
  explicit UpgradeCheck(erlang::Caller* node);  // `node` must outlive this object

  absl::StatusOr<UpgradeFacts> Run();
  void Reset() { query_.Reset(); }  // for each new connection

 private:
  Query query_;
};

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_CONTROL_UPGRADE_CHECK_H_
