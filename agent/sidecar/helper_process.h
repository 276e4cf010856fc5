// A process of this agent's own program that does what takes memory or time. Both go with it, and it goes with the agent.
//
//   HelperProcess helper;
//   MAINSTAY_RETURN_IF_ERROR(helper.Start({"mainstay", "backup", "--worker", ...}));
//   every second: if (const auto end = helper.Ended()) { ... end->ok, end->said ... }
//
// Thread rules: one thread.
#ifndef MAINSTAY_AGENT_SIDECAR_HELPER_PROCESS_H_
#define MAINSTAY_AGENT_SIDECAR_HELPER_PROCESS_H_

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
  enum class Output : uint8_t { kWords, kData };  // kData: where it went well, all of it, as it is

  HelperProcess() = default;
  ~HelperProcess() { Kill(); }
  HelperProcess(const HelperProcess&) = delete;
  HelperProcess& operator=(const HelperProcess&) = delete;

  // It has the priority of the thread that starts it.
  absl::Status Start(std::vector<std::string> arguments, Output output = Output::kWords);
  bool running() const { return pid_ > 0; }
  // The first line of its output so far: those that `--worker` runs write there how far they are.
  std::string Doing() const;
  std::optional<End> Ended();  // once
  void Kill();

 private:
  pid_t pid_ = -1;
  UniqueFd said_;
  Output output_ = Output::kWords;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_HELPER_PROCESS_H_
