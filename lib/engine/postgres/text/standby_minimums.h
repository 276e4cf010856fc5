// The five settings of which a standby may not have less than its primary: PostgreSQL does not start it with
// less, and stops replay when the primary gets more. So they are raised on standbys first and lowered on the
// primary first, whatever order the members are restarted in. Who has another value than the configured one
// because of that restarts once more, by itself.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_STANDBY_MINIMUMS_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_STANDBY_MINIMUMS_H_

#include <string>

#include "absl/strings/string_view.h"
#include "lib/engine/postgres/text/controldata.h"
#include "lib/engine/postgres/text/options.h"

namespace mainstay::engine::postgres {

// What the configuration asks for, or the preset.
StandbyMinimums ConfiguredMinimums(const Settings& settings);
// The configured values that are less than `least`, with what a standby gets instead.
StandbyMinimums HeldUp(const Settings& settings, const StandbyMinimums& least);

// Replay stands still until this standby is started again.
bool TooLittle(const StandbyMinimums& running, const StandbyMinimums& least);

// Why a server that runs with `running` has to start once more; "" : it has not.
//   Standby: `least` is what its primary has, by the log that was replayed.
std::string StandbyRestartDue(const StandbyMinimums& running, const StandbyMinimums& configured,
                              const StandbyMinimums& least);
//   Primary: `held` was kept up when this server was started, as a standby.
std::string PrimaryRestartDue(const StandbyMinimums& running, const StandbyMinimums& configured,
                              const StandbyMinimums& held);

// postgresql.auto.conf counts more than mainstay.conf: without its lines that give a standby too little.
std::string WithoutLess(absl::string_view text, const StandbyMinimums& least);

// Lines of a configuration with which a server can replay a log that was written with `least`: `text` with what it
// lacks.
std::string AtLeast(absl::string_view text, const StandbyMinimums& least);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_STANDBY_MINIMUMS_H_
