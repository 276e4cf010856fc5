// Chooses the tablespace folders for a clone or restore, so that the existing data stay usable until the new
// copy replaces them.
//
// A tablespace has the same folder on all members, say /fast. A copy uses that folder itself when it is free;
// else, because the present copy's files are in it, a folder below:
//
//   /fast/PG_15_202209061/...                       the present copy
//   /fast/mainstay-b-7512345678901234567-1/...      the new one (member, system identifier, a free number)
//
// Each data directory links (pg_tblspc) to its own files, so swapping data directories swaps the tablespaces
// too.
//
// A restore into a new cluster puts its tablespaces beside the data directory. Each copy then has them beside its
// own data directory, which may have another path.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_TABLESPACES_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_TABLESPACES_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/time.h"

namespace mainstay::engine::postgres {

absl::StatusOr<std::vector<std::string>> NamesIn(const std::string& path);  // sorted
// Removes a file or a tree, and follows no link. DeadlineExceeded: not finished, call again.
absl::Status RemovePath(const std::string& path, MonoTime deadline);

struct Tablespace {
  uint32_t oid = 0;
  std::string folder;  // absolute
  friend bool operator==(const Tablespace&, const Tablespace&) = default;
};
// Those that a data directory links to; none when there is no data directory. Tablespaces inside of it are
// not among them.
absl::StatusOr<std::vector<Tablespace>> LinkedTablespaces(const std::string& data_dir);

// "/fast" for "/fast" and for a member's own folder below it.
std::string CommonFolder(absl::string_view folder);

// pg_rewind treats everything below a tablespace's folder as part of the tablespace, so it would delete or
// fetch a copy that lies there. False if there is one: from another member on this machine, or an abandoned
// clone.
bool CanBeRewound(const std::vector<Tablespace>& present);

// Makes the folders of copies of one member.
class CopyFolders {
 public:
  CopyFolders(std::string data_dir, const std::string& member, const std::string& system_id);

  // The folder for a new copy of the tablespace that the primary has in `at_leader`. `present`: the
  // tablespaces of the existing data. FailedPrecondition says why no folder is usable.
  absl::StatusOr<std::string> Choose(const std::string& at_leader,
                                     const std::vector<Tablespace>& present) const;

  // Removes the leftovers of interrupted copies: this member's subfolders that the data directory does not
  // link to.
  absl::Status RemoveLeftovers(const std::string& at_leader, const std::vector<Tablespace>& present,
                               MonoTime deadline) const;

 private:
  std::string CommonFolderHere(const std::string& at_leader) const;

  std::string data_dir_;
  std::string prefix_;
};

// Removes an old copy's files of one tablespace: a whole subfolder that Mainstay created, or from a common
// folder only the directory of that major version ("PG_15_..."). Keeps what `present` links to.
// DeadlineExceeded: not finished, call again.
absl::Status RemoveCopy(const std::string& folder, int major, const std::vector<Tablespace>& present,
                        MonoTime deadline);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_TABLESPACES_H_
