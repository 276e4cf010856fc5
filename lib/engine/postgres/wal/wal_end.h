// Finds the end of the WAL by reading the files in pg_wal: the position that recovery will reach, known
// before it gets there.
//
// The server cannot answer this: after a start pg_last_wal_receive_lsn() is NULL until a walreceiver has
// started, and pg_last_wal_replay_lsn() shows only the progress of replay. The WAL after it may hold
// acknowledged writes.
//
// Validates like the server's xlogreader.c: page headers, and each record's length, back link and CRC. Only
// the last segments are read, because both a primary and a walreceiver flush a segment before they begin the
// next. The formats are those of 13 to 19.
//
// The files may grow or be recycled during the call; the result is the end at some moment of it.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_WAL_WAL_END_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_WAL_WAL_END_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace mainstay::engine::postgres {

struct WalEnd {
  uint64_t offset = 0;    // behind the last whole record; never before `replayed`
  uint32_t timeline = 0;  // of the file that holds the last byte before it
};

// `directory` is pg_wal; `replayed` is the end of a replayed record. `go_on` is called periodically, and its
// error aborts the search. NotFound: no file holds `replayed`.
absl::StatusOr<WalEnd> FindWalEnd(const std::string& directory, uint64_t replayed,
                                  const std::function<absl::Status()>& go_on);

// A timeline's first segment begins with a copy of its parent's, which a standby receives a second time. If
// that is interrupted, the new file hides the old one, from the server too: the WAL seems to end earlier than
// what was acknowledged, and to differ from the primary's. This fills such a file up from the old one. A
// walreceiver may run meanwhile, since it writes the same bytes.
absl::Status CompleteFirstSegments(const std::string& directory);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_WAL_WAL_END_H_
