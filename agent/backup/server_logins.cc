#include "agent/backup/server_logins.h"

#include "lib/engine/postgres/sql/conninfo.h"

namespace mainstay::agent {

backup::ServerLogin LocalLogin(const PostgresqlConfig& p) {
  return {.host = p.socket_dir, .port = p.port, .user = p.superuser, .password_file = p.password_file};
}

std::optional<backup::ServerLogin> PrimaryLogin(const Config& config, const rpc::StatusView& view) {
  const PostgresqlConfig& p = config.postgresql;
  for (const rpc::MemberView& member : view.members) {
    if (member.name != view.leader || member.name == view.member) continue;
    const auto at = engine::postgres::ParseDatabaseAddress(member.db_address);
    if (at.ok())
      return backup::ServerLogin{.host = at->host,
                                 .port = at->port,
                                 .user = p.replication_role,
                                 .password_file = p.password_file,
                                 .tls = member.db_tls_port != 0 || config.database_tls.required};
  }
  return std::nullopt;
}

}  // namespace mainstay::agent
