// Asks a ready node for what turns clients away although it calls itself healthy (virtual hosts that are
// down, connection limits, suspended listeners), and for what was changed by hand until its next start.
//
// Inspect blocks. Errors: those of evaluate.h; kDataLoss for an answer of unknown shape.
#ifndef MAINSTAY_LIB_RABBITMQ_CONTROL_INSPECTION_H_
#define MAINSTAY_LIB_RABBITMQ_CONTROL_INSPECTION_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/rabbitmq/control/evaluate.h"
#include "lib/rabbitmq/erlang/text/protocol.h"

namespace mainstay::rabbitmq {

struct Inspection {
  std::vector<std::string> vhosts_down;  // on this node
  // Both are known only while a virtual host is down.
  bool serves_other_vhosts = false;  // one runs here, besides the probe's
  bool peer_serves_all = false;      // another member takes clients, and none is down there

  std::map<std::string, int64_t> vhosts_full;  // their connection limits

  struct Listener {
    int64_t port = 0;
    bool suspended = false;
    int64_t connections = 0;
    std::optional<int64_t> limit;
  };
  std::vector<Listener> listeners;

  // The Erlang applications that run. Plugins, which depend on `rabbit`, have their dependencies.
  std::map<std::string, std::vector<std::string>> applications;

  struct Limit {
    int64_t running = 0, configured = 0;  // bytes
  };
  Limit memory, disk;

  int64_t ports = 0, port_limit = 0;  // of Erlang, which needs one for each connection
  // There are streams, and this node has no replica of the Raft group that elects their leaders.
  bool lacks_stream_coordinator = false;
};

absl::StatusOr<Inspection> ParseInspection(const erlang::Term& term);

class Inspector {
 public:
  // `node` must outlive this object.
  Inspector(erlang::Caller* node, std::string probe_vhost);

  absl::StatusOr<Inspection> Inspect();
  // Call for each new connection: the node may be of another version.
  void Reset() { query_.Reset(); }

 private:
  Query query_;
  const std::string probe_vhost_;
};

}  // namespace mainstay::rabbitmq

#endif  // MAINSTAY_LIB_RABBITMQ_CONTROL_INSPECTION_H_
