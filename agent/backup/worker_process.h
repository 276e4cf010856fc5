// Runs the agent's own binary as a child process for slow or memory-hungry work (backups, dumps, restores).
// Its memory is freed when it exits, and it dies with the agent.
//
//   HelperProcess helper;
//   MAINSTAY_RETURN_IF_ERROR(helper.Start({"mainstay", "backup", "--worker", ...}));
//   every second: if (const auto end = helper.Ended()) { ... end->ok, end->said ... }
#ifndef MAINSTAY_AGENT_BACKUP_WORKER_PROCESS_H_
#define MAINSTAY_AGENT_BACKUP_WORKER_PROCESS_H_

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "lib/base/file.h"

namespace mainstay::agent {

class HelperProcess {
 public:
  struct End {
    bool ok = false;
    std::string said;  // the beginning of its output; never "" when it failed
  };
  enum class Output : uint8_t { kWords, kData };  // kData: on success, return the whole output unchanged

  HelperProcess() = default;
  ~HelperProcess() { Kill(); }
  HelperProcess(const HelperProcess&) = delete;
  HelperProcess& operator=(const HelperProcess&) = delete;

  // The process inherits the calling thread's priority.
  absl::Status Start(std::vector<std::string> arguments, Output output = Output::kWords);
  bool running() const { return pid_ > 0; }
  // The first line of the output so far, where `--worker` commands write their progress.
  std::string Doing() const;
  std::optional<End> Ended();  // returns the result once, after the exit
  void Kill();

 private:
  pid_t pid_ = -1;
  UniqueFd said_;
  Output output_ = Output::kWords;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_WORKER_PROCESS_H_
