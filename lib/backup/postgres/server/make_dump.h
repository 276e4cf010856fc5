// Makes a logical dump: roles and tablespaces, then each database. The server's own pg_dumpall and pg_dump
// run beside it (the shim starts them, docs/SHIM.md) and write into a named pipe on the data's volume, which
// this process reads: credentials of the storage never come near the database.
//
//   MakeDump make({.server = ..., .shim_socket = ..., .data_dir = ..., .cluster = "pg"}, store);
//   MAINSTAY_ASSIGN_OR_RETURN(DumpInfo info, make.Run([](const BackupProgress& p) { ... }));
//
// Each database is a consistent snapshot, but of its own moment. done.json is written last; a dump that fails
// earlier does not count. What cannot be dumped is named in DumpInfo::left_out.
// Errors: those of the server, its programs and the storage; FailedPrecondition on a primary with standbys.
// Thread rules: one thread; Cancel from any.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_SERVER_MAKE_DUMP_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_SERVER_MAKE_DUMP_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/backup/dumps.h"
#include "lib/backup/postgres/server/postgres_primary.h"
#include "lib/shim/client.h"

namespace mainstay::backup {

class MakeDump {
 public:
  struct Options {
    ServerLogin server;  // by its socket
    std::string shim_socket;
    std::string data_dir;
    std::string cluster;
    PartWriter::Options parts;
    bool restored = false;  // the server runs on a restored copy, whose unlogged tables are empty
  };
  MakeDump(Options options, store::ObjectStore* store)
      : options_(std::move(options)), store_(store), server_(options_.server), shim_(options_.shim_socket) {}

  absl::StatusOr<DumpInfo> Run(const ProgressCallback& tell);
  void Cancel();
  // After Run: not Ok if the dump is stored, but lacks a database that it should have.
  const absl::Status& shortfall() const { return shortfall_; }

 private:
  struct Database {
    std::string name;
    uint32_t oid = 0;
  };
  absl::Status CheckRole(DumpInfo* info);
  absl::StatusOr<engine::postgres::Rows> Ask(const std::string& database, const char* sql, int major);
  absl::StatusOr<std::vector<Database>> ListDatabases(DumpInfo* info);
  absl::Status AddDatabase(const Database& database, PartWriter* writer, DumpInfo* info);
  // Runs the program with the pipe as its output file. Unimplemented: the shim refuses to start it.
  absl::Status Dump(shim::Tool tool, const std::string& database, PartWriter* writer);

  const Options options_;
  store::ObjectStore* const store_;
  PostgresPrimary server_;
  shim::Client shim_;
  engine::Canceller canceller_;
  absl::Status shortfall_;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_SERVER_MAKE_DUMP_H_
