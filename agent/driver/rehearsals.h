// Waits for rehearsals of a major upgrade, which the engine runs one at a time in a thread of its own.
//
// Thread rules: loop only.
#ifndef MAINSTAY_AGENT_DRIVER_REHEARSALS_H_
#define MAINSTAY_AGENT_DRIVER_REHEARSALS_H_

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "agent/runtime/base/loop.h"
#include "lib/engine/engine.h"

namespace mainstay::agent {

class Rehearsals {
 public:
  static constexpr size_t kMaxWaiting = 16;
  using Done = std::function<void(bool passed, const std::string& report)>;

  Rehearsals(Loop* loop, engine::Engine* engine) : loop_(loop), engine_(engine) {}

  // `done` gets the result of one that began after this call: an earlier one may have missed a repair.
  void Ask(Done done);
  // No `done` is called afterwards.
  void Stop();

 private:
  struct Waiting {
    uint64_t ended = 0;  // Rehearsal::ended once its own has
    Done done;
  };
  void Poll();

  Loop* const loop_;
  engine::Engine* const engine_;
  std::vector<Waiting> waiting_;
  TimerId timer_ = 0;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_REHEARSALS_H_
