#include "agent/backup/tablespace_watch.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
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

std::vector<std::string> TablespaceWatch::MissingIn(const backup::BackupInfo& newest) const {
  std::vector<std::string> out;
  for (const engine::postgres::Tablespace& tablespace : present_) {
    const auto has_it = [&](const backup::BackupStream& s) { return s.name == absl::StrCat(tablespace.oid); };
    if (!newest.id.empty() && std::none_of(newest.streams.begin(), newest.streams.end(), has_it))
      out.push_back(tablespace.folder);
  }
  return out;
}

}  // namespace mainstay::agent
