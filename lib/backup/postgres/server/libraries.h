// Keeps a restore from failing over a preload library that the backup's settings name and the image lacks. The
// agent does not see the image's files, so an empty cluster beside the data is asked to load each library.
//
// Replay keeps all libraries that exist: one may bring a resource manager that the WAL needs.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_SERVER_LIBRARIES_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_SERVER_LIBRARIES_H_

#include <string>

#include "absl/status/statusor.h"

namespace mainstay::backup {

struct LibraryCheck {
  std::string shim_socket;
  std::string data_dir;  // the shim's
  int major = 0;         // of the restored data
};

// Takes the libraries that cannot be loaded out of the settings in the restored directory `dir`. Returns a
// warning for the user that names them, or says why they could not be checked; "" if all are there.
// Errors: those of files.
absl::StatusOr<std::string> OmitMissingLibraries(const std::string& dir, const LibraryCheck& check);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_SERVER_LIBRARIES_H_
