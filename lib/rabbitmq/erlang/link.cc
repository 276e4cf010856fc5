#include "lib/rabbitmq/erlang/link.h"

#include <ei.h>

#include <algorithm>
#include <cerrno>
#include <mutex>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "lib/base/random.h"
#include "lib/base/result.h"
#include "lib/rabbitmq/erlang/text/protocol.h"

namespace mainstay::erlang {
namespace {

constexpr size_t kSeen = 1024;    // bytes of the handshake kept for its errors
constexpr size_t kMaxName = 255;  // bytes of a node's name: it is an atom

// What libei's callbacks work on.
struct Wire {
  net::Stream stream;
  MonoTime deadline;
  int length_bytes = 2;   // before each packet of the handshake; 4 with TLS
  std::string seen;       // the first bytes that the node sent
  absl::Status failed;    // the first operation that did not succeed
  bool finished = false;  // the handshake is complete
};

int RecordFailure(Wire* wire, const absl::Status& status) {
  if (wire->failed.ok()) wire->failed = status;
  return absl::IsDeadlineExceeded(status) ? ETIMEDOUT : EIO;
}

int OnSocket(void** context, void* wire) {
  *context = wire;  // connected already
  return 0;
}
int OnClose(void* /*context*/) { return 0; }  // the Wire's owner closes it
int OnListen(void* /*context*/, void* /*address*/, int* /*size*/, int /*backlog*/) { return ENOTSUP; }
int OnAccept(void** /*context*/, void* /*address*/, int* /*size*/, unsigned /*ms*/) { return ENOTSUP; }
int OnConnect(void* /*context*/, void* /*address*/, int /*size*/, unsigned /*ms*/) { return 0; }

int OnWrite(void* context, const char* data, ssize_t* size, unsigned /*ms*/) {
  auto* wire = static_cast<Wire*>(context);
  bool begun = false;
  const net::IoStatus sent = wire->stream.Write({data, static_cast<size_t>(*size)}, wire->deadline, &begun);
  return sent.ok() ? 0 : RecordFailure(wire, sent.status());
}

int OnRead(void* context, char* buffer, ssize_t* size, unsigned /*ms*/) {
  auto* wire = static_cast<Wire*>(context);
  // A node that sends byte after byte must not stretch the handshake.
  if (BootClock().Now() >= wire->deadline)
    return RecordFailure(wire, absl::DeadlineExceededError("no answer in time"));
  auto n = static_cast<size_t>(*size);
  const net::IoStatus read = wire->stream.ReadSome(buffer, &n, wire->deadline);
  if (!read.ok()) return RecordFailure(wire, read.status());
  if (wire->seen.size() < kSeen) wire->seen.append(buffer, std::min(n, kSeen - wire->seen.size()));
  *size = static_cast<ssize_t>(n);
  return 0;
}

int OnHeaderSize(void* context, int* size) {
  *size = static_cast<Wire*>(context)->length_bytes;
  return 0;
}
int OnComplete(void* /*context*/) { return 0; }
int OnGetFd(void* context, int* fd) {
  *fd = static_cast<Wire*>(context)->stream.fd();
  return 0;
}

ei_socket_callbacks* Callbacks() {
  static ei_socket_callbacks callbacks{
      .flags = EI_SCLBK_FLG_FULL_IMPL,
      .socket = OnSocket,
      .close = OnClose,
      .listen = OnListen,
      .accept = OnAccept,
      .connect = OnConnect,
      .writev = nullptr,
      .write = OnWrite,
      .read = OnRead,
      .handshake_packet_header_size = OnHeaderSize,
      .connect_handshake_complete = OnComplete,
      .accept_handshake_complete = OnComplete,
      .get_fd = OnGetFd,
  };
  return &callbacks;
}

absl::Status CheckName(const std::string& name) {
  const std::vector<std::string> parts = absl::StrSplit(name, '@');
  if (parts.size() != 2 || parts[0].empty() || parts[1].empty() || name.size() > kMaxName)
    return absl::InvalidArgumentError(
        absl::StrCat("\"", name, "\" is not a valid node name; write name@host"));
  return absl::OkStatus();
}

absl::Status Refused(const Wire& wire, const LinkNames& names) {
  const HandshakeSeen seen = ParseHandshake(wire.seen, wire.length_bytes);
  if (seen.status == "nok" || seen.status == "alive")
    return absl::AlreadyExistsError(absl::StrCat(
        "a node named ", names.self, " is connected there already; it answered \"", seen.status, "\""));
  if (!seen.status.empty() && seen.status != "ok" && seen.status != "ok_simultaneous")
    return absl::PermissionDeniedError(
        absl::StrCat("the node refuses the connection of ", names.self, ": \"", seen.status, "\""));
  if (absl::IsDeadlineExceeded(wire.failed))
    return absl::DeadlineExceededError("it accepts connections but does not answer the handshake");
  if (!seen.name.empty())
    return absl::UnauthenticatedError(absl::StrCat(seen.name,
                                                   " closed the connection during authentication: the Erlang "
                                                   "cookie does not match (or the node just died)"));
  return absl::UnavailableError(
      absl::StrCat("the handshake ended early", wire.failed.ok() ? "" : ": ", wire.failed.message()));
}

}  // namespace

struct Link::Impl {
  Wire wire;
  ei_cnode node{};
};

Link::Link(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

Link::~Link() {
  if (impl_->wire.finished) ei_close_connection(impl_->wire.stream.fd());  // forgets the descriptor
}

net::Stream& Link::stream() { return impl_->wire.stream; }

absl::Status Link::Write(absl::string_view bytes, MonoTime deadline) {
  bool begun = false;
  return stream().Write(bytes, deadline, &begun).status();
}

absl::StatusOr<std::unique_ptr<Link>> Link::Open(const std::string& host, uint16_t port,
                                                 const LinkNames& names, const std::string& cookie,
                                                 MonoTime deadline, const std::shared_ptr<SSL_CTX>& tls) {
  static std::once_flag once;
  std::call_once(once, [] { ei_init(); });
  MAINSTAY_RETURN_IF_ERROR(CheckName(names.node));
  MAINSTAY_RETURN_IF_ERROR(CheckName(names.self));
  auto impl = std::make_unique<Impl>();
  const net::StreamTarget target{.host = host,
                                 .port = port,
                                 .server_name = host,
                                 .connect_timeout = deadline - BootClock().Now(),
                                 .any_name = true};
  MAINSTAY_RETURN_IF_ERROR(impl->wire.stream.Connect(target, tls, deadline).status());
  impl->wire.deadline = deadline;
  if (tls != nullptr) impl->wire.length_bytes = 4;
  const std::vector<std::string> self = absl::StrSplit(names.self, '@');
  in_addr nowhere{};
  const auto creation = static_cast<unsigned>(RandomUint64() | 4);  // 0 to 3 mean something to old nodes
  if (ei_connect_xinit_ussi(&impl->node, self[1].c_str(), self[0].c_str(), names.self.c_str(), &nowhere,
                            cookie.c_str(), creation, Callbacks(), sizeof(ei_socket_callbacks),
                            &impl->wire) != 0)
    return absl::InvalidArgumentError(absl::StrCat("libei rejects the node name ", names.self));
  const int fd = ei_xconnect_host_port_tmo(&impl->node, &nowhere, 0, 0);
  if (fd < 0) return Refused(impl->wire, names);
  impl->wire.finished = true;
  std::unique_ptr<Link> link(new Link(std::move(impl)));
  const HandshakeSeen seen = ParseHandshake(link->impl_->wire.seen, link->impl_->wire.length_bytes);
  if (seen.name != names.node)
    return absl::FailedPreconditionError(
        absl::StrCat("expected node ", names.node, ", but ", seen.name, " answered"));
  return link;
}

Term Link::NewPid() {
  erlang_pid pid{};
  ei_make_pid(&impl_->node, &pid);
  int size = 0;
  ei_encode_pid(nullptr, &size, &pid);
  std::string bytes(static_cast<size_t>(size), '\0');
  size = 0;
  ei_encode_pid(bytes.data(), &size, &pid);
  return Term::Opaque(bytes);
}

}  // namespace mainstay::erlang
