// Recovers a cluster's data to an earlier time beside those of its running primary, so that they can take their
// place within seconds (election::AdminKind::kRestore).
//
//   InPlace restore({.data_dir = ..., .shim_socket = ..., .member = "pg-0"}, plan, store);
//   MAINSTAY_RETURN_IF_ERROR(restore.Check());
//   MAINSTAY_RETURN_IF_ERROR(restore.Run(tell));
//
// Nothing of the running server is touched: when Run fails or is interrupted, all is as before, and the next
// one starts over. The log is replayed by the server's own program, without a postmaster, through the shim.
//
// Errors: FailedPrecondition (another cluster's archive, another major version, another restore); ResourceExhausted (no room
// beside the present data); of the storage, of files, of the server's program. Thread rules: one thread.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_IN_PLACE_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_IN_PLACE_H_

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/backup/restore.h"
#include "lib/engine/postgres/text/datadir.h"
#include "lib/engine/postgres/text/tablespaces.h"
#include "lib/shim/client.h"

namespace mainstay::backup {

class InPlace {
 public:
  struct Options {
    std::string data_dir;  // of the primary
    std::string shim_socket;
    std::string member;
  };
  InPlace(Options options, RestorePlan plan, store::ObjectStore* store);

  // Whether these data can be restored here, by what can be known beforehand.
  absl::Status Check();
  absl::Status Run(const std::function<void(const RestoreProgress&)>& tell);
  void Cancel();  // ends Run; from any thread
  // What one that was interrupted, or whose data nobody wants any more, left beside the data directory.
  absl::Status RemoveLeftovers();
  // After Check: why pg_wal cannot stay on its own volume; "" : it does, or has none.
  const std::string& why_wal_moves() const { return why_wal_moves_; }

 private:
  absl::Status Lock();
  absl::Status KeepSwapped() const;
  absl::StatusOr<std::vector<engine::postgres::Tablespace>> TablespacesInUse() const;
  absl::Status PlaceTablespaces();
  absl::Status CheckRoom() const;
  absl::Status CopyHistories() const;

  const Options options_;
  const RestorePlan plan_;
  store::ObjectStore* const store_;
  const engine::postgres::DataDir data_;
  shim::Client shim_;
  std::map<std::string, std::string> folders_;
  std::string wal_folder_;  // "" : in the data directory
  std::string why_wal_moves_;
  std::optional<FileLock> lock_;
};

// Of the archives those of the cluster whose data are in `data_dir`: others may have written there, too.
absl::StatusOr<Catalog> OwnArchives(const Catalog& all, const std::string& data_dir);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_IN_PLACE_H_
