// How the WAL archive logs in to this member's PostgreSQL and to the primary's.
#ifndef MAINSTAY_AGENT_BACKUP_SERVER_LOGINS_H_
#define MAINSTAY_AGENT_BACKUP_SERVER_LOGINS_H_

#include <optional>

#include "agent/config/config.h"
#include "lib/backup/postgres/server/postgres_primary.h"
#include "lib/rpc/api/status_view.h"

namespace mainstay::agent {

// As the superuser, over the unix socket.
backup::ServerLogin LocalLogin(const PostgresqlConfig& p);

// As the replication role; nullopt if no other member is known to be primary.
std::optional<backup::ServerLogin> PrimaryLogin(const Config& config, const rpc::StatusView& view);

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_SERVER_LOGINS_H_
