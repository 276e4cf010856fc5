// Decides when to restart the database automatically for a pending setting (Details::restart_due), such as
// max_connections, which a standby must keep at least as high as the primary's. Members restart one at a
// time, after a quiet period, and never while another is down. Exception: a standby whose replay is blocked
// until the restart does not wait for the others to be healthy.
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
    std::string due;            // reason for the restart; "": none is due
    bool replay_waits = false;  // replay is blocked until the restart
    bool possible = false;      // healthy, idle, and not paused, fenced or shutting down
    bool others_well = false;
    int turn = 0;  // position in the standbys' restart order, from 0
  };
  // True: restart now. Backs off if the same reason recurs, since the last restart did not help.
  bool ShouldRestart(const Facts& facts, MonoTime now);

 private:
  MonoTime since_;    // since when all conditions hold; the distant past: they do not
  std::string last_;  // reason of the last restart
  MonoTime not_before_;
  int repeated_ = 0;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_DUE_RESTART_H_
