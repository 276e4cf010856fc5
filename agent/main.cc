// The entry point of `mainstay`: connects the terminal and environment to the command line (agent/ctl). The
// agent and the coordinator are two of its verbs.
#include <malloc.h>
#include <signal.h>
#include <unistd.h>

#include <iostream>
#include <string>
#include <vector>

#include "agent/backup/verbs/backup_verbs.h"
#include "agent/coordinator/coordinator.h"
#include "agent/ctl/ctl.h"
#include "agent/http/metrics_docs.h"
#include "agent/rabbitmq/agent.h"
#include "agent/sidecar/process.h"
#include "agent/sidecar/sidecar.h"
#include "lib/base/file.h"
#include "lib/engine/postgres/libpq_environment.h"

namespace {

// glibc's arenas are per thread and never shrink. Without a fixed mmap threshold, glibc raises it after a
// large buffer is freed, so the next one comes from an arena and stays resident. WAL archiving allocates 1.4
// MB briefly every few seconds.
void KeepAllocatorSmall() {
  mallopt(M_ARENA_MAX, 2);
  mallopt(M_MMAP_THRESHOLD, 512 * 1024);
  mallopt(M_TRIM_THRESHOLD, 512 * 1024);
}

int RunAgent(const mainstay::agent::LoadedConfig& loaded, const mainstay::agent::ConfigSource& source) {
  KeepAllocatorSmall();
  signal(SIGPIPE, SIG_IGN);  // a closed log pipe must not kill the agent
  mainstay::AppendOnly(STDERR_FILENO);
  const mainstay::agent::SidecarOptions options = {.config = loaded.config,
                                                   .refused = loaded.refused,
                                                   .origins = loaded.origin,
                                                   .source = source,
                                                   .environment = environ};
  const bool rabbitmq = loaded.config.engine == mainstay::agent::EngineKind::kRabbitmq;
  return rabbitmq ? mainstay::agent::RunRabbitAgent(options) : mainstay::agent::RunSidecar(options);
}

int RunCoordinator(const mainstay::agent::CoordinatorSettings& settings,
                   const mainstay::agent::ConfigSource& source) {
  mallopt(M_ARENA_MAX, 2);
  signal(SIGPIPE, SIG_IGN);
  mainstay::AppendOnly(STDERR_FILENO);
  return mainstay::agent::RunCoordinator(settings, source);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc == 3 && std::string(argv[1]) == "metrics" && std::string(argv[2]) == "docs") {
    std::cout << mainstay::agent::MetricsDocs();  // docs/METRICS.md; test/tidy/pages.py
    return 0;
  }
  mainstay::agent::Harden();  // the command line handles keys and tokens, too
  mainstay::engine::postgres::ClearLibpqEnvironment();
  mainstay::ctl::Program program;
  program.version = MAINSTAY_VERSION;
  program.out = &std::cout;
  program.err = &std::cerr;
  program.out_is_terminal = isatty(STDOUT_FILENO) == 1;
  program.in_is_terminal = isatty(STDIN_FILENO) == 1;
  program.read_line = [] {
    std::string line;
    std::getline(std::cin, line);
    return line;
  };
  program.environment = environ;
  program.run_agent = RunAgent;
  program.run_coordinator = RunCoordinator;
  program.run_backup = mainstay::ctl::RunBackupVerb;
  const int code = mainstay::ctl::Main({argv + 1, argv + argc}, program);
  std::cout.flush();
  return code;
}
