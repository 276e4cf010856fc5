// Warns before the server reaches its limit of open files, whatever its engine. The shim does the measuring.
//
// Thread rules: loop only.
#ifndef MAINSTAY_AGENT_RUNTIME_OPEN_FILES_WATCH_H_
#define MAINSTAY_AGENT_RUNTIME_OPEN_FILES_WATCH_H_

#include <chrono>
#include <functional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "agent/runtime/base/loop.h"
#include "agent/runtime/base/worker.h"
#include "lib/problem/board.h"
#include "lib/problem/failure_streak.h"
#include "lib/shim/wire/open_files.h"

namespace mainstay::agent {

class OpenFilesWatch {
 public:
  static constexpr Duration kInterval = std::chrono::seconds(10);

  // `on_change` is called when the board has changed.
  OpenFilesWatch(Loop* loop, problem::Board* board, std::function<void()> on_change)
      : loop_(loop), board_(board), on_change_(std::move(on_change)) {}

  // Asks the shim on `worker`, unless the last request is still under way.
  void Poll(Worker* worker, const std::string& shim_socket);

 private:
  void Report(const absl::StatusOr<shim::wire::OpenFiles>& files);

  Loop* const loop_;
  problem::Board* const board_;
  const std::function<void()> on_change_;
  problem::FailureStreak unreadable_;  // /proc also refuses while the server exits
  bool asking_ = false;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RUNTIME_OPEN_FILES_WATCH_H_
