// Sets up the process of an agent or a coordinator, and names its exit codes.
//
// Thread rules: the main thread, before others are started.
#ifndef MAINSTAY_AGENT_RUNTIME_BASE_PROCESS_H_
#define MAINSTAY_AGENT_RUNTIME_BASE_PROCESS_H_

#include "lib/base/log.h"

namespace mainstay::agent {

inline constexpr int kExitStopped = 0;  // clean shutdown
// A port is in use, the lock's directory is missing, ...; the reason is on standard error.
inline constexpr int kExitCannotStart = 1;
inline constexpr int kExitHandoverLate = 3;  // stopped, but the handover was not finished within its bound
inline constexpr int kExitForced = 4;        // stopped by a second signal
inline constexpr int kExitInvariant = 5;     // the election violated an invariant: a bug

// Disables core dumps and ptrace by the same user: this process holds passwords and certificates.
void Harden();
// Prepares the allocator and the operational log for a process that runs for months.
void SetUpDaemon(const LogOptions& log);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RUNTIME_BASE_PROCESS_H_
