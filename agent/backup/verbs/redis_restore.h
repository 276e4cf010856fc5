// What `mainstay restore` does for Redis and Valkey, for a person or in a worker process.
#ifndef MAINSTAY_AGENT_BACKUP_VERBS_REDIS_RESTORE_H_
#define MAINSTAY_AGENT_BACKUP_VERBS_REDIS_RESTORE_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "agent/backup/verbs/redis_backup.h"
#include "agent/ctl/progress.h"
#include "lib/backup/redis/restore.h"

namespace mainstay::ctl {

// With a member's own configuration and storage, only its cluster's archives count.
absl::StatusOr<backup::redis::RestorePlan> PlanRedisRestore(const Archive& archive,
                                                            backup::redis::Target target);
backup::redis::Restore RestoreWithProgress(const Archive& archive, const backup::redis::RestorePlan& plan,
                                           Progress* progress);

class RedisRestore {
 public:
  // `shift`: of the lifetimes.
  RedisRestore(const Archive& archive, bool shift, const Program& program)
      : archive_(archive), shift_(shift), program_(program) {}

  // First one of these. With a member, its server must be able to load the data.
  absl::Status Plan(const backup::redis::Target& target);
  absl::Status PlanInPlace(const RedisMember& member, backup::redis::Target target);
  absl::Status PlanBootstrap(const RedisMember& member, const backup::redis::Target& target);
  int64_t time_ms() const { return plan_.time_ms(); }

  // `to`: a directory; "": in place. A dry run reads the stream, which says how many keys had a lifetime.
  absl::Status Describe(const std::string& to, bool dry_run) const;
  absl::Status To(const std::string& dir) const;
  // Puts the data where the member's engine looks for them (lib/engine/redis/data/restored.h), and checks them.
  absl::Status Prepare(const std::string& request_id) const;

 private:
  absl::StatusOr<backup::redis::StreamCut> Write(const std::string& dir, uint64_t reserve) const;
  absl::Status LoadAndCheck(const backup::redis::StreamCut& cut) const;
  absl::Status CheckMemory(engine::redis::MemoryFacts loaded) const;
  void PrintUnchecked(absl::string_view why) const;
  void PrintContents(const backup::redis::StreamCut& cut) const;

  const Archive& archive_;
  const bool shift_;
  const Program& program_;
  backup::redis::RestorePlan plan_;
  RedisMember member_;
  RedisServerState server_;  // of that member
  bool in_place_ = false;
};

absl::Status RemovePreparedRedis(const std::string& data_dir);

// The verb, once its flags are checked. Returns the exit code if the agent was asked to swap the data.
absl::StatusOr<int> RunRedisRestore(const Archive& archive, const BackupFlags& flags, int64_t target_ms,
                                    const CommonFlags& common, const Program& program);

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_BACKUP_VERBS_REDIS_RESTORE_H_
