// The file list for incremental backups, which the server needs (UPLOAD_MANIFEST) to send only what changed.
// It is the previous backup's manifest without the checksums, times and other files that the server ignores.
// It is stored unencrypted so that the cluster can read it back, and reveals only the numbers and sizes of
// relation files and which WAL the backup needs.
//
//   FileList list(sink);
//   ... MAINSTAY_RETURN_IF_ERROR(list.Write(piece));  // of the server's manifest
//   if (!list.complete()) ...  // not a manifest as PostgreSQL 17 and 18 write it: no increment can follow
//
// Memory: a line. Errors: those of the sink.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_FILE_LIST_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_FILE_LIST_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "lib/age/age.h"
#include "lib/backup/postgres/catalog.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {

class FileList {
 public:
  explicit FileList(Sink sink) : sink_(std::move(sink)) {}
  absl::Status Write(absl::string_view piece);
  bool complete() const { return ended_ && line_.empty(); }

 private:
  absl::Status Line(absl::string_view line);
  absl::Status Put(absl::string_view text);

  const Sink sink_;
  std::string line_;  // the incomplete current line
  bool too_long_ = false;
  Sha256Stream digest_;
  bool after_file_ = false;  // the last line was a file's, and has no end yet
  bool ended_ = false;
};

// Streams a backup's file list into `sink`. Errors: those of the storage; DataLoss.
absl::Status ReadFileList(store::ObjectStore* store, const std::string& folder, const BackupStream& list,
                          const Sink& sink);

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_FILE_LIST_H_
