// The restore drill: restores a backup to a random second, somewhere else, and looks whether the data are good.
//
//   Drill drill({.data_dir = "/drill/data", .shim_socket = ..., .cluster = "pg"}, store);
//   const DrillResult result = drill.Run(tell);        // result.problem: what is wrong; "" : proven
//
// It restores as `restore --in-place` does, checks all pages, starts the server where nobody reaches it, runs the
// checks, and makes the logical dump of this copy when it is asked to. The shim is one of its own: nothing of a
// running cluster is touched. What is in the data directory afterwards is the caller's to delete.
//
// Thread rules: one thread; Cancel from any.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_DRILL_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_DRILL_H_

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/age/age.h"
#include "lib/backup/drill_log.h"
#include "lib/backup/restore.h"
#include "lib/engine/parts/canceller.h"
#include "lib/shim/client.h"

namespace mainstay::backup {

// One statement whose answer has to be true.
struct DrillCheck {
  std::string database, sql;
};

class Drill {
 public:
  struct Options {
    std::string data_dir;  // of the shim; nothing is there yet
    std::string shim_socket;
    std::string socket_dir;  // of the server: the shim's --private-socket-dir
    std::string cluster;
    std::string archive;  // and what it goes on after; "" : of the cluster that is alive
    std::string superuser = "postgres";
    std::string server_log;  // where the shim writes what the server says; "" : somewhere else
    std::optional<int64_t>
        target_ms;  // a random second after the newest backup by default; 0: the newest state
    std::vector<DrillCheck> checks;
    bool dump = false;
    std::vector<AgeRecipient> recipients;  // of the dump
    int64_t again_ms = 0;                  // so long after this one another is due
  };
  Drill(Options options, store::ObjectStore* store);

  // The result is on the storage afterwards, unless there was nothing to restore. When it cannot be written there,
  // that is a problem, too.
  DrillResult Run(const std::function<void(const std::string&)>& tell);
  void Cancel();

 private:
  absl::StatusOr<Catalog> OwnCatalog(MonoTime deadline);
  absl::StatusOr<RestorePlan> Plan();
  absl::Status CheckArchive();
  absl::Status Try(const std::function<void(const std::string&)>& tell);
  absl::Status AwaitShim();
  absl::Status CheckVersion(int wanted);  // a major one
  absl::Status CheckPages();
  absl::Status WriteSettings();
  absl::Status StartServer();
  std::string ServerSaid() const;
  absl::Status Check(const DrillCheck& check);
  absl::Status Dump(const std::function<void(const std::string&)>& tell);

  const Options options_;
  store::ObjectStore* const store_;
  shim::Client shim_;
  engine::Canceller canceller_;
  DrillResult result_;
};

// Some second from `from_ms` to `to_ms`.
int64_t RandomSecond(int64_t from_ms, int64_t to_ms);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_DRILL_H_
