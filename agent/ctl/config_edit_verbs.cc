#include "agent/ctl/config_edit_verbs.h"

#include <algorithm>
#include <ostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "agent/config/schema.h"
#include "agent/config/shared.h"
#include "agent/ctl/admin_verbs.h"
#include "agent/ctl/cluster.h"
#include "agent/ctl/confirm.h"
#include "agent/ctl/coordinator_retry.h"
#include "agent/ctl/coordinator_verbs.h"
#include "agent/ctl/output_format.h"
#include "agent/ctl/table.h"
#include "lib/base/json.h"
#include "lib/base/random.h"
#include "lib/rpc/admin_client.h"

namespace mainstay::ctl {
namespace {

void PrintConfigReply(const v1::GetConfigReply& reply, const CommonFlags& common, const Program& program) {
  if (IsMachineReadable(common)) {
    *program.out << FormatMachineReadable(DumpJson(OrderedJson{{"member", reply.member()},
                                                               {"version", reply.version()},
                                                               {"where", reply.where()},
                                                               {"shared", reply.shared()},
                                                               {"yaml", reply.yaml()}}),
                                          common);
    return;
  }
  *program.out << "# In force at " << Printable(reply.member()) << "; secrets are ***.\n" << reply.yaml();
  if (reply.where().empty()) return;
  *program.out << "\n# Shared by all members, in " << Printable(reply.where())
               << (reply.shared().empty() ? ": none yet; `mainstay config edit` makes them\n" : ":\n");
  for (absl::string_view line : absl::StrSplit(reply.shared(), '\n', absl::SkipEmpty()))
    *program.out << "#   " << line << "\n";
}

absl::StatusOr<v1::GetConfigReply> AskConfig(const std::string& member, const CommonFlags& common,
                                             const Program& program) {
  return AskAny<v1::GetConfigReply>(common, program, kReadPatience,
                                    [&](rpc::CoordinatorClient* c, Duration left) {
                                      v1::GetConfigRequest request;
                                      *request.mutable_cluster() = RefOf(common);
                                      request.set_member(member);
                                      return c->GetConfig(request, left);
                                    });
}

// Returns the shared settings after the requested edit.
absl::StatusOr<std::string> Wanted(const EditFlags& flags, const std::string& now) {
  if (!flags.file.empty() && (!flags.set.empty() || !flags.unset.empty()))
    return absl::InvalidArgumentError("--file replaces all shared settings; leave out --set and --unset");
  if (!flags.file.empty()) return agent::schema::ReadConfigFile(flags.file);
  std::vector<std::pair<std::string, std::string>> set;
  for (const std::string& one : flags.set) {
    const std::pair<std::string, std::string> item = absl::StrSplit(one, absl::MaxSplits('=', 1));
    if (item.first.empty() || item.first.size() == one.size())
      return absl::InvalidArgumentError(absl::StrCat("--set ", one, " has no value; write path=value"));
    set.push_back(item);
  }
  if (set.empty() && flags.unset.empty())
    return absl::InvalidArgumentError(
        "nothing to change; give --set path=value, --unset path or --file FILE");
  return agent::EditSharedSettings(now, set, flags.unset);
}

int PrintEditResult(const v1::EditConfigReply& reply, const CommonFlags& common, const Program& program) {
  const auto join = [](const auto& list) {
    std::string out;
    for (const std::string& s : list) absl::StrAppend(&out, out.empty() ? "" : ", ", Printable(s));
    return out;
  };
  if (IsMachineReadable(common)) {
    OrderedJson out = {{"diff", reply.diff()}, {"version", reply.version()}, {"dry_run", common.dry_run}};
    out["in_force"] = std::vector<std::string>(reply.in_force().begin(), reply.in_force().end());
    out["waiting"] = std::vector<std::string>(reply.waiting().begin(), reply.waiting().end());
    out["pending_restart"] =
        std::vector<std::string>(reply.pending_restart().begin(), reply.pending_restart().end());
    out["refused"] = std::vector<std::string>(reply.refused().begin(), reply.refused().end());
    *program.out << FormatMachineReadable(DumpJson(out), common);
    return reply.refused().empty() ? kExitOk : kExitFailed;
  }
  if (common.dry_run) {
    *program.out << "dry run: nothing was changed\n";
    return kExitOk;
  }
  *program.out << "config edit: written";
  if (!reply.in_force().empty()) *program.out << "; in force at " << join(reply.in_force());
  *program.out << "\n";
  if (!reply.waiting().empty())
    *program.out << Wrap(absl::StrCat("Not yet at ", join(reply.waiting()),
                                      ": a pod gets the file within seconds (RabbitMQ: about a minute); a "
                                      "member that is down gets it when it comes back."),
                         0)
                 << "\n";
  *program.out << (reply.pending_restart().empty()
                       ? "`mainstay status` shows settings that need a database restart; `mainstay restart "
                         "--pending` applies them.\n"
                       : absl::StrCat("Waits for `mainstay restart`: ", join(reply.pending_restart()), "\n"));
  for (const std::string& refused : reply.refused())
    *program.err << "mainstay config edit: not applied by " << Printable(refused) << "\n";
  return reply.refused().empty() ? kExitOk : kExitFailed;
}

}  // namespace

int ShowConfig(const std::string& member, const CommonFlags& common, const Program& program) {
  if (!Coordinators(common, program).empty()) {
    const auto reply = AskConfig(member, common, program);
    if (!reply.ok()) return ExplainCoordinator("config show", reply.status(), common, program);
    PrintConfigReply(*reply, common, program);
    return kExitOk;
  }
  const Seeds seeds = FindSeeds(common, program);
  if (!seeds.problem.empty()) return PrintFailure(program, "config show", kExitUsage, seeds.problem);
  const Cluster cluster =
      Discover(seeds.addresses, false, std::min<Duration>(kPatience, common.timeout), seeds.tls);
  if (const int code = CheckAnswers("config show", cluster, seeds, common, program); code != kExitOk)
    return code;
  const std::string whose = !member.empty()          ? member
                            : cluster.leader.empty() ? cluster.best->member()
                                                     : cluster.leader;
  const auto it = cluster.members.find(whose);
  if (it == cluster.members.end())
    return PrintFailure(program, "config show", kExitUsage,
                        absl::StrCat(Printable(whose), " is not a member; `mainstay status` lists them"));
  const auto reply = rpc::AdminClient(it->second.address, seeds.tls).GetSettings(kPatience);
  if (!reply.ok())
    return PrintFailure(
        program, "config show", kExitUnreachable,
        absl::StrCat(Printable(whose), ": ", Printable(std::string(reply.status().message()))));
  v1::GetConfigReply shown;
  shown.set_member(reply->member());
  shown.set_yaml(reply->yaml());
  shown.set_shared(reply->shared());
  shown.set_where(reply->shared_file());
  PrintConfigReply(shown, common, program);
  return kExitOk;
}

int EditConfig(const EditFlags& flags, const CommonFlags& common, const Program& program) {
  if (Coordinators(common, program).empty())
    return PrintFailure(
        program, "config edit", kExitUsage,
        "a coordinator is needed, since all members share the change; give --coordinator, or change "
        "the members' files");
  const auto now = AskConfig("", common, program);
  if (!now.ok()) return ExplainCoordinator("config edit", now.status(), common, program);
  const absl::StatusOr<std::string> wanted = Wanted(flags, now->shared());
  if (!wanted.ok())
    return PrintFailure(program, "config edit", kExitUsage, std::string(wanted.status().message()));
  v1::EditConfigRequest request;
  request.mutable_meta()->set_id(UuidV7());
  request.mutable_meta()->set_reason(common.reason);
  *request.mutable_cluster() = RefOf(common);
  request.set_version(now->version());
  request.set_yaml(*wanted);
  const auto ask = [&](bool dry_run) {
    request.mutable_meta()->set_dry_run(dry_run);
    return AskAny<v1::EditConfigReply>(
        common, program, kTakeoverPatience,
        [&](rpc::CoordinatorClient* c, Duration left) { return c->EditConfig(request, left); });
  };
  auto reply = ask(true);
  if (!reply.ok()) return ExplainCoordinator("config edit", reply.status(), common, program);
  if (!IsMachineReadable(common))
    *program.out << (reply->diff().empty() ? "no setting changes on the member that was compared\n"
                                           : reply->diff());
  if (common.dry_run) return PrintEditResult(*reply, common, program);
  if (!Confirmed(absl::StrCat("Change this for all members of ",
                              Printable(common.cluster.empty() ? "the cluster" : common.cluster), "?"),
                 "", common, program))
    return PrintFailure(program, "config edit", kExitRefused, "not confirmed; nothing was done");
  reply = ask(false);
  if (!reply.ok()) return ExplainCoordinator("config edit", reply.status(), common, program);
  return PrintEditResult(*reply, common, program);
}

}  // namespace mainstay::ctl
