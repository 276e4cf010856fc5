#include "agent/backup/tablespace_watch.h"

#include <utility>

#include "lib/base/log.h"

namespace mainstay::agent {

bool TablespaceWatch::Poll(const std::string& data_dir, MonoTime now, bool at_once) {
  if (!at_once && now < due_at_) return false;
  due_at_ = now + kInterval;
  const auto linked = engine::postgres::LinkedTablespaces(data_dir);
  if (!linked.ok() && error_.empty())
    Log(mainstay::LogLevel::kWarn, "backup", "the tablespaces cannot be listed; the agent will retry",
        {{"error", linked.status()}});
  error_ = std::string(linked.status().message());
  return linked.ok() && std::exchange(present_, *linked) != *linked;
}

}  // namespace mainstay::agent
