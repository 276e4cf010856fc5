#include "agent/ctl/confirm.h"

#include <ostream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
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

bool CanAsk(const CommonFlags& common, const Program& program) {
  return !common.yes && program.in_is_terminal && program.read_line;
}

}  // namespace

std::string RestoreQuestion(int64_t time_ms) {
  return absl::StrCat("Restore all databases to ", FormatUtcMillis(time_ms),
                      "? THEY WILL LOSE ALL LATER WRITES; only the archive keeps those.");
}

std::string ConfirmationPrompt(const rpc::AdminCommand& command, const std::string& old_leader,
                               const std::string& engine, bool follows) {
  if (command.dry_run) return "";
  if (!engine::Describe(engine).has_primary && command.verb != AdminVerb::kBroker)
    return BrokerQuestion(command);
  if (command.verb == AdminVerb::kPrepareRestore) return RestoreQuestion(command.time_ms);
  if (command.verb == AdminVerb::kBroker && command.task == rpc::BrokerTask::kEnableFlags)
    return "Enable all stable feature flags? You cannot roll back to the version before the upgrade.";
  if (StopsAllBrokers(command))
    return absl::StrCat("Stop ALL brokers, and start them ",
                        command.task == rpc::BrokerTask::kEnableTls ? "with" : "without",
                        " TLS between them? No client is served until they are back. Transient queues and "
                        "messages are lost; persistent messages in durable queues stay.");
  const rpc::VerbRow& row = rpc::RowOf(command.verb);
  // Without the flag the primary refuses, and says why.
  if (command.verb == AdminVerb::kUndoUpgrade) return command.accept_loss ? row.question : "";
  const std::string member = command.target.empty() ? "the best replica" : command.target;
  const std::string primary = old_leader.empty() ? "nobody" : old_leader;
  std::string question = absl::StrReplaceAll(row.question, {{"{member}", member}, {"{primary}", primary}});
  if (row.Has(rpc::VerbRow::kLostWrites) && command.accept_loss)
    question += " ACKNOWLEDGED WRITES MAY BE LOST.";
  if (command.verb == AdminVerb::kRestart && member == old_leader)
    absl::StrAppend(&question, " It is the ", follows ? "standby leader" : "primary",
                    ": connections will be closed.");
  return question;
}

bool CanLoseData(const rpc::AdminCommand& command) {
  return rpc::RowOf(command.verb).deletes_data || command.accept_loss;
}

bool StopsAllBrokers(const rpc::AdminCommand& command) {
  return command.verb == AdminVerb::kBroker &&
         (command.task == rpc::BrokerTask::kEnableTls || command.task == rpc::BrokerTask::kDisableTls);
}

bool QuotesDryRun(const rpc::AdminCommand& command, const CommonFlags& common, const Program& program) {
  return command.verb == AdminVerb::kPromote && command.accept_loss && !command.dry_run &&
         CanAsk(common, program);
}

std::string QuoteDryRun(const std::string& answer) {
  std::string line = Printable(std::string(absl::StripTrailingAsciiWhitespace(answer)));
  if (line.empty()) return "";
  line[0] = absl::ascii_toupper(static_cast<unsigned char>(line[0]));
  return line + ".\n";
}

bool Confirmed(const std::string& question, const std::string& typed, const CommonFlags& common,
               const Program& program) {
  if (question.empty() || !CanAsk(common, program)) return true;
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
