// Agent discovery in Kubernetes: finds agents by their pods' labels, with one watch per namespace.
//
//   PodFinder finder(&loop, client, {.namespaces = {"db"}, .selector = "mainstay.io/cluster"}, found, lost);
//   finder.Start();
//
// Each namespace is listed and then watched. A watch that ends is reopened; after a failed or expired one the
// namespace is listed again, with a backoff that doubles up to 30 s. Known agents are kept during an API
// server outage. Pods without an IP address or an agent port are ignored; a pod whose address changes is
// reported as lost and then found.
//
// Thread rules: use it on the loop, where `found` and `lost` run; each namespace has a thread. The client
// must outlive it. RBAC: list and watch pods.
#ifndef MAINSTAY_AGENT_COORDINATOR_POD_FINDER_H_
#define MAINSTAY_AGENT_COORDINATOR_POD_FINDER_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agent/runtime/base/loop.h"
#include "lib/base/json.h"
#include "lib/base/time.h"

namespace mainstay::kube {
class Client;
}

namespace mainstay::agent {

inline constexpr char kAgentPort[] = "grpc-mainstay";           // name of the agent's port in its pod
inline constexpr char kClusterLabel[] = "mainstay.io/cluster";  // its value is the cluster's name

struct PodAgent {
  std::string ns;
  std::string pod;
  std::string cluster;
  std::string address;  // host:port
  friend bool operator==(const PodAgent&, const PodAgent&) = default;
};
// nullopt if the pod has no agent to connect to (yet, or any more).
std::optional<PodAgent> ReadPod(const Json& pod);

class PodFinder {
 public:
  struct Options {
    std::vector<std::string> namespaces;
    std::string selector = kClusterLabel;
  };
  using Callback = std::function<void(const PodAgent&)>;
  PodFinder(Loop* loop, kube::Client* client, Options options, Callback found, Callback lost);
  ~PodFinder();
  void Start();
  // False: a thread did not end in time and was left behind.
  bool Stop(Duration patience);

 private:
  class Watcher;                                 // of one namespace
  using Pods = std::map<std::string, PodAgent>;  // by name

  void OnList(const std::string& ns, const Pods& pods);  // a complete list
  void Changed(const std::string& ns, const std::string& pod, std::optional<PodAgent> agent);

  Loop* const loop_;
  kube::Client* const client_;
  const Options options_;
  const Callback found_, lost_;
  std::map<std::string, Pods> known_;  // by namespace
  std::vector<std::shared_ptr<Watcher>> watchers_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_COORDINATOR_POD_FINDER_H_
