#include "agent/sidecar/shutdown.h"

#include <unistd.h>

#include "agent/sidecar/sidecar.h"

namespace mainstay::agent {

int FinishShutdown(AgentJournal* journal, Outputs* outputs, int code, bool threads_stopped) {
  journal->Lifecycle("agent.stop", code == kExitStopped ? audit::Stage::kCompleted : audit::Stage::kFailed,
                     "the agent ends");
  journal->Close("the agent ended first");
  const bool outputs_stopped = outputs->Stop();
  // A thread that hangs still uses what the destructors would free.
  if (!threads_stopped || !outputs_stopped) _exit(code);
  return code;
}

}  // namespace mainstay::agent
