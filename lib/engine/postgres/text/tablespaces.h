// Where a copy of a cluster puts its tablespaces, so that the copy that is there stays usable until the new
// one has taken its place.
//
// A tablespace has the same folder on all members, say /fast. A copy uses that folder itself when it is free;
// else, because the present copy's files are in it, a folder below:
//
//   /fast/PG_15_202209061/...                       the present copy
//   /fast/mainstay-b-7512345678901234567-1/...      the new one (member, system identifier, a free number)
//
// Each data directory has its links (pg_tblspc) to its own files, so a swap of data directories is a swap of
// everything. Files only; no process, no SQL.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_TABLESPACES_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_TABLESPACES_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/time.h"

namespace mainstay::engine::postgres {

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

// pg_rewind takes everything below a tablespace's folder for a part of the
// tablespace, so it would remove a copy that lies there, or fetch it. False
// when there is one: members on one machine, or a copy that was given up.
bool CanBeRewound(const std::vector<Tablespace>& present);

// Makes the folders of copies of one member.
class CopyFolders {
 public:
  CopyFolders(const std::string& member, const std::string& system_id);

  // The folder for a new copy of a tablespace that the leader has in `at_leader`. FailedPrecondition tells
  // why there can be none. `present` are the links of the data that are there.
  absl::StatusOr<std::string> Choose(const std::string& at_leader,
                                     const std::vector<Tablespace>& present) const;

  // Removes what copies left behind that did not come to their end: this member's own folders in the common
  // one that the data directory does not link to.
  absl::Status RemoveLeftovers(const std::string& at_leader, const std::vector<Tablespace>& present,
                               MonoTime deadline) const;

 private:
  std::string prefix_;
};

// Removes a former copy's files of one tablespace: of a folder that copies made, all of it; of a common one
// the directory of that major version ("PG_15_..."). Nothing that `present` links to. DeadlineExceeded: not
// all of it yet, call again.
absl::Status RemoveCopy(const std::string& folder, int major, const std::vector<Tablespace>& present,
                        MonoTime deadline);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_TEXT_TABLESPACES_H_
