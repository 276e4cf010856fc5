// When a member starts its own database once more, because that could not have a configured value when it was
// started (max_connections and the others that a standby needs as high as the primary: Details::restart_due of
// engine::Engine): quietly, one member after the other, and never while another one is missing. A standby whose
// replay waits for it does not wait for the others to be well.
//
// Thread rules: loop only; no clock of its own.
#ifndef MAINSTAY_AGENT_DRIVER_DUE_RESTART_H_
#define MAINSTAY_AGENT_DRIVER_DUE_RESTART_H_

#include <string>

#include "lib/base/time.h"

namespace mainstay::agent {

class DueRestart {
 public:
  struct Facts {
    std::string due;            // "" : nothing is
    bool replay_waits = false;  // for this restart
    bool possible = false;      // nothing else is under way here, and nobody wants it to stay as it is
    bool others_well = false;
    int turn = 0;  // 0, 1, ...: before which of the other standbys
  };
  // True: restart it now. The same reason again waits longer each time: the restart did not help.
  bool ShouldRestart(const Facts& facts, MonoTime now);

 private:
  MonoTime since_;    // all this has been so; past: it is not
  std::string last_;  // reason of the last restart
  MonoTime not_before_;
  int repeated_ = 0;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_DUE_RESTART_H_
