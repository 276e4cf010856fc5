// For files that are derived from the configuration. An agent that restarts beside a running server must renew the
// lock before the lease ends, which two fsyncs per file on a throttled volume can prevent.
#ifndef MAINSTAY_LIB_BASE_WRITE_IF_CHANGED_H_
#define MAINSTAY_LIB_BASE_WRITE_IF_CHANGED_H_

#include <string>

#include "lib/base/file.h"

namespace mainstay {

// AtomicWriteFile with mode 0600, unless the file has that content already. Not for promises: a writer that was
// killed may have left the content in place without making it durable.
inline absl::Status WriteIfChanged(const std::string& path, absl::string_view text) {
  const absl::StatusOr<std::string> present = ReadFile(path, text.size());
  return present.ok() && *present == text ? absl::OkStatus() : AtomicWriteFile(path, text);
}

}  // namespace mainstay

#endif  // MAINSTAY_LIB_BASE_WRITE_IF_CHANGED_H_
