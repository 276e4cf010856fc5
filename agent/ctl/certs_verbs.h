// `mainstay certs init|issue|renew|status`: a TLS certificate authority (CA) in a directory, for
// installations without cert-manager.
//
//   DIR/ca.crt  DIR/ca.key                       the authority; the key never leaves this directory
//   DIR/ROLE-NAME/{ca.crt,tls.crt,tls.key}       what a member, a coordinator or a person gets
//
// Files are 0600, directories 0700; a replaced file keeps its owner. An empty file `keep-key` next to a
// certificate makes its renewals keep the key.
#ifndef MAINSTAY_AGENT_CTL_CERTS_VERBS_H_
#define MAINSTAY_AGENT_CTL_CERTS_VERBS_H_

#include <string>
#include <vector>

#include "agent/ctl/ctl.h"

namespace mainstay::ctl {

struct CertsFlags {
  std::string dir = "certs";
  std::string cluster;
  std::string role, name;          // of issue
  std::vector<std::string> hosts;  // of issue
  std::vector<std::string> which;  // of renew: "agent-a", "ca"; empty: those that are due
  int days = 0;                    // 0: 3650 for an authority, 365 for others
  bool keep_key = false;
  bool new_key = false;
  bool all = false;
  std::string output = "text";
};

int CertsInit(const CertsFlags& flags, const Program& program);
int CertsIssue(const CertsFlags& flags, const Program& program);
int CertsRenew(const CertsFlags& flags, const Program& program);
// Returns kExitFailed if a certificate has expired or is due for renewal, for use in a cron job.
int CertsStatus(const CertsFlags& flags, const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_CERTS_VERBS_H_
