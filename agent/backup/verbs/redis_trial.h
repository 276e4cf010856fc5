// Loads restored data in a second server, beside the member's own, which goes on serving. The member's shim runs
// it, so it has the same program and modules. It has no port, and as a replica it expires and evicts nothing.
//
//   RedisTrial trial(member, own, interrupted);
//   MAINSTAY_ASSIGN_OR_RETURN(const Info loaded, trial.Load(settings, bytes));
//   MAINSTAY_RETURN_IF_ERROR(trial.SaveAndStop(size));
//
// Errors: DataLoss if the server does not load the data. ResourceExhausted and Unimplemented say nothing about
// them: no second server can run here.
#ifndef MAINSTAY_AGENT_BACKUP_VERBS_REDIS_TRIAL_H_
#define MAINSTAY_AGENT_BACKUP_VERBS_REDIS_TRIAL_H_

#include <cstdint>
#include <functional>
#include <future>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "agent/backup/verbs/redis_backup.h"
#include "lib/shim/client.h"

namespace mainstay::ctl {

std::string ConfLines(const backup::redis::Settings& settings);

class RedisTrial {
 public:
  RedisTrial(const RedisMember& member, const RedisServerState& own, std::function<bool()> interrupted)
      : member_(member), own_(own), interrupted_(std::move(interrupted)), shim_(member.shim_socket) {}
  ~RedisTrial() { Stop(); }

  // Loads the files in the member's kRestoredFolder. `settings` override the member's. `memory`: about how many
  // bytes the data need at most.
  absl::StatusOr<engine::redis::Info> Load(const backup::redis::Settings& settings, int64_t memory);
  // Replaces those files by one snapshot, so that the member has nothing to replay. `size`: about how many
  // bytes it has. After ResourceExhausted the files are as they were.
  absl::Status SaveAndStop(int64_t size);

 private:
  absl::StatusOr<std::string> Conf(const backup::redis::Settings& settings, bool with_data) const;
  absl::StatusOr<engine::redis::Info> Run(const backup::redis::Settings& settings, bool with_data);
  absl::StatusOr<engine::redis::Info> PollInfo();
  absl::Status Save(int64_t size);
  absl::StatusOr<int64_t> FreeMemory();
  absl::Status CheckMemory(int64_t bytes);
  absl::Status WhyEnded();
  void Stop();
  std::string socket() const { return member_.socket + ".load"; }
  std::string conf_path() const { return member_.data_dir + ".load.conf"; }

  const RedisMember& member_;
  const RedisServerState& own_;
  const std::function<bool()> interrupted_;
  shim::Client shim_;
  std::future<absl::StatusOr<shim::ToolResult>> tool_;  // valid until its end has been seen
  engine::redis::Connection server_{nullptr};
  int64_t machine_free_ = 0;                   // bytes of memory, before the second server started
  int64_t taken_at_first_ = 0;                 // of it then, by the member's server and by files
  int64_t own_memory_ = 0, trial_memory_ = 0;  // as each server last told it
  MonoTime own_memory_at_;
};

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_BACKUP_VERBS_REDIS_TRIAL_H_
