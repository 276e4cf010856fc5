// The basics of the local PostgreSQL instance, for the constructors of the engine's parts. Each part keeps
// the references that it needs. PostgresEngine owns what they refer to.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_INSTANCE_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_INSTANCE_H_

#include <string>

#include "lib/engine/common/canceller.h"
#include "lib/engine/postgres/binaries.h"
#include "lib/engine/postgres/conf/options.h"
#include "lib/engine/postgres/datadir/datadir.h"
#include "lib/engine/postgres/status_board.h"
#include "lib/shim/client.h"

namespace mainstay::engine::postgres {

struct Instance {
  const Options& options;
  const std::string& os_user;  // "" : no peer authentication
  const DataDir& dir;
  const Canceller& canceller;
  shim::Client& shim;
  StatusBoard& board;
  Binaries& binaries;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_INSTANCE_H_
