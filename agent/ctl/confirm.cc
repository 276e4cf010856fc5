#include "agent/ctl/confirm.h"

#include <ostream>

#include "absl/strings/str_cat.h"
#include "agent/ctl/table.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/description.h"

namespace mainstay::ctl {
namespace {

using rpc::AdminVerb;

// RabbitMQ has its own prompts: it has no primary, and each classic queue lives on one member only.
std::string BrokerQuestion(const rpc::AdminCommand& command) {
  const std::string& member = command.target;
  const std::string lost =
      command.accept_loss ? absl::StrCat(" QUEUES THAT ONLY ", member, " HAS ARE LOST.") : "";
  switch (command.verb) {
    case AdminVerb::kFailover:
      return absl::StrCat("Let ", member.empty() ? "a member" : member,
                          " continue without the others? DATA THAT ONLY THEY HAVE WILL BE LOST.");
    case AdminVerb::kReinit:
      return absl::StrCat("Remove ", member, " from the cluster, delete its data and let it join again?",
                          lost);
    case AdminVerb::kForget:
      return absl::StrCat("Remove ", member, " from the cluster permanently?", lost);
    case AdminVerb::kFence:
      return absl::StrCat("Drain ", member, "? Its clients must connect to others until `mainstay unfence ",
                          member, "`.");
    case AdminVerb::kRestart:
      return absl::StrCat("Restart the broker of ", member, " as soon as that is safe?");
    default:
      return "";
  }
}

}  // namespace

std::string RestoreQuestion(int64_t time_ms) {
  return absl::StrCat("Restore all databases to ", FormatUtcMillis(time_ms),
                      "? THEY WILL LOSE ALL LATER WRITES; only the archive keeps those.");
}

std::string ConfirmationPrompt(const rpc::AdminCommand& command, const std::string& old_leader,
                               const std::string& engine) {
  if (!engine::Describe(engine).has_primary && command.verb != AdminVerb::kBroker)
    return BrokerQuestion(command);
  const std::string to = command.target.empty() ? "the best replica" : command.target;
  const std::string leader = old_leader.empty() ? "nobody" : old_leader;
  switch (command.verb) {
    case AdminVerb::kSwitchover:
      return absl::StrCat("Switch over from ", leader, " to ", to, "? Connections to ", leader,
                          " will be closed.");
    case AdminVerb::kFailover:
      return absl::StrCat("Fail over from ", leader, " to ", to, "?",
                          command.accept_loss ? " ACKNOWLEDGED WRITES MAY BE LOST." : "");
    case AdminVerb::kReinit:
      return absl::StrCat("Delete the data of ", to, " and clone it again?");
    case AdminVerb::kForget:
      return absl::StrCat("Forget ", to, "? Its replication slot will be dropped.");
    case AdminVerb::kFence:
      return absl::StrCat("Stop the database of ", to, " and keep it stopped?");
    case AdminVerb::kRestart:
      return absl::StrCat("Restart the database of ", to, "?",
                          to == old_leader ? " It is the primary: connections will be closed." : "");
    case AdminVerb::kBroker:
      return command.task == rpc::BrokerTask::kEnableFlags
                 ? "Enable all stable feature flags? There is no way back to the version before the upgrade."
                 : "";
    case AdminVerb::kPrepareRestore:
      return RestoreQuestion(command.time_ms);
    case AdminVerb::kPause:
    case AdminVerb::kResume:
    case AdminVerb::kUnfence:
    case AdminVerb::kSetDurability:
    case AdminVerb::kReload:
    case AdminVerb::kBackup:
    case AdminVerb::kEndBackupJob:
    case AdminVerb::kRestoreData:  // confirmed before the data were prepared
      return "";
  }
  return "";
}

bool CanLoseData(const rpc::AdminCommand& command) {
  return command.verb == AdminVerb::kReinit || command.verb == AdminVerb::kPrepareRestore ||
         ((command.verb == AdminVerb::kFailover || command.verb == AdminVerb::kForget) &&
          command.accept_loss);
}

bool Confirmed(const std::string& question, const std::string& typed, const CommonFlags& common,
               const Program& program) {
  if (question.empty() || common.yes || !program.in_is_terminal || !program.read_line) return true;
  if (typed.empty()) {
    *program.err << question << " [y/N] " << std::flush;
  } else {
    *program.err << question << "\nType the cluster's name, " << Printable(typed)
                 << ", to confirm: " << std::flush;
  }
  const std::string answer = program.read_line();
  return typed.empty() ? answer == "y" || answer == "Y" || answer == "yes" : answer == typed;
}

}  // namespace mainstay::ctl
