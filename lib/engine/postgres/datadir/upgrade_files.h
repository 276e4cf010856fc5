// The files of a major upgrade, beside the data directory:
//
//   <data>.mainstay.rehearsal    a new cluster into which the schema is restored; removed afterwards
//   <data>.mainstay.upgrade      upgraded data that share their tables' files with <data>; complete with mainstay.upgraded
//   <data>.mainstay.former       the data from before the swap. They are spoilt, so they have no pg_control.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_UPGRADE_FILES_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_UPGRADE_FILES_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/time.h"
#include "lib/engine/postgres/datadir/datadir.h"

namespace mainstay::engine::postgres {

inline constexpr char kUpgradedFile[] = "/mainstay.upgraded";
inline constexpr char kLinkedFile[] = "/mainstay.linked";  // in data that are about to become the former ones
inline constexpr char kAnalyzeFile[] = "/mainstay.analyze";  // the planner lacks statistics

// What stays to be done after an upgrade (upgrade/repair.h). The kit and every copy of the data have this file.
inline constexpr char kRepairName[] = "mainstay.repair";
struct Repairs {
  int former_version = 0;             // as server_version_num
  std::set<uint32_t> files;           // the relfilenodes at the upgrade; a rebuilt index has a new one
  std::vector<std::string> warnings;  // of pg_upgrade, each on one line
  friend bool operator==(const Repairs&, const Repairs&) = default;
};
std::string FormatRepairs(const Repairs& repairs);
absl::StatusOr<Repairs> ParseRepairs(absl::string_view text);
absl::StatusOr<Repairs> LoadRepairs(const std::string& data_dir);

// Whether the server makes this entry of a data directory, and pg_upgrade with it.
bool IsServersOwn(absl::string_view name);
// Links what belongs to the user into `to`: configuration files, certificates, logs. `more_settings` are appended
// to the copy of postgresql.auto.conf, so they win.
absl::Status CarryOwnFiles(const std::string& from, const std::string& to, absl::string_view more_settings);
// Settings under which a new cluster runs for pg_upgrade: alone, and with no effect on the outside.
std::string SettingsForUpgrade(int major);

// FailedPrecondition: a tablespace's folder has a directory of that major version, which is not ours to remove.
absl::Status CheckTablespacesFree(const DataDir& dir, int major);

// The system identifier of complete data in <data>.mainstay.upgrade; "" if there are none.
std::string UpgradedId(const DataDir& dir);
// Undoes how pg_upgrade disables the data that it links to. Call only while it does not run.
absl::Status EnableAgain(const DataDir& dir);
// Disables the data that a swap has replaced by their upgraded ones, and names them <data>.mainstay.former.
absl::Status RetireFormer(const DataDir& dir);
// Removes <data>.mainstay.upgrade or <data>.mainstay.former, with their WAL and their part of the tablespaces' folders.
// DeadlineExceeded: call again.
absl::Status RemoveOtherMajor(const DataDir& dir, const std::string& other, MonoTime deadline);

absl::Status SyncPath(const std::string& path);  // a file or a directory
// Makes all that was written to these data durable, also in their tablespaces and their WAL.
absl::Status SyncData(const std::string& data_dir);

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_DATADIR_UPGRADE_FILES_H_
