// A shim of one's own for a restore drill, on a machine that has no other to spare: started beside this program, and
// gone with it, with all that it runs.
//
//   PrivateShim shim;
//   MAINSTAY_RETURN_IF_ERROR(shim.Start({.folder = "/space/mainstay-drill", .bin_dir = ...}));
//   ... shim.socket(), shim.data_dir() ...
//
// Thread rules: one thread; Start before the program has others.
#ifndef MAINSTAY_LIB_BACKUP_POSTGRES_PRIVATE_SHIM_H_
#define MAINSTAY_LIB_BACKUP_POSTGRES_PRIVATE_SHIM_H_

#include <sys/types.h>

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "lib/base/file.h"

namespace mainstay::backup {

class PrivateShim {
 public:
  PrivateShim() = default;
  ~PrivateShim();  // all that was made goes, too
  PrivateShim(const PrivateShim&) = delete;
  PrivateShim& operator=(const PrivateShim&) = delete;

  // Makes `space`/mainstay-drill, and deletes what is left there of one that was killed. `bin_dir`: of the server's
  // programs. DeadlineExceeded: another drill runs there.
  absl::Status Start(const std::string& space, const std::string& bin_dir);
  std::string socket() const { return socket_dir_ + "/shim.sock"; }
  std::string socket_dir() const { return socket_dir_; }
  std::string data_dir() const { return folder_ + "/data"; }
  std::string log() const { return folder_ + "/server.log"; }

 private:
  absl::Status Await();

  std::string folder_;
  std::string socket_dir_;  // elsewhere: a socket's path is short
  std::optional<FileLock> lock_;
  pid_t pid_ = -1;
};

}  // namespace mainstay::backup

#endif  // MAINSTAY_LIB_BACKUP_POSTGRES_PRIVATE_SHIM_H_
