#include "agent/backup/backup_source.h"

#include <algorithm>
#include <vector>

#include "absl/strings/match.h"
#include "lib/engine/postgres/sql/conninfo.h"

namespace mainstay::agent {

std::vector<BackupSource> StreamingStandbys(const rpc::StatusView& view) {
  std::vector<const rpc::ReplicaView*> standbys;
  for (const rpc::ReplicaView& replica : view.database.replicas)
    if (replica.state == "streaming" || replica.state == "online") standbys.push_back(&replica);
  std::stable_sort(standbys.begin(), standbys.end(),
                   [](const auto* a, const auto* b) { return a->replayed > b->replayed; });
  std::vector<BackupSource> sources;
  for (const rpc::ReplicaView* standby : standbys) {
    for (const rpc::MemberView& member : view.members) {
      const auto at = engine::postgres::ParseDatabaseAddress(member.db_address);
      if (member.name == standby->name && at.ok())
        sources.push_back({member.name, at->host, at->port, member.peer_address, member.db_tls_port != 0});
    }
  }
  return sources;
}

BackupSource ChooseSource(const rpc::StatusView& view, const std::map<std::string, MonoTime>& failed) {
  std::vector<BackupSource> sources = StreamingStandbys(view);
  sources.push_back({view.member, "", 0});
  const auto failed_at = [&failed](const BackupSource& source) {
    const auto it = failed.find(source.member);
    return it == failed.end() ? MonoTime() : it->second;
  };
  return *std::min_element(sources.begin(), sources.end(), [&](const BackupSource& a, const BackupSource& b) {
    return failed_at(a) < failed_at(b);
  });
}

bool SourceHasStopped(absl::string_view error) {
  constexpr absl::string_view kSigns[] = {"SQLSTATE 57P0",  // a shutdown, a crash, or a start
                                          "closed the connection unexpectedly",
                                          "has been closed unexpectedly", "Is the server running",
                                          "the agent of "};
  return std::ranges::any_of(kSigns, [&](absl::string_view sign) { return absl::StrContains(error, sign); });
}

}  // namespace mainstay::agent
