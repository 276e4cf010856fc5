// Reads from the shim how many open files the server has, and may have.
#ifndef MAINSTAY_LIB_SHIM_OPEN_FILES_H_
#define MAINSTAY_LIB_SHIM_OPEN_FILES_H_

#include <string>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/shim/wire/open_files.h"

namespace mainstay::shim {

// Blocks. Uses a connection of its own, since an older shim closes it. kUnavailable: no shim, or such a one.
absl::StatusOr<wire::OpenFiles> AskOpenFiles(const std::string& socket_path, MonoTime deadline);

}  // namespace mainstay::shim

#endif  // MAINSTAY_LIB_SHIM_OPEN_FILES_H_
