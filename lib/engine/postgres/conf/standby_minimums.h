// Handles max_connections and the four other settings that must not be lower on a standby than on its
// primary: PostgreSQL refuses to start such a standby, and stops replay when the primary raises one. So they
// are raised on the standbys first and lowered on the primary first, in whatever order the members restart. A
// member that therefore runs with another value than configured restarts once more, automatically.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_CONF_STANDBY_MINIMUMS_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_CONF_STANDBY_MINIMUMS_H_

#include <string>

#include "absl/strings/string_view.h"
#include "lib/engine/postgres/conf/options.h"
#include "lib/engine/postgres/wal/controldata.h"

namespace mainstay::engine::postgres {

// What the configuration asks for, or the preset, or the server's default, which differs between versions.
StandbyMinimums ConfiguredMinimums(const Settings& settings, const StandbyMinimums& defaults);
// The part of `least` for which neither the configuration nor a preset has a value: ask the server.
StandbyMinimums LeftToDefaults(const Settings& settings, const StandbyMinimums& least);
// The settings that are not configured as high as `least`, with the value that a standby gets instead.
StandbyMinimums RaisedToMinimums(const Settings& settings, const StandbyMinimums& least);

// True if replay is paused until this standby restarts with higher values.
bool BelowMinimums(const StandbyMinimums& running, const StandbyMinimums& least);

// Why a standby that runs with `running` needs another restart; "" if it does not. `least`: the primary's
// values according to the replayed WAL.
std::string StandbyRestartDue(const StandbyMinimums& running, const StandbyMinimums& configured,
                              const StandbyMinimums& least);
// The same for a primary. `held`: the settings that were raised when it started as a standby.
std::string PrimaryRestartDue(const StandbyMinimums& running, const StandbyMinimums& configured,
                              const StandbyMinimums& held);

// Removes the lines with values below `least` from postgresql.auto.conf, which overrides mainstay.conf.
std::string WithoutLowerValues(absl::string_view text, const StandbyMinimums& least);

// `text` with the settings raised to `least`, so that a server can replay WAL written with those values.
std::string AtLeast(absl::string_view text, const StandbyMinimums& least);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_CONF_STANDBY_MINIMUMS_H_
