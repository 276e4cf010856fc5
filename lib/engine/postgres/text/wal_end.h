// Where the write-ahead log in a directory ends, read from its files: what recovery will have replayed when
// it comes to its end, told before it gets there.
//
// Why not ask the server: after a start pg_last_wal_receive_lsn() is NULL
// until a walreceiver was started, and pg_last_wal_replay_lsn() tells how far
// replay has come; what lies behind it on disk may hold acknowledged writes.
//
// Reads like the server's own reader (xlogreader.c): page headers, each record's length, link to the one
// before and CRC. Of a long log only the last files: a segment is flushed before the next one is begun, by a
// primary and by a walreceiver alike. Those formats are the same in 13 to 18.
//
// Thread rules: a pure function of the files. They may grow or be recycled meanwhile; the answer is the end
// at some moment of the call.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_WAL_END_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_WAL_END_H_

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

// `directory` is pg_wal; `replayed` the end of a record that was replayed. `go_on` is asked now and then: its
// error ends the search. NotFound: no file holds `replayed`.
absl::StatusOr<WalEnd> FindWalEnd(const std::string& directory, uint64_t replayed,
                                  const std::function<absl::Status()>& go_on);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_WAL_END_H_
