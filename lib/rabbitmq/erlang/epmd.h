// Looks up a node's distribution port in epmd, Erlang's port mapper.
//
// Errors: kUnavailable (no epmd), kNotFound (the node is not running), kDeadlineExceeded, kDataLoss (the
// service is not epmd). Each names the address.
#ifndef MAINSTAY_LIB_RABBITMQ_ERLANG_EPMD_H_
#define MAINSTAY_LIB_RABBITMQ_ERLANG_EPMD_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/time.h"

namespace mainstay::erlang {

// `alive` is the part of the node's name before the '@'.
absl::StatusOr<uint16_t> AskEpmd(const std::string& address, uint16_t epmd_port, absl::string_view alive,
                                 MonoTime deadline);

}  // namespace mainstay::erlang

#endif  // MAINSTAY_LIB_RABBITMQ_ERLANG_EPMD_H_
