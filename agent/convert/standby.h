// Clusters that stream from another server, as the chart's values `source`.
#ifndef MAINSTAY_AGENT_CONVERT_STANDBY_H_
#define MAINSTAY_AGENT_CONVERT_STANDBY_H_

#include "agent/convert/conversion.h"

namespace mainstay::convert {

// Call these before the roles and the bootstrap are converted, whose verdicts depend on them.
void TakeZalandoStandby(Conversion* c, Field standby);
void TakeCnpgReplica(Conversion* c, Field spec);

// Of Redis: a block with `host` and `port`. Call it after the user default is converted.
void TakeExternalMaster(Conversion* c, Field master, bool tls);

// The roles of a cluster that follows come with their passwords, so the chart must generate none. Call it last.
void KeepPasswordsOfSource(Conversion* c);

}  // namespace mainstay::convert

#endif  // MAINSTAY_AGENT_CONVERT_STANDBY_H_
