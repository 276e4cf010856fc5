#include "lib/rpc/api/verb_table.h"

#include <cstddef>
#include <iterator>

#include "lib/rpc/api/rights.h"

namespace mainstay::rpc {
namespace {

constexpr VerbRow kVerbRows[] = {
    {.verb = AdminVerb::kSwitchover,
     .name = "switchover",
     .role = Role::kOperator,
     .target = VerbRow::kNewPrimary,
     .fields = VerbRow::kSchedule | VerbRow::kForce,
     .command = "switchover",
     .help = "switch to another primary without losing an acknowledged write",
     .member_help = "the new primary (optional)",
     .question = "Switch over from {primary} to {member}? Connections to {primary} will be closed."},
    {.verb = AdminVerb::kFailover,
     .name = "failover",
     .role = Role::kAdmin,
     .target = VerbRow::kNewPrimary,
     .fields = VerbRow::kLostWrites,
     .command = "failover",
     .help = "promote a replica when the primary is down",
     .member_help = "the new primary (optional)",
     .question = "Fail over from {primary} to {member}?"},
    {.verb = AdminVerb::kPause,
     .name = "pause",
     .role = Role::kOperator,
     .command = "pause",
     .help = "disable automatic failover until resume",
     .step = "automatic failover is paused"},
    {.verb = AdminVerb::kResume,
     .name = "resume",
     .role = Role::kOperator,
     .command = "resume",
     .help = "enable automatic failover again",
     .step = "automatic failover is resumed"},
    {.verb = AdminVerb::kRestart,
     .name = "restart",
     .role = Role::kOperator,
     .target = VerbRow::kMemberOrAll,
     .fields = VerbRow::kRolling,
     .command = "restart",
     .help = "restart a member's database, keeping its role",
     .member_help = "member (default with a coordinator: all, replicas first)",
     .question = "Restart the database of {member}?"},
    {.verb = AdminVerb::kReload,
     .name = "reload",
     .role = Role::kOperator,
     .target = VerbRow::kMemberOrAll,
     .command = "reload",
     .help = "reload the configuration",
     .member_help = "member (default with a coordinator: all)",
     .step = "reloads its configuration"},
    {.verb = AdminVerb::kReinit,
     .name = "reinit",
     .role = Role::kAdmin,
     .target = VerbRow::kMember,
     .fields = VerbRow::kLostQueues,
     .deletes_data = true,
     .command = "reinit",
     .help = "delete a replica's data and clone again",
     .question = "Delete the data of {member} and clone it again?",
     .step = "deletes its data and clones again"},
    {.verb = AdminVerb::kFence,
     .name = "fence",
     .role = Role::kOperator,
     .target = VerbRow::kMember,
     .command = "fence",
     .help = "stop a member's database and keep it stopped",
     .question = "Stop the database of {member} and keep it stopped?",
     .step = "is stopped until unfenced"},
    {.verb = AdminVerb::kUnfence,
     .name = "unfence",
     .role = Role::kOperator,
     .target = VerbRow::kMember,
     .command = "unfence",
     .help = "let a fenced member's database start again",
     .step = "is unfenced and may start again"},
    {.verb = AdminVerb::kForget,
     .name = "forget",
     .role = Role::kAdmin,
     .target = VerbRow::kOtherMember,
     .fields = VerbRow::kLostQueues,
     .command = "forget",
     .help = "remove a member permanently",
     .question = "Forget {member}? Its replication slot will be dropped."},
    {.verb = AdminVerb::kSetDurability,
     .name = "set-durability",
     .role = Role::kAdmin,
     .fields = VerbRow::kDurability,
     .command = "durability",
     .help = "set whether writes wait for replicas"},
    {.verb = AdminVerb::kPromote,
     .name = "promote",
     .role = Role::kAdmin,
     .fields = VerbRow::kLostWrites | VerbRow::kDryRun | VerbRow::kSourceStopped,
     .moves_writes = true,
     .command = "promote",
     .help = "cut over: stop following the source, and accept writes",
     .question = "Stop following the source, and let {primary} accept writes?",
     .step = "the cluster stops following its source and accepts writes"},
    {.verb = AdminVerb::kDemote,
     .name = "demote",
     .role = Role::kAdmin,
     .fields = VerbRow::kLostWrites | VerbRow::kDryRun,
     .moves_writes = true,
     .command = "demote",
     .help = "stop accepting writes, and follow the source",
     .question = "Follow the source? This cluster will accept no writes until `mainstay promote`.",
     .step = "the cluster stops accepting writes and follows its source"},
    {.verb = AdminVerb::kUpgrade,
     .name = "upgrade",
     .role = Role::kAdmin,
     .rehearses = true,
     .command = "upgrade",
     .help = "upgrade PostgreSQL to a later major version",
     .question = "Upgrade to the new major version? Connections will be closed, and writes stop meanwhile.",
     .step = "the upgrade is rehearsed, and done if that passes"},
    {.verb = AdminVerb::kCheckUpgrade,
     .name = "check-upgrade",
     .role = Role::kOperator,
     .rehearses = true,
     .command = "upgrade",
     .option = "--check",
     .help = "only rehearse it on a standby, and estimate how long writes will stop"},
    {.verb = AdminVerb::kUndoUpgrade,
     .name = "undo-upgrade",
     .role = Role::kAdmin,
     .fields = VerbRow::kLostWrites,
     .command = "upgrade",
     .option = "--undo",
     .help = "switch over to the member that keeps the data from before the upgrade",
     .question = "Go back to the data from before the upgrade? EVERY WRITE SINCE THEN IS DISCARDED."},
    {.verb = AdminVerb::kFinishUpgrade,
     .name = "finish-upgrade",
     .role = Role::kAdmin,
     .command = "upgrade",
     .option = "--finish",
     .help = "let that member upgrade now; rollback is then no longer possible",
     .question = "Give up the data from before the upgrade? `mainstay upgrade --undo` is impossible then.",
     .step = "the member that keeps the former data upgrades them too"},
    // RabbitMQ's definitions. For admins, because it can set users and their passwords.
    {.verb = AdminVerb::kBroker, .name = "broker", .role = Role::kAdmin, .fields = VerbRow::kTask},
    {.verb = AdminVerb::kBackup, .name = "backup", .role = Role::kOperator, .target = VerbRow::kMember},
    {.verb = AdminVerb::kPrepareRestore,
     .name = "prepare-restore",
     .role = Role::kAdmin,
     .target = VerbRow::kMember,
     .fields = VerbRow::kTime,
     .deletes_data = true},
    // It is confirmed before the data are prepared.
    {.verb = AdminVerb::kRestoreData, .name = "restore", .role = Role::kAdmin, .target = VerbRow::kMember},
    {.verb = AdminVerb::kEndBackupJob,
     .name = "end-backup-job",
     .role = Role::kOperator,
     .target = VerbRow::kMember},
};

#define MAINSTAY_PATH(Method, Request) "/mainstay.v1.Agent/" #Method,
constexpr const char* kAgentMethods[] = {MAINSTAY_AGENT_VERBS(MAINSTAY_PATH)};
#undef MAINSTAY_PATH

constexpr bool RowsAreComplete() {
  size_t i = 0;
  for (const VerbRow& row : kVerbRows) {
    if (row.verb != static_cast<AdminVerb>(i++)) return false;
    if (row.role != Role::kOperator && row.role != Role::kAdmin) return false;
  }
  return i == std::size(kAgentMethods);
}
static_assert(RowsAreComplete(), "each of MAINSTAY_AGENT_VERBS needs a row with a role, in the same order");

}  // namespace

absl::Span<const VerbRow> VerbTable() { return kVerbRows; }
const VerbRow& RowOf(AdminVerb verb) { return kVerbRows[static_cast<size_t>(verb)]; }
const char* ToString(AdminVerb verb) { return RowOf(verb).name; }
const char* AgentMethod(AdminVerb verb) { return kAgentMethods[static_cast<size_t>(verb)]; }

const char* CoordinatorMethod(AdminVerb verb) {
#define MAINSTAY_PATH(Verb, Method, Request) \
  if (verb == AdminVerb::k##Verb) return "/mainstay.v1.Coordinator/" #Method;
  MAINSTAY_COORDINATOR_VERBS(MAINSTAY_PATH)
#undef MAINSTAY_PATH
  return nullptr;
}

}  // namespace mainstay::rpc
