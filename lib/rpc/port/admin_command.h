// Administrators' requests to an agent and its answers, as plain data.
#ifndef MAINSTAY_LIB_RPC_PORT_ADMIN_COMMAND_H_
#define MAINSTAY_LIB_RPC_PORT_ADMIN_COMMAND_H_

#include <cstdint>
#include <string>
#include <vector>

#include "lib/base/time.h"
#include "lib/election/action.h"
#include "lib/election/event.h"
#include "lib/election/record.h"

namespace mainstay::rpc {

enum class AdminVerb : uint8_t {
  kSwitchover,
  kFailover,
  kPause,
  kResume,
  kFence,
  kUnfence,
  kSetDurability,
  kForget,  // to the core (election::AdminAsked)
  kRestart,
  kReload,
  kReinit,       // to the engine of this member
  kBroker,       // RabbitMQ's definitions, of its maintenance leader
  kRestoreData,  // to the engine of this member, then to the core
  kBackup,
  kPrepareRestore,
  kEndBackupJob,  // to what makes backups beside this primary
};
// Of kBroker.
enum class BrokerTask : uint8_t { kTopology, kApplyTopology, kBackup, kRestore, kFlags, kEnableFlags };
const char* ToString(BrokerTask task);          // "apply-topology"
const char* ToString(AdminVerb verb);           // "switchover"
const char* ToString(election::AdminStatus s);  // "done"

// The base backup that a primary's agent wants made.
struct BackupOrder {
  std::string archive;
  bool full = false;
  uint64_t storage = 0;  // a hash of where it goes and who can read it
};

struct AdminCommand {
  std::string id;  // idempotency id: the same id again gets the same answer and the thing is done once
  AdminVerb verb = AdminVerb::kPause;
  election::Name target;
  bool accept_loss = false;  // kFailover; of RabbitMQ also kForget, kReinit
  election::Durability durability = election::Durability::kGuarded;  // kSetDurability
  BrokerTask task = BrokerTask::kTopology;                           // kBroker
  std::string definitions;                                           // kBroker, kRestore: JSON
  int64_t time_ms = 0;                                               // kPrepareRestore: Unix
  std::string backup;  // kPrepareRestore: from this one; "" : the best
  // kEndBackupJob: which. kRestoreData: only what this kPrepareRestore made; "" : whoever made them.
  std::string job;
  BackupOrder order;  // kBackup, of a standby; without an archive: the primary is asked
  MonoTime deadline;  // of the caller, own clock: not yet begun by then -> do not begin
  std::string actor;  // who, for the audit log: "local", later the certificate's name
  std::string peer;   // from where: "ipv4:127.0.0.1:4711", "unix:"
  std::string reason;
};
// What whoever asks believes of the cluster: refused when it is otherwise.
struct Expectation {
  election::Name leader;      // "" : whoever leads
  election::Epoch epoch = 0;  // 0: any
};
struct AdminAnswer {
  election::AdminStatus status = election::AdminStatus::kFailed;
  std::string message;            // says what to do next unless done
  std::vector<std::string> left;  // of kBroker: what is otherwise than it shall be, a sentence each
};

// What the storage is asked for.
struct BackupQuestion {
  int64_t restore_ms = 0;  // what restoring that time would take; 0: which backups there are
  std::string backup;      // of restore_ms: from this one; "" : the best
};
struct BackupAnswer {
  std::string where;    // the storage, without credentials
  std::string catalog;  // JSON of `mainstay backup list`, by zstd
  std::string plan;     // of restore_ms, for people
};

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_PORT_ADMIN_COMMAND_H_
