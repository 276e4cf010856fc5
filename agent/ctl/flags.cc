#include "agent/ctl/flags.h"

#include <CLI/CLI.hpp>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "agent/ctl/list_options.h"

namespace mainstay::ctl {
namespace {

// Prints a flag with an optional value as "--check[=all]"; CLI11 would print "--check{primary} [=all]".
class OptionalValueFormatter : public CLI::Formatter {
 public:
  std::string make_option_name(const CLI::Option* option, bool positional) const override {
    const std::string name = Formatter::make_option_name(option, positional);
    return name.substr(0, name.find('{'));
  }
  std::string make_option_opts(const CLI::Option* option) const override {
    return option->get_fnames().empty() ? Formatter::make_option_opts(option) : option->get_option_text();
  }
};

void AddCoordinator(CLI::App* app, CommandLine* p) {
  app->add_option("--token-file", p->common.token_file,
                  "file with a Kubernetes token, for a coordinator that accepts them; needs --tls-ca");
  app->add_option("--coordinator", p->common.coordinators,
                  "coordinator to ask: unix:/path or host:port; repeatable");
  app->add_option("--cluster", p->common.cluster,
                  "the coordinator's cluster: NAME or NAMESPACE/NAME; not needed if it has only one");
  app->add_option("--context", p->common.context, "use a context saved by `mainstay context add`");
}

void AddTls(CLI::App* app, CommandLine* p);

// `backup`, `backup list` and `restore` run next to a member, or from anywhere through a coordinator.
void AddCoordinatorToBackups(CLI::App* root, CommandLine* p) {
  CLI::App* backup = root->get_subcommand("backup");
  for (CLI::App* app : {backup, backup->get_subcommand("list"), root->get_subcommand("restore")}) {
    app->add_option("--coordinator", p->common.coordinators,
                    "run it on the agents of --cluster, through this coordinator; repeatable");
    app->add_option("--token-file", p->common.token_file, "with a coordinator: file with a Kubernetes token");
    app->add_option("--context", p->common.context, "use a context saved by `mainstay context add`");
    AddTls(app, p);
    app->add_option("--timeout", p->backup.timeout,
                    "with a coordinator: how long to wait, such as 1h (default: until it ends)");
    if (app->get_name() == "list") continue;
    app->add_flag("--no-wait", p->common.no_wait, "with a coordinator: return as soon as it has started");
    app->add_option("--reason", p->common.reason, "with a coordinator: reason to record in the audit log");
  }
}

void AddOutput(CLI::App* app, CommandLine* p) {
  app->add_option("-o,--output", p->common.output, "text, wide, json or yaml")
      ->check(CLI::IsMember({"text", "wide", "json", "yaml"}))
      ->capture_default_str();
}

void AddWatch(CLI::App* app, CommandLine* p) {
  app->add_flag("-w,--watch", p->status.watch, "refresh until interrupted");
  app->add_option("--interval", p->status.interval, "time between refreshes")->capture_default_str();
  app->add_option("--rounds", p->status.rounds, "with --watch: exit after this many refreshes")->group("");
}

void AddTls(CLI::App* app, CommandLine* p) {
  app->add_option("--tls-dir", p->common.tls_dir,
                  "folder with your ca.crt, tls.crt and tls.key, as `mainstay certs issue` creates it");
  app->add_option("--tls-ca", p->common.tls_ca,
                  "file with the CA certificates that sign the members' certificates");
  app->add_option("--tls-cert", p->common.tls_cert, "file with your certificate");
  app->add_option("--tls-key", p->common.tls_key, "file with its private key");
  app->add_option(
      "--tls-name", p->common.tls_name,
      "DNS name in the server's certificate (default: agent.CLUSTER.mainstay, or coordinator.mainstay)");
}

// Options of the verbs that require a coordinator.
void AddCoordinatorVerb(CLI::App* app, CommandLine* p) {
  AddCoordinator(app, p);
  AddTls(app, p);
  app->add_option("--timeout", p->timeout, "how long to wait, such as 5s")->capture_default_str();
  AddOutput(app, p);
}

void AddCommon(CLI::App* app, CommandLine* p) {
  AddCoordinator(app, p);
  app->add_option("--address,--agent", p->common.addresses,
                  "agent to ask: host:port or unix:/path; repeatable");
  app->add_option("--config", p->common.config_file, "take the addresses from this configuration file");
  AddTls(app, p);
  app->add_option("--timeout", p->timeout, "how long to wait, such as 5s")->capture_default_str();
  AddOutput(app, p);
}

CLI::App* AddAdmin(CLI::App* root, CommandLine* p, const char* name, const char* help, rpc::AdminVerb verb,
                   const char* target) {
  CLI::App* app = root->add_subcommand(name, help);
  AddCommon(app, p);
  app->add_flag("-y,--yes", p->common.yes, "do not ask for confirmation");
  app->add_flag("--no-wait", p->common.no_wait, "return as soon as the request is accepted");
  app->add_option("--reason", p->common.reason, "reason to record in the audit log");
  const bool of_agents = verb == rpc::AdminVerb::kForget || verb == rpc::AdminVerb::kSetDurability ||
                         verb == rpc::AdminVerb::kBroker;  // a coordinator has no such plan to show
  if (!of_agents)
    app->add_flag("--dry-run", p->common.dry_run, "with a coordinator: show the steps, change nothing");
  if (verb == rpc::AdminVerb::kRestart) {
    app->add_flag("--in-place", p->change.in_place,
                  "restart the primary without a switchover (always the case without a coordinator)");
    app->add_flag("--pending", p->change.pending_only,
                  "with a coordinator: only members with a pending restart");
  }
  if (verb == rpc::AdminVerb::kSwitchover)
    app->add_option("--at", p->at, "with a coordinator: schedule it, such as 2h or 2027-01-31T03:00:00Z");
  if (target != nullptr) {
    CLI::Option* option = app->add_option("member", p->command.target, target);
    const bool optional = verb == rpc::AdminVerb::kSwitchover || verb == rpc::AdminVerb::kFailover ||
                          verb == rpc::AdminVerb::kRestart || verb == rpc::AdminVerb::kReload;
    option->required(!optional);
  }
  if (verb == rpc::AdminVerb::kFailover) {
    app->add_flag("--accept-loss,--force", p->command.accept_loss,
                  "continue even if acknowledged writes are lost");
  }
  if (verb == rpc::AdminVerb::kForget || verb == rpc::AdminVerb::kReinit)
    app->add_flag("--accept-loss", p->command.accept_loss,
                  "RabbitMQ: continue even if queues that only this member has are lost");
  if (verb == rpc::AdminVerb::kSetDurability) {
    app->add_option("mode", p->durability, "async, guarded or strict")
        ->required()
        ->check(CLI::IsMember({"async", "guarded", "strict"}));
  }
  app->callback([p, verb] {
    p->is_admin = true;
    p->command.verb = verb;
  });
  return app;
}

// `mainstay broker ...`, for RabbitMQ's definitions. All of these verbs go to the maintenance leader.
void AddBroker(CLI::App* root, CommandLine* p) {
  using rpc::BrokerTask;
  CLI::App* broker =
      root->add_subcommand("broker", "manage RabbitMQ's topology, definitions and feature flags");
  broker->require_subcommand(1);
  const auto add = [&](const char* name, const char* help, BrokerTask task, BrokerTask with_flag) {
    CLI::App* app = AddAdmin(broker, p, name, help, rpc::AdminVerb::kBroker, nullptr);
    app->callback([p, task, with_flag] {
      p->is_admin = true;
      p->command.verb = rpc::AdminVerb::kBroker;
      p->command.task = (p->apply || p->enable) && !p->common.dry_run ? with_flag : task;
    });
    if (task != with_flag) app->add_flag("--dry-run", p->common.dry_run, "only list, change nothing");
    return app;
  };
  add("topology", "list differences from the declared topology", BrokerTask::kTopology,
      BrokerTask::kApplyTopology)
      ->add_flag("--apply", p->apply, "repair them; undeclared objects are left alone");
  add("backup", "back up the definitions now", BrokerTask::kBackup, BrokerTask::kBackup);
  add("restore", "restore missing definitions from a backup", BrokerTask::kRestore, BrokerTask::kRestore)
      ->add_option("file", p->restored_file, "a backup, or output of `rabbitmqctl export_definitions`")
      ->required();
  add("flags", "list stable feature flags that are disabled", BrokerTask::kFlags, BrokerTask::kEnableFlags)
      ->add_flag("--enable", p->enable, "enable them, once all members are upgraded; cannot be undone");
}

void AddCerts(CLI::App* root, CommandLine* p) {
  CLI::App* certs = root->add_subcommand("certs", "manage a certificate authority and its certificates");
  certs->require_subcommand(1);
  CertsFlags* const f = &p->certs;
  const auto verb = [&](const char* name, const char* help) {
    CLI::App* app = certs->add_subcommand(name, help);
    app->add_option("--dir", f->dir, "directory of the authority")->capture_default_str();
    app->callback([p, name] { p->verb = absl::StrCat("certs ", name); });
    return app;
  };
  const auto days = [&](CLI::App* app, const char* help) {
    app->add_option("--days", f->days, help)->check(CLI::Range(1, 36500))->option_text("N");
  };
  CLI::App* init = verb("init", "create an authority, one per cluster");
  init->add_option("--cluster", f->cluster,
                   "cluster whose certificates it signs; '*': all clusters, for a coordinator");
  days(init, "validity in days (default: 3650)");
  CLI::App* issue = verb("issue", "create a key and a certificate");
  issue->add_option("role", f->role, "viewer, operator, admin, agent or coordinator")->required();
  issue->add_option("name", f->name, "name of the member or person; it appears in the audit log")->required();
  issue->add_option("--cluster", f->cluster,
                    "with an authority for all clusters: valid for this cluster only");
  issue->add_option("--host", f->hosts, "another DNS name or address of the server; repeatable");
  days(issue, "validity in days (default: 365)");
  issue->add_flag("--keep-key", f->keep_key, "keep this key at renewals; by default each creates a new one");
  CLI::App* renew = verb("renew", "renew certificates that are in the last third of their life");
  renew->add_option("which", f->which, "names from `certs status`; ca: the authority, which keeps its key");
  renew->add_flag("--all", f->all, "renew all certificates, due or not");
  renew->add_flag("--keep-key", f->keep_key, "keep their keys")
      ->excludes(
          renew->add_flag("--new-key", f->new_key, "create new keys, also for those issued with --keep-key"));
  days(renew, "validity in days (default: unchanged)");
  verb("status", "list certificates with their expiry; exit code 1 if one is due for renewal")
      ->add_option("-o,--output", f->output, "text or json")
      ->check(CLI::IsMember({"text", "json"}))
      ->capture_default_str();
}

void AddAgentFlags(CLI::App* app, CommandLine* p) {
  app->add_option("--config", p->agent.config_file, "configuration file (docs/CONFIGURATION.md)");
  app->add_option("--set", p->agent.sets, "path=value, overrides file and environment; repeatable");
  for (const NamedFlag& f : NamedFlags()) app->add_option(f.flag, p->agent.named[f.flag], f.help);
}

// The agent's flags. Those without a coordinator's setting still parse, but --help does not show them.
void AddCoordinatorFlags(CLI::App* app, CommandLine* p) {
  AddAgentFlags(app, p);
  for (const char* agent_only : {"--cluster", "--profile", "--data-dir"})
    app->get_option(agent_only)->group("");
  app->get_option("--name")->description("name of this coordinator");
}

// `logs`, `config show` and `config edit` (logs_verb.h, config_edit_verbs.h).
void AddConfigAndLogs(CLI::App* root, CLI::App* config, CommandLine* p) {
  const auto verb = [p](CLI::App* parent, const char* name, const char* full, const char* help) {
    CLI::App* app = parent->add_subcommand(name, help);
    app->callback([p, full] { p->verb = full; });
    return app;
  };
  CLI::App* logs = verb(root, "logs", "logs", "show the latest lines of the members' audit logs");
  AddCommon(logs, p);
  logs->add_option("member", p->member, "member (default: all)");
  logs->add_option("-n,--lines", p->logs.lines, "lines per member, up to 1000 (default: 20)")
      ->check(CLI::Range(1, 1000))
      ->option_text("N");
  logs->add_flag("-f,--follow", p->logs.follow, "print new lines as they appear, for --timeout at most");
  CLI::App* show =
      verb(config, "show", "config show", "show a running member's settings, and the shared ones");
  AddCommon(show, p);
  show->add_option("member", p->member, "member (default: the primary)");
  CLI::App* edit =
      verb(config, "edit", "config edit", "change the shared settings of all members, with a coordinator");
  AddCoordinatorVerb(edit, p);
  edit->add_option("--set", p->edit.set,
                   "path=value, such as postgresql.parameters.work_mem=8MB; repeatable");
  edit->add_option("--unset", p->edit.unset,
                   "remove this shared setting, so that the members' own files apply; repeatable");
  edit->add_option("--file", p->edit.file, "replace all shared settings by this YAML file");
  edit->add_flag("-y,--yes", p->common.yes, "do not ask for confirmation");
  edit->add_flag("--dry-run", p->common.dry_run, "show what would change, change nothing");
  edit->add_option("--reason", p->common.reason, "reason to record in the audit log");
}

void AddContexts(CLI::App* root, CommandLine* p) {
  CLI::App* context = root->add_subcommand("context", "manage saved connection settings");
  context->require_subcommand(1);
  const auto verb = [&](const char* name, const char* help) {
    CLI::App* app = context->add_subcommand(name, help);
    app->callback([p, name] { p->verb = absl::StrCat("context ", name); });
    return app;
  };
  CLI::App* add = verb("add", "save addresses, cluster and certificate paths under a name");
  AddCommon(add, p);
  for (const char* not_kept : {"--context", "--timeout", "--output"}) add->get_option(not_kept)->group("");
  add->add_option("name", p->context, "name of the context")->required();
  verb("use", "use a context by default")
      ->add_option("context", p->context, "name of the context")
      ->required();
  verb("remove", "delete a context")->add_option("context", p->context, "name of the context")->required();
  AddOutput(verb("list", "list contexts; * marks the default"), p);
}

void AddAdmins(CLI::App* root, CommandLine* p) {
  using rpc::AdminVerb;
  AddAdmin(root, p, "switchover", "switch to another primary without losing an acknowledged write",
           AdminVerb::kSwitchover, "the new primary (optional)");
  AddAdmin(root, p, "failover", "promote a replica when the primary is down", AdminVerb::kFailover,
           "the new primary (optional)");
  AddAdmin(root, p, "pause", "disable automatic failover until resume", AdminVerb::kPause, nullptr);
  AddAdmin(root, p, "resume", "enable automatic failover again", AdminVerb::kResume, nullptr);
  AddAdmin(root, p, "restart", "restart a member's database, keeping its role", AdminVerb::kRestart,
           "member (default with a coordinator: all, replicas first)");
  AddAdmin(root, p, "reload", "reload the configuration", AdminVerb::kReload,
           "member (default with a coordinator: all)");
  AddAdmin(root, p, "reinit", "delete a replica's data and clone again", AdminVerb::kReinit, "member");
  AddAdmin(root, p, "fence", "stop a member's database and keep it stopped", AdminVerb::kFence, "member");
  AddAdmin(root, p, "unfence", "let a fenced member's database start again", AdminVerb::kUnfence, "member");
  AddAdmin(root, p, "forget", "remove a member permanently", AdminVerb::kForget, "member");
  AddAdmin(root, p, "durability", "set whether writes wait for replicas", AdminVerb::kSetDurability, nullptr);
}

}  // namespace

void BuildGrammar(CLI::App* root, CommandLine* p) {
  const auto verb = [&](CLI::App* parent, const char* name, const char* help) {
    CLI::App* app = parent->add_subcommand(name, help);
    const std::string full = parent == root ? name : absl::StrCat(parent->get_name(), " ", name);
    app->callback([p, full] { p->verb = full; });
    return app;
  };
  AddAgentFlags(verb(root, "agent", "run the agent beside a database"), p);
  AddCoordinatorFlags(verb(root, "coordinator", "run the coordinator of many clusters"), p);
  for (const auto& [name, help] :
       {std::pair("clusters", "list a coordinator's clusters"),
        std::pair("plans", "list a coordinator's running and recent plans, with their steps")}) {
    CLI::App* app = verb(root, name, help);
    AddCoordinatorVerb(app, p);
    AddWatch(app, p);
  }
  CLI::App* follow = verb(root, "follow", "follow a coordinator's plan until it ends");
  AddCoordinatorVerb(follow, p);
  follow->add_option("plan", p->plan, "id of the plan")->required();
  CLI::App* cancel = verb(root, "cancel", "cancel a coordinator's plan between two steps");
  AddCoordinatorVerb(cancel, p);
  cancel->add_option("plan", p->plan, "id of the plan")->required();
  cancel->add_option("--reason", p->common.reason, "reason to record in the audit log");
  CLI::App* status = verb(root, "status", "show members, lock, durability and warnings");
  AddCommon(status, p);
  AddWatch(status, p);
  status
      ->add_flag("--check{primary}", p->status.check,
                 "exit code 1 unless a primary answers and accepts writes; --check=all also fails on, and "
                 "lists, risks to the next restart or failover")
      ->check(CLI::IsMember({"all", "primary"}))
      ->option_text("[=all]");
  status->formatter(std::make_shared<OptionalValueFormatter>());
  AddAdmins(root, p);
  AddBackupVerbs(root, &p->backup, &p->common, &p->verb);
  AddCoordinatorToBackups(root, p);
  AddBroker(root, p);
  CLI::App* why = verb(root, "why", "show the latest decisions and their reasons");
  AddCommon(why, p);
  why->add_option("member", p->member, "member (default: all)");
  why->add_option("-n,--limit", p->limit, "number of decisions to show (default: 20)")
      ->check(CLI::Range(1, 100000))
      ->option_text("N");
  CLI::App* fsm = verb(root, "fsm", "print the election's state machine");
  fsm->add_option("-o,--output", p->common.output, "text, json or mermaid")
      ->check(CLI::IsMember({"text", "json", "mermaid"}))
      ->capture_default_str();
  CLI::App* config =
      root->add_subcommand("config", "check, print, document, show or change the configuration");
  config->require_subcommand(1);
  AddAgentFlags(verb(config, "check", "validate a configuration and list all errors"), p);
  CLI::App* print = verb(config, "print", "print the effective settings, inline secrets included");
  AddAgentFlags(print, p);
  print->add_flag("--origin", p->origin, "show where each value comes from");
  verb(config, "docs", "print the reference of all settings, as Markdown");
  AddConfigAndLogs(root, config, p);
  AddCerts(root, p);
  verb(root, "version", "print the version");
  AddContexts(root, p);
  verb(root, "completion", "print a shell completion script")
      ->add_option("shell", p->shell, "bash, zsh or fish")
      ->required()
      ->check(CLI::IsMember({"bash", "zsh", "fish"}));
  TakeOneValueEach(root);
}

}  // namespace mainstay::ctl
