// What `mainstay backup` and `backup verify` do for Redis and Valkey, for a person or in a worker process.
#ifndef MAINSTAY_AGENT_BACKUP_VERBS_REDIS_BACKUP_H_
#define MAINSTAY_AGENT_BACKUP_VERBS_REDIS_BACKUP_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/backup/verbs/archive_access.h"
#include "lib/backup/redis/server/make_snapshot.h"

namespace mainstay::ctl {

// A member, as far as backups and restores need it.
struct RedisMember {
  std::string data_dir, socket, password_file, shim_socket;
  int64_t memory_limit = 0;  // of the server's container; 0: none
};
RedisMember RedisMemberOf(const agent::Config& config);
absl::StatusOr<std::string> SystemIdOf(const RedisMember& member);

absl::Status LogInAsAgent(const RedisMember& member, MonoTime deadline, engine::redis::Connection* server);

struct RedisServerState {
  engine::redis::Info info;
  backup::redis::Settings settings;  // all of them
};
absl::StatusOr<RedisServerState> FetchServerState(engine::redis::Connection* server, MonoTime deadline);
absl::StatusOr<RedisServerState> FetchServerState(const RedisMember& member);

// Reads from `options.sources`, or else from the member's server; the other options but `archive` are set here.
absl::Status BackUpRedis(const Archive& archive, const RedisMember& member,
                         backup::redis::SnapshotOptions options, const std::vector<std::string>& recipients,
                         const CommonFlags& common, const Program& program);
absl::Status ExpireRedis(const Archive& archive, const RedisMember& member, Duration keep,
                         bool before_newest);
// `id`: of the snapshot; "": the newest.
absl::Status VerifyRedis(const Archive& archive, const std::string& id, const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_BACKUP_VERBS_REDIS_BACKUP_H_
