// Asks the shim how near the server's main process is to its limit of open files. The agent cannot look, because
// it sees no process of the server's container. A shim of 0.2 or older closes the connection instead.
#ifndef MAINSTAY_LIB_SHIM_WIRE_OPEN_FILES_H_
#define MAINSTAY_LIB_SHIM_WIRE_OPEN_FILES_H_

#include <stdint.h>

#include "lib/shim/wire/wire.h"

namespace mainstay::shim::wire {

inline constexpr Verb kOpenFiles{64};  // no payload -> reply payload OpenFiles; far from the requests of Verb

struct OpenFiles {  // all 0: no server runs
  int64_t limit;
  int64_t hard_limit;
  int32_t percent;  // of `limit` that is in use, estimated from a sample
  int32_t error;    // errno if /proc could not be read
};
static_assert(sizeof(OpenFiles) == 24, "no hidden padding");

}  // namespace mainstay::shim::wire

#endif  // MAINSTAY_LIB_SHIM_WIRE_OPEN_FILES_H_
