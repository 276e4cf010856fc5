#include "lib/rpc/api/admin_command.h"

namespace mainstay::rpc {

const char* ToString(AdminVerb verb) {
  switch (verb) {
    case AdminVerb::kSwitchover:
      return "switchover";
    case AdminVerb::kFailover:
      return "failover";
    case AdminVerb::kPause:
      return "pause";
    case AdminVerb::kResume:
      return "resume";
    case AdminVerb::kFence:
      return "fence";
    case AdminVerb::kUnfence:
      return "unfence";
    case AdminVerb::kSetDurability:
      return "set-durability";
    case AdminVerb::kForget:
      return "forget";
    case AdminVerb::kRestart:
      return "restart";
    case AdminVerb::kReload:
      return "reload";
    case AdminVerb::kReinit:
      return "reinit";
    case AdminVerb::kBroker:
      return "broker";
    case AdminVerb::kRestoreData:
      return "restore";
    case AdminVerb::kBackup:
      return "backup";
    case AdminVerb::kPrepareRestore:
      return "prepare-restore";
    case AdminVerb::kEndBackupJob:
      return "end-backup-job";
  }
  return "?";
}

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
