// Starts and ends this node's process through the shim, with its files written before. One thing at a time,
// on a worker: a volume that hangs holds up nothing else.
//
// Thread rules: made, called and stopped on the loop; answers come there.
#ifndef MAINSTAY_AGENT_RABBITMQ_NODE_NODE_KEEPER_H_
#define MAINSTAY_AGENT_RABBITMQ_NODE_NODE_KEEPER_H_

#include <functional>
#include <memory>
#include <string>

#include "agent/config/config.h"
#include "agent/driver/loop.h"
#include "agent/driver/worker.h"
#include "lib/audit/audit.h"
#include "lib/rabbitmq/conf/conf.h"
#include "lib/rabbitmq/conf/settings_guard.h"
#include "lib/shim/client.h"

namespace mainstay::agent {

// Where the node writes its HTTP access log for the agent; "": it has no management, the database's log is
// off, or the user has another place for it.
std::string AccessLogOf(const Config& config);

class NodeKeeper {
 public:
  using Done = std::function<void(const absl::Status&)>;
  // `log` may be null. `settings`: with which the broker is started.
  NodeKeeper(Loop* loop, const Config& config, std::shared_ptr<rabbitmq::SettingsGuard> settings,
             audit::Log* log);

  void Start(const rabbitmq::StartPlan& plan, Done done);
  void Stop(Duration patience, Done done);
  void SetDataAside(Done done);
  bool busy() const { return busy_; }
  // False: something hangs and its thread was left behind.
  bool End(Duration patience);

  // There is nothing in the data directory that RabbitMQ would call data. Touches the disk.
  static bool IsBlank(const std::string& data_dir);

 private:
  struct Work;
  void Run(const char* action, std::string msg, std::function<absl::Status()> job, Done done);

  Loop* const loop_;
  const RabbitmqConfig config_;
  const rabbitmq::ConfInput conf_;
  const std::shared_ptr<rabbitmq::SettingsGuard> settings_;
  audit::Log* const log_;
  const std::shared_ptr<shim::Client> shim_;
  ThreadWorker worker_;
  bool busy_ = false;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RABBITMQ_NODE_NODE_KEEPER_H_
