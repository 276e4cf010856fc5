// Looks for dangers (dangers.h) of a running agent: its data's volume, its certificates and the database's.
#ifndef MAINSTAY_AGENT_SIDECAR_DANGER_WATCH_H_
#define MAINSTAY_AGENT_SIDECAR_DANGER_WATCH_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "agent/driver/dangers.h"
#include "agent/driver/loop.h"
#include "agent/driver/worker.h"
#include "lib/rpc/tls_files.h"

namespace mainstay::agent {

inline constexpr Duration kDangerCheckInterval = std::chrono::seconds(30);

struct DangerSources {
  std::string data_dir;
  std::shared_ptr<rpc::TlsFiles> tls;               // null: none
  std::function<std::string()> server_certificate;  // PEM, "" : none; called on the worker
};

// One look, on `worker`, because a volume may hang: no answer then, and what was found last stays. `found` is
// called on the loop's thread.
void CheckForDangers(Loop* loop, Worker* worker, DangerSources sources,
                     std::function<void(std::vector<std::string> dangers, const DiskSpace& room)> found);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_DANGER_WATCH_H_
