// The admin verbs: the requests that change a cluster. The gRPC services and their clients, the rights, the
// audit log, the command line with its completion, and the coordinator's plans and page all follow from the
// methods below and the rows in verb_table.cc. docs/HACKING.md says how to add one.
#ifndef MAINSTAY_LIB_RPC_API_VERB_TABLE_H_
#define MAINSTAY_LIB_RPC_API_VERB_TABLE_H_

#include <cstdint>

#include "absl/types/span.h"

// Each verb is a method of agent.proto: X(method, its request). A macro, because gRPC's generated code wants
// a function of that name and type.
#define MAINSTAY_AGENT_VERBS(X)            \
  X(Switchover, SwitchoverRequest)         \
  X(Failover, FailoverRequest)             \
  X(Pause, PauseRequest)                   \
  X(Resume, ResumeRequest)                 \
  X(Restart, RestartRequest)               \
  X(Reload, ReloadRequest)                 \
  X(Reinit, ReinitRequest)                 \
  X(Fence, FenceRequest)                   \
  X(Unfence, UnfenceRequest)               \
  X(Forget, ForgetRequest)                 \
  X(SetDurability, SetDurabilityRequest)   \
  X(Promote, PromoteRequest)               \
  X(Demote, DemoteRequest)                 \
  X(Upgrade, UpgradeRequest)               \
  X(CheckUpgrade, CheckUpgradeRequest)     \
  X(UndoUpgrade, UndoUpgradeRequest)       \
  X(FinishUpgrade, FinishUpgradeRequest)   \
  X(Broker, BrokerRequest)                 \
  X(Backup, MakeBackupRequest)             \
  X(PrepareRestore, PrepareRestoreRequest) \
  X(RestoreData, RestoreDataRequest)       \
  X(EndBackupJob, EndBackupJobRequest)

// Those that a coordinator runs as a plan: X(the agent's method, that of coordinator.proto, its request).
#define MAINSTAY_COORDINATOR_VERBS(X)                              \
  X(Switchover, Switchover, CoordinatorSwitchoverRequest)          \
  X(Failover, Failover, CoordinatorFailoverRequest)                \
  X(Pause, Pause, CoordinatorPauseRequest)                         \
  X(Resume, Resume, CoordinatorResumeRequest)                      \
  X(Restart, Restart, CoordinatorRestartRequest)                   \
  X(Reload, Reload, CoordinatorReloadRequest)                      \
  X(Reinit, Reinitialize, ReinitializeRequest)                     \
  X(Fence, Fence, CoordinatorFenceRequest)                         \
  X(Unfence, Unfence, CoordinatorUnfenceRequest)                   \
  X(Promote, Promote, CoordinatorPromoteRequest)                   \
  X(Demote, Demote, CoordinatorDemoteRequest)                      \
  X(Upgrade, Upgrade, CoordinatorUpgradeRequest)                   \
  X(CheckUpgrade, CheckUpgrade, CoordinatorCheckUpgradeRequest)    \
  X(UndoUpgrade, UndoUpgrade, CoordinatorUndoUpgradeRequest)       \
  X(FinishUpgrade, FinishUpgrade, CoordinatorFinishUpgradeRequest) \
  X(Backup, Backup, BackupRequest)                                 \
  X(PrepareRestore, Restore, RestoreRequest)

namespace mainstay::rpc {

enum class Role : uint8_t;  // rights.h

// kSwitchover, kFailover, ...
#define MAINSTAY_ENUMERATOR(Method, Request) k##Method,
enum class AdminVerb : uint8_t { MAINSTAY_AGENT_VERBS(MAINSTAY_ENUMERATOR) };
#undef MAINSTAY_ENUMERATOR

struct VerbRow {
  // What a request's target names. The first three go to the lock's holder.
  enum Target : uint8_t {
    kNoTarget,
    kNewPrimary,   // optional; the caller waits until it accepts writes
    kOtherMember,  // required
    kMember,       // the member that must receive the request
    kMemberOrAll,  // likewise; without one, a coordinator asks every member
  };
  // Fields that the command line offers or the audit log records. verb_requests.h carries all fields.
  enum Field : uint16_t {
    kLostWrites = 1,  // accept_loss, of acknowledged writes
    kLostQueues = 2,  // accept_loss, of RabbitMQ's queues
    kDurability = 4,
    kTask = 8,
    kTime = 16,
    kSchedule = 32,  // of a plan: at
    kRolling = 64,   // of a plan: in_place and pending_only
    kDryRun = 128,   // the agent itself says whether it would refuse
    kSourceStopped = 256,
    kForce = 512,
  };

  bool GoesToMember() const { return target == kMember || target == kMemberOrAll; }
  bool Has(Field field) const { return (fields & field) != 0; }
  const char* Typed() const { return option != nullptr ? command : name; }  // in the command line's messages

  AdminVerb verb;
  const char* name;  // in the audit log, metrics, messages and requests of the coordinator's page
  Role role;         // the weakest that may ask for it, of an agent or a coordinator
  Target target = kNoTarget;
  uint16_t fields = 0;
  bool deletes_data = false;  // also without accept_loss
  bool moves_writes = false;  // to or from the source: nobody can write between two such requests
  bool rehearses = false;     // a major upgrade, which may take minutes; its answer has several lines
  // `mainstay COMMAND [member]`. Null: `broker`, `backup` and `restore` have grammars of their own.
  const char* command = nullptr;
  const char* option = nullptr;  // that makes another verb's command mean this verb
  const char* help = nullptr;
  const char* member_help = "member";
  const char* question = "";  // to confirm, with {member} and {primary}; "": none
  // The text of a plan's step, after the member's name if it goes to one. Null: plan_make.cc has the steps.
  const char* step = nullptr;
};

absl::Span<const VerbRow> VerbTable();  // in the order of `mainstay --help`
const VerbRow& RowOf(AdminVerb verb);
const char* ToString(AdminVerb verb);  // "set-durability"
// The agent's method: "/mainstay.v1.Agent/SetDurability".
const char* AgentMethod(AdminVerb verb);
// The coordinator's: "/mainstay.v1.Coordinator/Reinitialize"; null: it has none.
const char* CoordinatorMethod(AdminVerb verb);

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_API_VERB_TABLE_H_
