// Engine::Pulse of PostgreSQL: the probe's commit, in a session of its own.
//
// Thread rules: any thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_PULSE_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_PULSE_H_

#include <mutex>
#include <string>

#include "lib/base/time.h"
#include "lib/election/event.h"
#include "lib/engine/postgres/connection.h"

namespace mainstay::engine::postgres {

// The SQLSTATE reports a full disk, an I/O error or corruption: the server answers, but cannot write.
bool IndicatesDamage(const std::string& state);

class PulseSession {
 public:
  void SetLogin(
      ConnectOptions login);  // it depends on the server's version, which only the engine's thread knows
  election::Verdict Ask(MonoTime deadline);

 private:
  std::mutex mutex_;
  ConnectOptions login_;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_PULSE_H_
