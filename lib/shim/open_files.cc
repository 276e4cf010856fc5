#include "lib/shim/open_files.h"

#include <poll.h>

#include "lib/base/result.h"
#include "lib/shim/connection.h"

namespace mainstay::shim {

absl::StatusOr<wire::OpenFiles> AskOpenFiles(const std::string& socket_path, MonoTime deadline) {
  constexpr uint32_t kHelloSeq = 1, kRequestSeq = 2;
  const wire::Hello hello{wire::kProtocol, 0};
  Connection connection;
  MAINSTAY_RETURN_IF_ERROR(connection.Open(socket_path));
  MAINSTAY_RETURN_IF_ERROR(connection.Send(wire::Verb::kHello, kHelloSeq, &hello, sizeof hello));
  MAINSTAY_RETURN_IF_ERROR(connection.Send(wire::kOpenFiles, kRequestSeq, nullptr, 0));
  while (BootClock().Now() < deadline) {
    pollfd readable{connection.fd(), POLLIN, 0};
    poll(&readable, 1, PollMillis(deadline));
    Frame frame;
    MAINSTAY_ASSIGN_OR_RETURN(const bool received, connection.Receive(&frame));
    if (!received || frame.header.seq != kRequestSeq) continue;
    wire::OpenFiles files{};
    if (!frame.As(&files)) return absl::InternalError("shim: an answer of the wrong size about open files");
    return files;
  }
  return absl::DeadlineExceededError("shim: no answer in time about open files");
}

}  // namespace mainstay::shim
