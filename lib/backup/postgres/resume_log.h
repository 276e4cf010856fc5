// Lets an interrupted restore go on where it was. It notes each unpacked file, and from time to time makes them
// durable and saves the point of the backup that they reach.
//
//   FOLDER/files  for each file its path, and its size and time of change; only appended to
//   FOLDER/point  which backup, the ResumePoint, and how much of `files` lies before it
//
// Nothing after the saved point is trusted. Nothing at all is if a file before it is gone or has changed.
// Memory: constant. Errors: those of files.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_RESUME_LOG_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_RESUME_LOG_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "lib/base/file.h"
#include "lib/base/time.h"

namespace mainstay::backup {

// A place between two files of a full backup.
struct ResumePoint {
  uint64_t stream = 0;        // index in BackupInfo::streams; their number: all are unpacked
  uint64_t parts = 0;         // of that stream, which need not be read again
  uint64_t part_bytes = 0;    // what these parts unpack to
  uint64_t entry_bytes = 0;   // where the next tar entry begins; at least part_bytes
  uint64_t stored_bytes = 0;  // of those parts and of the earlier streams
};

class ResumeLog {
 public:
  // `backup`: names storage and backup. `interval`: between two saved points; each makes the restore wait for
  // the disk.
  ResumeLog(std::string folder, std::string backup, Duration interval)
      : folder_(std::move(folder)), backup_(std::move(backup)), interval_(interval) {}

  // nullopt: the restore has to start over.
  std::optional<ResumePoint> Load();
  // Drops whatever follows the point that Load found; without one, everything.
  absl::Status Open();
  absl::Status Add(const std::string& path);  // a file, link or directory that is complete
  bool due() const { return BootClock().Now() >= saved_at_ + interval_; }
  // The caller has made all added files durable.
  absl::Status Save(const ResumePoint& point);
  // Durably. Call it before an added file is changed.
  absl::Status Remove();

 private:
  bool FilesAreUnchanged(uint64_t length) const;

  const std::string folder_, backup_;
  const Duration interval_;
  UniqueFd files_;
  uint64_t length_ = 0;  // of files_
  MonoTime saved_at_;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_RESUME_LOG_H_
