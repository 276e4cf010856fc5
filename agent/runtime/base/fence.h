// An agent's interface to its shim: the deadline at which the database is killed, and what the shim reports.
// FenceKeeper implements it; tests substitute fakes.
//
// Thread rules: every method is called on the loop and returns at once; callbacks run on the loop.
#ifndef MAINSTAY_AGENT_RUNTIME_BASE_FENCE_H_
#define MAINSTAY_AGENT_RUNTIME_BASE_FENCE_H_

#include <cstdint>
#include <functional>
#include <string>

#include "lib/base/time.h"
#include "lib/election/record.h"

namespace mainstay::agent {

// The shim's last reported state.
struct ShimFacts {
  bool connected = false;
  bool running = false;  // database processes exist
  bool ending = false;   // the container is terminating, usually with its pod
  MonoTime armed_until;  // the distant past: not armed
  MonoTime stop_at;      // if ending: when the shim stops the database; the distant past: unknown
};

enum class ExitKind : uint8_t {
  kUnasked,  // it died unexpectedly; all of its processes are gone
  kAsked,    // it was stopped or killed on request
  kFenced,   // the deadline passed
};
struct DatabaseExit {
  ExitKind kind = ExitKind::kUnasked;
  MonoTime at;         // when the last process exited
  Duration latency{};  // kFenced: from the deadline to the last process gone
  std::string detail;  // human-readable: "signal 9"
};

// Receives the shim's events.
class FenceSink {
 public:
  virtual ~FenceSink() = default;
  virtual void OnArmed(MonoTime until, election::Epoch epoch) = 0;
  virtual void OnExit(const DatabaseExit& exit) = 0;
  // The shim connected, disconnected or changed state. `other_shim`: it is a new shim, so the previous
  // database process is gone.
  virtual void OnShim(const ShimFacts& facts, bool other_shim) = 0;
  // The shim was killed while PID 1 of its namespace, so the kernel kills the database within moments.
  virtual void OnShimEnded() = 0;
};

class FenceControl {
 public:
  virtual ~FenceControl() = default;
  // "Kill everything at `until` unless extended." Confirmed by FenceSink::OnArmed only.
  virtual void Arm(MonoTime until, election::Epoch epoch) = 0;
  // Sends SIGKILL to all database processes, bypassing the engine's worker. `done` is called once, within
  // `patience`, with true if none is left.
  virtual void Kill(Duration patience, std::function<void(bool)> done) = 0;
  // Requests a clean shutdown, bypassing the engine's worker. FenceSink::OnExit reports the result.
  virtual void Shutdown() = 0;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RUNTIME_BASE_FENCE_H_
