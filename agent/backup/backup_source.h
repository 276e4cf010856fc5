// Which member a scheduled base backup is read from.
#ifndef MAINSTAY_AGENT_BACKUP_BACKUP_SOURCE_H_
#define MAINSTAY_AGENT_BACKUP_BACKUP_SOURCE_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "lib/base/time.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::agent {

struct BackupSource {
  std::string member;
  std::string host;  // "" : over the own socket
  uint16_t port = 0;
  std::string agent_address;
  bool tls = false;  // it reports TLS
};
std::vector<BackupSource> StreamingStandbys(const rpc::StatusView& view);  // the least lag first

// Chooses the server to back up: the streaming standby with the least lag, else this member. Members in
// `failed` (with the time of their failure) come last, the oldest failure first.
BackupSource ChooseSource(const rpc::StatusView& view, const std::map<std::string, MonoTime>& failed = {});

// Whether a backup failed because the member's server or agent stopped, which says nothing against its data.
bool SourceHasStopped(absl::string_view error);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_BACKUP_SOURCE_H_
