// The agent's side of `mainstay logs`: returns the latest lines of the audit log.
//
// Thread rules: any thread. Errors: kFailedPrecondition if the audit log is disabled.
#ifndef MAINSTAY_AGENT_HTTP_AUDIT_TAIL_H_
#define MAINSTAY_AGENT_HTTP_AUDIT_TAIL_H_

#include "absl/status/statusor.h"
#include "lib/audit/audit.h"
#include "mainstay/v1/agent.pb.h"

namespace mainstay::agent {

class AuditTail {
 public:
  // `log` is null if the audit log is disabled.
  explicit AuditTail(const audit::Log* log) : log_(log) {}

  absl::StatusOr<v1::TailLogReply> TailLog(const v1::TailLogRequest& request) const;

 private:
  const audit::Log* const log_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_HTTP_AUDIT_TAIL_H_
