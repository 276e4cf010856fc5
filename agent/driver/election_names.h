// Names of the election's enums in logs, metrics and the status.
#ifndef MAINSTAY_AGENT_DRIVER_ELECTION_NAMES_H_
#define MAINSTAY_AGENT_DRIVER_ELECTION_NAMES_H_

#include "lib/election/action.h"
#include "lib/election/event.h"

namespace mainstay::agent {

const char* ToString(election::StoreOp op);       // "update"
const char* ToString(election::StoreOutcome o);   // "unknown"
const char* ToString(election::DbState state);    // "running"
const char* ToString(election::Verdict verdict);  // "ok"

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_ELECTION_NAMES_H_
