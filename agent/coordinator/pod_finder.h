// Finds agents by the labels of their pods, one watch for each namespace.
//
//   PodFinder finder(&loop, client, {.namespaces = {"db"}, .selector = "mainstay.io/cluster"}, found, lost);
//   finder.Start();
//
// A namespace is listed, then watched from there on; a watch that ends is followed by the next, one that
// failed or is too old by another list after a pause that doubles up to 30 s. While the API server is away
// nothing is lost: agents that were found stay so. A pod without an address, or without a port of the agent,
// is none yet; one that got another address is lost and found again.
//
// Thread rules: the loop, `found` and `lost` are called on it; a thread for each namespace. The client must
// outlive it. Rights: pods list, watch.
#ifndef MAINSTAY_AGENT_COORDINATOR_POD_FINDER_H_
#define MAINSTAY_AGENT_COORDINATOR_POD_FINDER_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agent/driver/loop.h"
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
// Nothing: it has no agent that could be asked (yet, or any more).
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

  void Took(const std::string& ns, const Pods& pods);  // all of them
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
