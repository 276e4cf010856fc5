// Agent discovery without Kubernetes: the configured addresses, and the unix sockets in a directory.
//
// A separate thread lists the directory every second, because listing may hang. A socket that disappears is
// reported as lost; a failed listing changes nothing. `found` and `lost` run on the loop. Bounds: kMaxAgents.
#ifndef MAINSTAY_AGENT_COORDINATOR_FINDER_H_
#define MAINSTAY_AGENT_COORDINATOR_FINDER_H_

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/runtime/base/loop.h"
#include "agent/runtime/base/worker.h"
#include "lib/base/log.h"

namespace mainstay::agent {

inline constexpr size_t kMaxAgents = 20000;

class Finder {
 public:
  using Callback = std::function<void(const std::string& address)>;
  Finder(Loop* loop, Callback found, Callback lost);
  // Replaces the configured addresses and the socket directory ("": none).
  void Configure(std::vector<std::string> agents, std::string directory);
  bool Stop(Duration patience);

 private:
  void Poll();
  void OnList(const absl::StatusOr<std::vector<std::string>>& sockets);
  void Settle();

  Loop* const loop_;
  const Callback found_, lost_;
  std::vector<std::string> agents_;
  std::string directory_;
  std::vector<std::string> sockets_;
  std::set<std::string> known_;
  TimerId timer_ = 0;
  LogLimiter limiter_{std::chrono::seconds(10)};
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  ThreadWorker worker_{"finder", 1};
};

// The sockets (*.sock) of a directory and of its folders, as addresses, sorted.
absl::StatusOr<std::vector<std::string>> ListSockets(const std::string& directory);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_COORDINATOR_FINDER_H_
