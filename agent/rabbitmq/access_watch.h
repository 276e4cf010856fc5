// The HTTP access log of RabbitMQ's management on its way into the agent's output: logins and requests there
// are no events of the broker (docs/AUDIT.md).
//
// RabbitMQ writes a file an hour and deletes none; from 4.3 on it writes one for ever. This reads them, forwards
// each line, and removes what is read; how far it came lies beside them, so that an agent that starts again
// neither leaves out nor repeats.
// One thread of its own at a lower priority, which polls every two seconds.
//
// Thread rules: Configure from any thread; Start and Stop once, from the loop's.
#ifndef MAINSTAY_AGENT_RABBITMQ_ACCESS_WATCH_H_
#define MAINSTAY_AGENT_RABBITMQ_ACCESS_WATCH_H_

#include <memory>
#include <string>

#include "agent/sidecar/output_thread.h"

namespace mainstay::agent {

struct AccessWatchOptions {
  std::string dir;                              // RabbitMQ's management.http_log_dir
  Duration interval = std::chrono::seconds(2);  // between two polls
  size_t most_files = 48;                       // hours that are kept for a reader that does not read
  uint64_t most_bytes = 1024 * 1024;            // of the one file of 4.3: then it becomes one of these
};

class AccessWatch {
 public:
  AccessWatch(AccessWatchOptions options, audit::Log* out);
  ~AccessWatch();  // Stop
  AccessWatch(const AccessWatch&) = delete;
  AccessWatch& operator=(const AccessWatch&) = delete;

  void Configure(const LogRelayOptions& options);  // least weight and rate; only reads are held back
  void Start();
  // False: the thread did not end in time and was left behind.
  bool Stop(Duration patience);

 private:
  struct Shared;  // outlives a thread that was left behind
  std::shared_ptr<Shared> shared_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_ACCESS_WATCH_H_
