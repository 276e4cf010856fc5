// TLS from the coordinator to agents: each cluster's client certificate and the server name to verify.
//
//   AgentTls tls(own_files, {.directory = "/etc/mainstay/clusters"});
//   tls.SetCluster("10.0.0.7:7400", "pg");      // at discovery; "": a local agent, without TLS
//   rpc::AgentWatch watch({..., .tls = [&](const std::string& address) { return tls.For(address); }});
//
// A cluster uses the files in `directory`/CLUSTER (ca.crt, tls.crt, tls.key; for example its chart's mounted
// Secret) if they exist, otherwise the coordinator's own certificate. An unusable folder is logged and tried
// again at the next connection.
#ifndef MAINSTAY_AGENT_COORDINATOR_AGENT_TLS_H_
#define MAINSTAY_AGENT_COORDINATOR_AGENT_TLS_H_

#include <map>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "lib/base/log.h"
#include "lib/rpc/tls_files.h"

namespace mainstay::agent {

class AgentTls {
 public:
  struct Options {
    std::string directory;                       // "" : none
    std::string ns;                              // the coordinator's own namespace; "" : not in Kubernetes
    std::map<std::string, std::string> secrets;  // Secret name by cluster, if not CLUSTER-tls
  };
  AgentTls(std::shared_ptr<rpc::TlsFiles> own, Options options)
      : own_(std::move(own)), options_(std::move(options)) {}

  void SetCluster(const std::string& address, const std::string& cluster);
  rpc::TlsTarget For(const std::string& address);
  // If a missing certificate explains the connection error `why`, says how to create it; otherwise "".
  std::string Missing(const std::string& address, const absl::Status& why) const;

 private:
  std::string FolderOf(const std::string& cluster) const;  // "" : it has none
  std::shared_ptr<rpc::TlsFiles> FilesOf(const std::string& cluster, const std::string& name);

  const std::shared_ptr<rpc::TlsFiles> own_;  // null: none
  const Options options_;
  std::map<std::string, std::string> cluster_of_;
  std::map<std::string, std::shared_ptr<rpc::TlsFiles>> of_cluster_;
  LogLimiter limiter_{std::chrono::seconds(10)};
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_COORDINATOR_AGENT_TLS_H_
