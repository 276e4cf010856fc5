// The named pipe through which pg_dump sends a logical dump for upload. It lies beside the data directory,
// on the volume that both containers share.
//
//   MAINSTAY_ASSIGN_OR_RETURN(DumpPipe pipe, DumpPipe::Make(data_dir));
//   ... pg_dump opens pipe.path() and writes ...
//   MAINSTAY_ASSIGN_OR_RETURN(size_t n, pipe.Read(buffer, size, patience));  // 0: no writer
//
// The destructor removes the pipe; the next Make removes one left by a killed process.
// Errors: those of the file system.
#ifndef MAINSTAY_LIB_BACKUP_DUMP_PIPE_H_
#define MAINSTAY_LIB_BACKUP_DUMP_PIPE_H_

#include <string>

#include "absl/status/statusor.h"
#include "lib/base/file.h"
#include "lib/base/time.h"

namespace mainstay::backup {

class DumpPipe {
 public:
  static absl::StatusOr<DumpPipe> Make(const std::string& data_dir);
  DumpPipe(DumpPipe&& other) noexcept = default;
  DumpPipe& operator=(DumpPipe&& other) = delete;
  ~DumpPipe();

  const std::string& path() const { return path_; }
  // Waits up to `patience` for data. DeadlineExceeded: none came. 0: no writer has the pipe open.
  absl::StatusOr<size_t> Read(char* buffer, size_t size, Duration patience);

 private:
  DumpPipe(std::string path, UniqueFd fd) : path_(std::move(path)), fd_(std::move(fd)) {}

  std::string path_;
  UniqueFd fd_;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_DUMP_PIPE_H_
