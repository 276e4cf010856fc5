#include "agent/runtime/base/process.h"

#include <malloc.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <csignal>

#include "lib/base/file.h"

namespace mainstay::agent {

void Harden() {
  prctl(PR_SET_DUMPABLE, 0);
  const rlimit none{0, 0};
  setrlimit(RLIMIT_CORE, &none);
}

void SetUpDaemon(const LogOptions& log) {
  mallopt(M_ARENA_MAX, 2);   // glibc's arenas are per thread and never shrink
  signal(SIGPIPE, SIG_IGN);  // a closed log pipe must not kill the process
  AppendOnly(STDERR_FILENO);
  SetLogOptions(log);
}

}  // namespace mainstay::agent
