// Finds what keeps PostgreSQL from removing WAL: a replication slot, or an archive that is behind. It reads
// only files, because a full volume stops the server.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_HELD_WAL_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_HELD_WAL_H_

#include <string>
#include <vector>

#include "lib/engine/postgres/datadir/volumes.h"

namespace mainstay::engine::postgres {

// A sentence with the remedy for each cause that takes up much of `volume`, which is that of pg_wal.
// `members`: the others' names. Files that cannot be read, as during a clone, hold nothing.
std::vector<std::string> HeldWalWarnings(const std::string& data_dir, const Volume& volume,
                                         const std::vector<std::string>& members);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_HELD_WAL_H_
