// Generates rabbitmq.conf and the list of enabled plugins before each start, and rejects parameters and
// plugins that users may not set.
//
// Mainstay owns the listeners, logging and cluster formation. Users own the rest; we only replace RabbitMQ
// defaults that are known to hurt (docs/RABBITMQ.md).
#ifndef MAINSTAY_LIB_RABBITMQ_CONF_CONF_H_
#define MAINSTAY_LIB_RABBITMQ_CONF_CONF_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "lib/rabbitmq/conf/client_tls.h"
#include "lib/rabbitmq/conf/distribution.h"

namespace mainstay::rabbitmq {

struct ConfProblem {
  std::string what;  // follows the name: "is managed by Mainstay: ..."; "": valid
  std::string remedy;
};
ConfProblem CheckParameter(absl::string_view name, absl::string_view value);
ConfProblem CheckPlugin(absl::string_view name);
// "rabbit@host": what Erlang takes as a node's name.
bool IsNodeName(absl::string_view name);

// Options for one start. `join` matters only for a blank node: one with data knows its cluster.
struct StartPlan {
  std::vector<std::string> join;  // nodes of a cluster that runs; none: it bootstraps one of its own
  std::optional<bool> tls;        // between brokers; absent: as last time, and if possible for a blank node
};

struct ConfInput {
  std::string cluster;  // its display name
  std::string node;
  std::string bind;
  uint16_t port = 0;  // 0: no AMQP in plain text
  uint16_t prometheus_port = 0;
  std::map<std::string, std::string> parameters;
  std::vector<std::string> plugins;
  std::string access_log;     // directory of the management's HTTP access log; "": none is written
  uint64_t volume_bytes = 0;  // size of the data's volume; 0: not known
  std::string definitions_without_vhost;  // a start may have used these for load_definitions
  Distribution distribution;
  ClientTls tls;
};
std::string BuildConf(const ConfInput& input, const StartPlan& plan);
// Only the cluster_formation lines, which make a blank node bootstrap or join.
std::string FormationConf(const StartPlan& plan, const std::string& node);
// The settings in which the next start will differ from one with the rabbitmq.conf `started_with`. Left out
// are those that follow from circumstances: cluster formation, the offer of TLS, and the default of
// disk_free_limit.
std::vector<std::string> ChangedSettings(absl::string_view started_with, const ConfInput& next);
// The configured plugins and those that Mainstay needs.
std::vector<std::string> AllPlugins(const std::vector<std::string>& plugins);
std::string BuildPlugins(const std::vector<std::string>& plugins);

// Files next to the data directory; the shim passes their paths to the server.
std::string ConfPath(const std::string& data_dir);
std::string PluginsPath(const std::string& data_dir);
std::string AccessLogPath(const std::string& data_dir);  // a directory that RabbitMQ makes
std::string CookiePath(const std::string& data_dir);     // in the server's home, which is the parent

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_CONF_CONF_H_
