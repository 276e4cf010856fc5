// Loads and validates the coordinator's configuration file, at the start and on SIGHUP. The schema is
// CoordinatorConfig in proto/mainstay/v1/config.proto; the syntax is the same as the agent's (config.h).
//
// Errors are returned as data, all problems at once.
#ifndef MAINSTAY_AGENT_CONFIG_COORDINATOR_H_
#define MAINSTAY_AGENT_CONFIG_COORDINATOR_H_

#include <map>
#include <string>
#include <vector>

#include "agent/config/config.h"

namespace mainstay::agent {

struct CoordinatorSettings {
  std::string name;
  std::string listen;
  std::string listen_admin;                       // "" : none
  std::string listen_http;                        // "" : none
  std::vector<std::string> agents;                // addresses
  std::map<std::string, std::string> cluster_of;  // address -> cluster, for agents reached over TLS
  std::string directory;                          // "" : none
  TlsConfig tls;
  std::string tls_clusters;  // "" : none
  std::map<std::string, std::string> tls_secrets;
  struct Users {
    bool kubernetes = false;
    std::string ns, audience, kubeconfig;
  } users;
  std::string lock_path;       // of a FileStore
  std::string lock_configmap;  // of a KubeStore; both "" : the only replica
  std::vector<std::string> namespaces;
  std::string selector;
  std::string kubeconfig;  // "" : in-cluster
  bool in_kubernetes() const { return !namespaces.empty() || !lock_configmap.empty(); }
  Duration lease{};
  LogOptions log;
};

struct LoadedCoordinator {
  CoordinatorSettings settings;  // complete only when there are no problems
  std::vector<ConfigProblem> problems;
  bool ok() const { return problems.empty(); }
  std::string Problems() const;  // all, one a line
};

LoadedCoordinator LoadCoordinator(const ConfigSource& source);
// Like LoadCoordinator, from text; `name` is the file name shown in problems.
LoadedCoordinator LoadCoordinatorText(const std::string& text, const std::string& name,
                                      const ConfigSource& source);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_CONFIG_COORDINATOR_H_
