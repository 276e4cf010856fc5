// Process control in the shim: dropping privileges in children, killing all database processes, and
// protecting the shim from swapping and the OOM killer.
#ifndef MAINSTAY_AGENT_SHIM_PROCS_H_
#define MAINSTAY_AGENT_SHIM_PROCS_H_

#include <sys/types.h>

#include "agent/shim/options.h"
#include "lib/shim/wire/wire.h"

namespace mainstay::shimd {

// Call in a new child. Restores default signals and scheduling, switches to the database's user, sets
// no_new_privs and umask 077, and in session mode makes the child die with the shim. Returns false with errno
// if the user cannot be switched.
bool BecomeDatabaseUser(const Options& options, shim::wire::Mode mode, pid_t shim_pid);

// SIGKILL to everything that could be a database process. As PID 1 of a namespace that is one atomic
// kill(-1); in session mode it is a walk over /proc, to be repeated until no process is left.
void KillAll(shim::wire::Mode mode);

// True when no process that a client could be connected to is left. Only valid after waitpid said ECHILD: it
// looks for processes that came into our PID namespace from outside (kubectl exec).
bool NoForeignProcesses(shim::wire::Mode mode, const Options& options);

// Is `pid` a descendant of this process (by /proc)?
bool DescendsFromUs(pid_t pid);

// Locks the shim's memory and requests real-time priority. Returns what succeeded, as wire::StateFlags.
uint32_t ProtectSelf();
// Lowers oom_score_adj; must happen before a user namespace takes the right away. Returns kOomProtected or 0.
uint32_t ProtectFromOom();

// Enters the `wanted` mode and returns in the process that serves. With kNamespace that is PID 1 of a new PID
// namespace; the outer process forwards signals and exits with it. Exits if the mode is not available.
shim::wire::Mode EnterMode(WantedMode wanted);

// The shim's own directory work (Tool::kSwapData, kRemoveStale); runs in a child. Returns the exit status.
int SwapData(const PathRules& rules, const char* new_dir);
int RemoveStale(const PathRules& rules, const char* dir);

}  // namespace mainstay::shimd

#endif  // MAINSTAY_AGENT_SHIM_PROCS_H_
