// Logical dumps by schedule: which member makes them, and what people are told of them.
#ifndef MAINSTAY_AGENT_DRIVER_DUMP_HEALTH_H_
#define MAINSTAY_AGENT_DRIVER_DUMP_HEALTH_H_

#include <cstdint>
#include <string>
#include <vector>

#include "agent/driver/archive_health.h"
#include "lib/rpc/port/port.h"

namespace mainstay::agent {

// Whether this member is the one: all see the same members, and two at once would only make two dumps.
bool MakesDumps(const rpc::StatusView& view);

// Sentences with the remedy.
std::vector<std::string> DumpWarnings(const rpc::DumpView& d, int64_t unix_ms);

// What is worth a line in the logs.
class DumpWatch {
 public:
  // Null: this member has nothing to do with dumps.
  std::vector<ArchiveNews> Observe(const rpc::DumpView* now);

 private:
  std::string problem_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_DUMP_HEALTH_H_
