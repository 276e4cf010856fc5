// Per cluster: the client certificate for its agents, and the name expected in theirs.
//
//   AgentTls tls(own_files, {.directory = "/etc/mainstay/clusters"});
//   tls.SetCluster("10.0.0.7:7400", "pg");      // as it was found; "" : an agent of this machine, plaintext
//   rpc::AgentWatch watch({..., .tls = [&](const std::string& address) { return tls.For(address); }});
//
// A cluster with a folder of its name in `directory` gets what is there (ca.crt, tls.crt, tls.key: a mounted
// Secret of its chart will do), every other one the coordinator's own. A folder that cannot be used is
// logged; it is tried again when the next connection is made. Thread rules: the loop.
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
    std::map<std::string, std::string> secrets;  // whence a cluster's folder is mounted, when not CLUSTER-tls
  };
  AgentTls(std::shared_ptr<rpc::TlsFiles> own, Options options)
      : own_(std::move(own)), options_(std::move(options)) {}

  void SetCluster(const std::string& address, const std::string& cluster);
  rpc::TlsTarget For(const std::string& address);
  // When the agent there could not be asked for `why`: what is missing here and how to make it; "" : nothing.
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
