#include "agent/ctl/config_verbs.h"

#include <ostream>

#include "absl/strings/str_cat.h"
#include "agent/config/queries.h"
#include "agent/config/schema.h"
#include "agent/ctl/server_check.h"
#include "mainstay/v1/config.pb.h"

namespace mainstay::ctl {
namespace {

constexpr char kDocsHead[] = R"(# Configuration

One YAML file: `mainstay agent --config FILE`. [Shared settings](COORDINATOR.md#logs-and-settings) override it, then environment variables, then flags.
[What values may look like](INPUTS.md#single-values).

| to | do |
|---|---|
| set `a.b` elsewhere | variable `MAINSTAY_A_B`, flag `--set a.b=VALUE`; lists and maps as YAML: `--set 'members=[{name: b, peer: "127.0.0.1:7410"}]'`; one map entry: `--set postgresql.parameters.work_mem=8MB` |
| see what is in force, and from where | `mainstay config print --origin` |
| reload | change the file or the password files of `postgresql.users` (checked every 10 s), `mainstay reload MEMBER`, or SIGHUP. Settings marked R take effect at once, others when the agent restarts, which leaves the database running |

**If the file is invalid, empty or missing**, the agent uses the last accepted configuration, and `mainstay status` shows the errors.
It exits only at a first start, or for invalid flags or variables. The copies are `<data>.accepted.yaml` and, of the shared settings,
`<data>.accepted.shared.yaml`, or `mainstay.accepted*.yaml` in `state_dir`. Their location is noted in `~/.local/state/mainstay`
(`$XDG_STATE_HOME/mainstay`) of the agent's user; a user without a home needs `--set postgresql.data_dir=DIR` if the file lacks it.

**Timings.** `profile: fast` sets lease 3s, validity 2s, fence 900ms, renew 500ms, suspicion 1s, heartbeat 250ms, freeze_wait 500ms, sync_patience
500ms, probe.interval 250ms, probe.timeout 500ms, probe.hung_after 2s; your own values win. Unsafe timings are refused with the arithmetic:
`validity/(1-rho) + fence <= lease/(1+rho)` with a clock rate error rho of 0.001, three renewals within `validity`, `suspicion >= 1.5 * renew`,
`heartbeat <= suspicion / 2`, `probe.interval <= suspicion / 3`.

**TLS** is mutual, and required for `listen.grpc` on anything but loopback or a unix socket. Set `tls.ca`, `tls.cert` and `tls.key` together;
[`mainstay certs`](SECURITY_MODEL.md#certificates-without-cert-manager) creates them. Every certificate needs a [role](SECURITY_MODEL.md#identities), a
member's also the DNS name `tls.peer_name` and both usages (serverAuth and clientAuth, or none). Files are checked every 10 s; incomplete, mismatched
or expired ones are not used, and `mainstay_certificate_refused` is 1. To replace an authority, put old and new into `ca` on all members, install new
certificates, then remove the old authority an hour later.

A small file ([three members by hand](BY_HAND.md)); in pods the [charts](KUBERNETES.md) write it:

```yaml
cluster: demo
name: a
election: {path: /run/mainstay/demo}
listen: {grpc: "127.0.0.1:7400", http: "127.0.0.1:7401"}
shim: {socket: /run/mainstay/a/shim.sock}
members:
  - {name: a, peer: "127.0.0.1:7400"}
  - {name: b, peer: "127.0.0.1:7410"}
postgresql:
  data_dir: /var/lib/mainstay/a/data
  socket_dir: /run/mainstay/a
  password_file: /var/lib/mainstay/demo.passwords
  users:
    - {name: app, password_file: /etc/mainstay/passwords/app}
  databases:
    - {name: app, owner: app, extensions: [pg_trgm]}
```

)";

constexpr char kCoordinatorDocsHead[] = R"(
## The coordinator's file

For `mainstay coordinator --config FILE` ([COORDINATOR.md](COORDINATOR.md)). Same format, with `--set` but without environment variables. SIGHUP
reloads it.

)";

// First the settings without a section, under the name `general`, then one table for each section.
void SettingsTables(const google::protobuf::Descriptor* type, const std::string& head,
                    const std::string& general, const Program& program) {
  std::string section = "-";
  const auto print = [&](const std::string& path, const agent::schema::FieldDescriptor* field,
                         bool sections) {
    const size_t dot = path.find('.');
    if ((dot != std::string::npos) != sections) return;
    const std::string now = sections ? path.substr(0, dot) : "";
    if (now != section) {
      *program.out << (section == "-" ? "" : "\n") << head << (now.empty() ? general : now)
                   << "\n\n| Setting | Default | Meaning |\n|---|---|---|\n";
      section = now;
    }
    const std::string preset = agent::schema::Preset(field);
    *program.out << "| `" << path << "`" << (agent::schema::IsReloadable(field) ? " R" : "") << " | "
                 << (preset.empty() ? "" : absl::StrCat("`", preset, "`")) << " | "
                 << agent::schema::Help(field);
    if (field->is_repeated() && !field->is_map() && field->message_type() != nullptr) {
      *program.out << ". Each entry:";
      for (int i = 0; i < field->message_type()->field_count(); ++i) {
        const auto* item = field->message_type()->field(i);
        const std::string usual = agent::schema::Preset(item);
        *program.out << (i == 0 ? " `" : "; `") << item->name() << "`, " << agent::schema::Help(item)
                     << (usual.empty() ? "" : absl::StrCat(" (`", usual, "`)"));
      }
    }
    *program.out << " |\n";
  };
  for (const bool sections : {false, true})
    agent::schema::ForEachField(type,
                                [&](const std::string& path, const agent::schema::FieldDescriptor* field) {
                                  print(path, field, sections);
                                });
}

}  // namespace

bool LoadAndReport(const AgentFlags& flags, const Program& program, agent::ConfigSource* source,
                   agent::LoadedConfig* loaded) {
  const std::string wrong = ToSource(flags, source);
  if (!wrong.empty()) {
    *program.err << "mainstay: " << wrong << "\n";
    return false;
  }
  *loaded = agent::LoadConfig(*source, program.environment);
  for (const std::string& w : loaded->warnings) *program.err << "warning: " << w << "\n";
  if (loaded->ok()) return true;
  *program.err << loaded->Problems();
  *program.err << loaded->problems.size() << (loaded->problems.size() == 1 ? " problem" : " problems")
               << "\n";
  return false;
}

int ConfigCheck(const AgentFlags& flags, const Program& program) {
  agent::ConfigSource source;
  agent::LoadedConfig loaded;
  const bool good = LoadAndReport(flags, program, &source, &loaded);
  const std::string name = source.file.empty() ? "configuration" : source.file;
  std::vector<std::string> refused = RefusedByServer(loaded.config);
  if (const auto& metrics = loaded.config.metrics; good && !metrics.queries.empty()) {
    for (std::string& problem : agent::LoadQueries(metrics.queries, metrics.queries_prefix).problems)
      refused.push_back(std::move(problem));
  }
  for (const std::string& problem : refused) *program.err << name << ": " << problem << "\n";
  if (!good || !refused.empty()) return kExitUsage;
  *program.out << name << ": fine\n";
  return kExitOk;
}

int ConfigPrint(const AgentFlags& flags, bool origin, const Program& program) {
  agent::ConfigSource source;
  agent::LoadedConfig loaded;
  const bool ok = LoadAndReport(flags, program, &source, &loaded);
  *program.out << agent::PrintConfig(loaded.config, origin ? &loaded.origin : nullptr);
  return ok ? kExitOk : kExitUsage;
}

int ConfigDocs(const Program& program) {
  *program.out << kDocsHead;
  SettingsTables(v1::AgentConfig::descriptor(), "## ", "General", program);
  *program.out << kCoordinatorDocsHead;
  SettingsTables(v1::CoordinatorConfig::descriptor(), "### coordinator: ", "general", program);
  return kExitOk;
}

}  // namespace mainstay::ctl
