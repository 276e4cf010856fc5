// The settings that keep restored data from acting as the cluster that they were backed up from. A base backup
// includes that cluster's configuration files.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_COPY_SETTINGS_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_COPY_SETTINGS_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace mainstay::backup {

// For a server that no agent configures: it archives nothing, cleans up no archive, needs no certificate, takes
// no changes from a publisher's slot, and neither follows nor waits for a member.
inline constexpr char kCopySettings[] =
    "archive_mode = off\narchive_cleanup_command = ''\nrecovery_end_command = ''\nssl = off\n"
    "max_logical_replication_workers = 0\n"
    "primary_conninfo = ''\nprimary_slot_name = ''\nsynchronous_standby_names = ''\n";

// For a new cluster, whose agent replaces mainstay.conf: turns off the archiving that postgresql.conf and
// ALTER SYSTEM set up in the data directory `dir`, and TLS if its files are not on this machine. The new
// cluster's postgresql.parameters still count. Returns the parameters that it changed. Errors: those of files.
absl::StatusOr<std::vector<std::string>> DropInheritedSettings(const std::string& dir);

// For a restore in place, after which the member's present configuration applies: copies the certificates and
// keys that lie in the data directory `present` to `restored`, where they may be missing or outdated. Turns off
// TLS that only the restored configuration sets up, with files that are gone. Returns those parameters.
absl::StatusOr<std::vector<std::string>> KeepTlsFiles(const std::string& present,
                                                      const std::string& restored);

// Removes libraries from shared_, session_ and local_preload_libraries, in each configuration file of `dir`. Returns
// them, as "name (parameter)". `is_missing` gets a library as LOAD takes it, and dynamic_library_path.
using IsMissingLibrary = std::function<bool(const std::string& library, const std::string& search_path)>;
absl::StatusOr<std::vector<std::string>> DropLibraries(const std::string& dir,
                                                       const IsMissingLibrary& is_missing);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_COPY_SETTINGS_H_
