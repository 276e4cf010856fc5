#include "agent/ctl/agent_verb.h"

#include <ostream>
#include <string>
#include <utility>

#include "agent/config/accepted.h"
#include "agent/ctl/config_verbs.h"

namespace mainstay::ctl {

int RunAgent(const AgentFlags& flags, const Program& program) {
  agent::ConfigSource source;
  agent::LoadedConfig loaded;
  if (!LoadAndReport(flags, program, &source, &loaded)) {
    // A typo must not take a member down: start with the last accepted configuration and warn in the status.
    if (loaded.problems.empty()) return kExitUsage;
    loaded = agent::LoadAccepted(source, std::move(loaded), program.environment);
    if (!loaded.ok()) {
      *program.err << "nothing was started\n";
      return kExitUsage;
    }
    *program.err << "starting with the last accepted configuration\n";
  }
  if (!program.run_agent) {
    *program.err << "mainstay: this build has no agent\n";
    return kExitFailed;
  }
  return program.run_agent(loaded, source);
}

int RunCoordinator(const AgentFlags& flags, const Program& program) {
  agent::ConfigSource source;
  if (const std::string wrong = ToSource(flags, &source); !wrong.empty()) {
    *program.err << "mainstay: " << wrong << "\n";
    return kExitUsage;
  }
  const agent::LoadedCoordinator loaded = agent::LoadCoordinator(source);
  if (!loaded.ok()) {
    *program.err << loaded.Problems() << loaded.problems.size()
                 << (loaded.problems.size() == 1 ? " problem" : " problems") << "; nothing was started\n";
    return kExitUsage;
  }
  if (!program.run_coordinator) {
    *program.err << "mainstay: this build has no coordinator\n";
    return kExitFailed;
  }
  return program.run_coordinator(loaded.settings, source);
}

int RunPool(const AgentFlags& flags, const Program& program) {
  agent::ConfigSource source;
  if (const std::string wrong = ToSource(flags, &source); !wrong.empty()) {
    *program.err << "mainstay: " << wrong << "\n";
    return kExitUsage;
  }
  const absl::StatusOr<agent::PoolSettings> settings = agent::LoadPool(source);
  if (!settings.ok()) {
    *program.err << settings.status().message() << "\nnothing was started\n";
    return kExitUsage;
  }
  if (program.run_pool == nullptr) {
    *program.err << "mainstay: this build has no pool\n";
    return kExitFailed;
  }
  if (!flags.reconnect) return program.run_pool(*settings, source, flags.prepare);
  if (flags.prepare) {
    *program.err << "mainstay: give either --prepare or --reconnect\n";
    return kExitUsage;
  }
  if (const absl::Status asked = program.reconnect_pool(*settings); !asked.ok()) {
    *program.err << "mainstay: PgBouncer could not be asked: " << asked.message()
                 << "\nRun this beside the pool, as its user and with its --config.\n";
    return kExitFailed;
  }
  *program.out << "The pool " << settings->name
               << " replaces each of its server connections once its transaction has ended.\n";
  return kExitOk;
}

}  // namespace mainstay::ctl
