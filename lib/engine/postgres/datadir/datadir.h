// The data directory and the files beside it: identity, marker files, and checks for empty, foreign or
// incomplete data.
//
//   <data>/mainstay.nonce       identity of this copy: nonce, member, inode. Any copy (clone, cp, another
//                               member's snapshot) has another inode or member, so its nonce is invalid.
//   <data>/mainstay.founding    the bootstrap is not complete: counts as empty
//   <data>/mainstay.unopened    bootstrapped here, never opened for writes: another cluster may replace it
//   <data>.new                  a clone in progress
//   <data>.old-<unix seconds>   the previous data, kept until the new ones stream
//   <data>.removed              previous data that are being deleted
//   <data>.earlier              a point-in-time restore; complete when it contains mainstay.restored
//   <data>.mainstay.json        the election's persistent state
//   <data>.mainstay.rewinding   pg_rewind did not finish: the data must not be started
//   <data>.mainstay.abandoned   a whole timeline was discarded: absent members get no slot (slots.cc)
//   <data>.mainstay.reinit      an administrator asked for a new clone: counts as empty
//   <data>.mainstay.probe       the agent times its writes to this file
//   <data>.mainstay.lock        held while the agent runs: one agent per data directory
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_DATADIR_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_DATADIR_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/election/record.h"

namespace mainstay::engine::postgres {

inline constexpr char kRestoredFile[] = "/mainstay.restored";
// Names the restore request that prepared the data. It survives the swap, so a repeated request is
// recognized.
inline constexpr char kPreparedByFile[] = "/mainstay.prepared-by";
// Cloned or rewound: the data need the primary's stream to become consistent.
inline constexpr char kFreshFile[] = "/mainstay.fresh";

enum class Marker : uint8_t { kRewinding, kReinit, kAbandoned };

class DataDir {
 public:
  DataDir(std::string path, election::Name member) : path_(std::move(path)), member_(std::move(member)) {}

  const std::string& path() const { return path_; }
  std::string New() const { return path_ + ".new"; }
  std::string Earlier() const { return path_ + ".earlier"; }
  // upgrade_files.h. They are removed unasked, so they have names that no user would choose.
  std::string Rehearsal() const { return path_ + ".mainstay.rehearsal"; }
  std::string Upgraded() const { return path_ + ".mainstay.upgrade"; }
  std::string Former() const { return path_ + ".mainstay.former"; }
  std::string Removed() const { return path_ + ".removed"; }
  std::string MemoryPath() const { return path_ + ".mainstay.json"; }
  std::string LockPath() const { return path_ + ".mainstay.lock"; }
  std::string In(absl::string_view file) const;

  // Holds no cluster: nothing there, half bootstrapped, to be cloned again, or a copy of ours that lost
  // files. Another server's data nearby (unknown_data.h) make it count as not empty, so that nobody bootstraps.
  bool Empty() const;
  bool HasFiles() const;  // any files; also true if the directory is unreadable
  // FailedPrecondition: the directory holds files that are unreadable or not a complete cluster. They are
  // never replaced, because that would eventually delete them.
  absl::Status CheckData() const;
  // FailedPrecondition: the data were restored by hand and their point-in-time recovery has not run yet.
  // Mainstay would replay all WAL, past the target.
  absl::Status CheckRecovered() const;
  bool Bootstrapping() const;
  bool DisabledByUpgrade() const;  // our pg_upgrade has renamed pg_control; the data are whole
  // Holds a cluster that this member bootstrapped and that was never opened for writes. The mark goes,
  // durably, before the first opening and before anything is streamed into these data.
  bool Unopened() const;
  absl::Status ForgetUnopened() const;
  static absl::Status MarkUnopened(const std::string& dir);
  absl::StatusOr<int> Major() const;             // PG_VERSION
  absl::StatusOr<std::string> SystemId() const;  // global/pg_control
  // The nonce of this very directory; "" when it has none or that of another copy.
  std::string Nonce() const;
  // Draws a new one into `dir` (the data directory, or <data>.new before the swap).
  absl::StatusOr<std::string> GenerateNonce(const std::string& dir) const;

  bool Has(Marker marker) const;
  absl::Status Set(Marker marker, bool on) const;

  bool HasStandbySignal() const;
  absl::Status SetStandbySignal(bool on) const;
  absl::Status SetRecoverySignal(bool on) const;  // archive recovery; standby.signal takes precedence
  static absl::Status WriteStandbySignal(const std::string& dir);

  // OK if no foreign postmaster uses the directory; FailedPrecondition names the process. Call only while the
  // shim runs no server.
  absl::Status CheckUnused() const;

  // The status in postmaster.pid; "" if there is none.
  std::string PostmasterStatus() const;

  // The directories <data>.old-<unix seconds>, oldest first. Only Mainstay's own: users choose similar names.
  std::vector<std::string> OldDirectories() const;

 private:
  std::string MarkerPath(Marker marker) const;
  bool Complete() const;
  std::string path_;
  election::Name member_;
};

// Creates (with its directory entry durable) or removes a file.
absl::Status Touch(const std::string& path);
absl::Status Remove(const std::string& path);
bool Exists(const std::string& path);
// A server that was killed leaves the lock of its socket, and the next one refuses to start if any process has the id in
// it by then, as is likely in a new container. Removes that lock if nothing listens on the socket.
void RemoveDeadSocketLock(const std::string& dir, int port);
// True if a WAL segment has been waiting for the archiver since before `unix_ms`. `status`:
// pg_wal/archive_status.
bool WaitsForArchive(const std::string& status, int64_t unix_ms);

// Who holds the data directory according to postmaster.pid: for CheckUnused and tests.
struct PidFile {
  int64_t pid = 0;
  std::string data_dir;
  int port = 0;
  std::string socket_dir;
  std::string status;  // "starting", "stopping", "ready", "standby"; "" not written yet
};
absl::StatusOr<PidFile> ParsePidFile(absl::string_view text);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_DATADIR_H_
