// Converts an administrator's gRPC or HTTP call to an event of the audit log.
#ifndef MAINSTAY_AGENT_HTTP_CALL_AUDIT_H_
#define MAINSTAY_AGENT_HTTP_CALL_AUDIT_H_

#include "lib/audit/audit.h"
#include "lib/rpc/server.h"

namespace mainstay::agent {

audit::Event ToEvent(const rpc::CallRecord& call);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_HTTP_CALL_AUDIT_H_
