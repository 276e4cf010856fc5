// Checks the free space of the data volume and the expiry of the agent's and the database's
// TLS certificates (resource_warnings.h).
#ifndef MAINSTAY_AGENT_SIDECAR_RESOURCE_WATCH_H_
#define MAINSTAY_AGENT_SIDECAR_RESOURCE_WATCH_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "agent/runtime/base/loop.h"
#include "agent/runtime/base/resource_warnings.h"
#include "agent/runtime/base/worker.h"
#include "lib/rpc/tls_files.h"

namespace mainstay::agent {

inline constexpr Duration kResourceCheckInterval = std::chrono::seconds(30);

struct ResourceSources {
  std::string data_dir;
  std::shared_ptr<rpc::TlsFiles> tls;               // null: none
  std::function<std::string()> server_certificate;  // PEM, "" : none; called on the worker
};

// Runs one check on `worker`, because the volume may hang; then `found` is not called and the last result
// stays. `found` runs on the loop.
void CheckResources(Loop* loop, Worker* worker, ResourceSources sources,
                    std::function<void(std::vector<std::string> dangers, const DiskSpace& room)> found);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_RESOURCE_WATCH_H_
