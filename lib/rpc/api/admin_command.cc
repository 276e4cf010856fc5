#include "lib/rpc/api/admin_command.h"

namespace mainstay::rpc {

const char* ToString(BrokerTask task) {
  switch (task) {
    case BrokerTask::kTopology:
      return "topology";
    case BrokerTask::kApplyTopology:
      return "apply-topology";
    case BrokerTask::kBackup:
      return "backup";
    case BrokerTask::kRestore:
      return "restore";
    case BrokerTask::kFlags:
      return "flags";
    case BrokerTask::kEnableFlags:
      return "enable-flags";
    case BrokerTask::kTls:
      return "tls";
    case BrokerTask::kEnableTls:
      return "enable-tls";
    case BrokerTask::kDisableTls:
      return "disable-tls";
  }
  return "?";
}

const char* ToString(election::AdminStatus s) {
  switch (s) {
    case election::AdminStatus::kDone:
      return "done";
    case election::AdminStatus::kAccepted:
      return "accepted";
    case election::AdminStatus::kRefused:
      return "refused";
    case election::AdminStatus::kFailed:
      return "failed";
  }
  return "?";
}

}  // namespace mainstay::rpc
