// What `mainstay status` warns of where WAL is archived, and which changes of it are worth a line in the logs.
//
//   for (const ArchiveNews& n : watch.Observe(view, unix_ms)) journal.Archive(n, epoch);
#ifndef MAINSTAY_AGENT_DRIVER_ARCHIVE_HEALTH_H_
#define MAINSTAY_AGENT_DRIVER_ARCHIVE_HEALTH_H_

#include <cstdint>
#include <string>
#include <vector>

#include "lib/rpc/port/port.h"

namespace mainstay::agent {

// Sentences with the remedy.
std::vector<std::string> ArchiveWarnings(const rpc::ArchiveView& a, int64_t unix_ms);
// What only `status --check` tells.
std::vector<std::string> ArchiveRisks(const rpc::ArchiveView& a, int64_t unix_ms);

struct ArchiveNews {
  const char* action =
      "";  // of the audit log: "archive.begin", "archive.store", "backup.make", "backup.drill"
  bool ok = true;
  std::string text;
};

class ArchiveWatch {
 public:
  // Null: this member does not archive.
  std::vector<ArchiveNews> Observe(const rpc::ArchiveView* now, int64_t unix_ms);

 private:
  std::string archive_, backup_, backup_problem_;
  rpc::DrillView drill_;
  bool reported_failing_ = false;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_ARCHIVE_HEALTH_H_
