// Connects to a broker over TCP or TLS, and logs in.
#include <amqp_ssl_socket.h>
#include <amqp_tcp_socket.h>
#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>

#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/strings.h"
#include "lib/rabbitmq/amqp/connection.h"
#include "lib/rabbitmq/amqp/library_types.h"

namespace mainstay::amqp {

ProbeError Connection::Open(const Endpoint& endpoint, const Login& login, MonoTime deadline, Step* step) {
  Close();
  *step = Step::kConnect;
  state_ = amqp_new_connection();
  if (state_ == nullptr) return {.failure = Failure::kLocal, .code = 0, .text = "out of memory"};
  if (ProbeError t = Connect(endpoint, deadline); !t.ok()) {
    Close();
    return t;
  }
  *step = Step::kLogin;
  return LogIn(endpoint, login, deadline);
}

ProbeError Connection::Connect(const Endpoint& endpoint, MonoTime deadline) {
  const std::string address = endpoint.address == "localhost" ? "127.0.0.1" : endpoint.address;
  return endpoint.tls ? ConnectTls(endpoint, address, deadline) : ConnectPlain(endpoint, address, deadline);
}

ProbeError Connection::ConnectPlain(const Endpoint& endpoint, const std::string& address, MonoTime deadline) {
  sockaddr_storage where = {};
  socklen_t size = 0;
  auto* v4 = reinterpret_cast<sockaddr_in*>(&where);
  auto* v6 = reinterpret_cast<sockaddr_in6*>(&where);
  if (inet_pton(AF_INET, address.c_str(), &v4->sin_addr) == 1) {
    v4->sin_family = AF_INET;
    v4->sin_port = htons(endpoint.port);
    size = sizeof *v4;
  } else if (inet_pton(AF_INET6, address.c_str(), &v6->sin6_addr) == 1) {
    v6->sin6_family = AF_INET6;
    v6->sin6_port = htons(endpoint.port);
    size = sizeof *v6;
  } else {
    return {.failure = Failure::kLocal,
            .code = 0,
            .text = absl::StrCat(address, " is not an address; names are not resolved")};
  }
  UniqueFd fd(socket(where.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  amqp_socket_t* tcp = fd.valid() ? amqp_tcp_socket_new(state_) : nullptr;
  if (tcp == nullptr) return {.failure = Failure::kLocal, .code = 0, .text = strerror(errno)};
  const int on = 1;
  setsockopt(fd.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  int error = connect(fd.get(), reinterpret_cast<sockaddr*>(&where), size) == 0 ? 0 : errno;
  if (error == EINPROGRESS) {
    pollfd p{fd.get(), POLLOUT, 0};
    const int n = poll(&p, 1, PollMillis(deadline));
    socklen_t length = sizeof error;
    if (n <= 0) return {.failure = Failure::kTimeout, .code = 0, .text = "no answer to a connection request"};
    if (getsockopt(fd.get(), SOL_SOCKET, SO_ERROR, &error, &length) != 0) error = errno;
  }
  if (error != 0) return {.failure = Failure::kRefused, .code = 0, .text = strerror(error)};
  amqp_tcp_socket_set_sockfd(tcp, fd.release());
  return {};
}

ProbeError Connection::ConnectTls(const Endpoint& endpoint, const std::string& address, MonoTime deadline) {
  in6_addr scratch = {};
  if (inet_pton(AF_INET, address.c_str(), &scratch) != 1 &&
      inet_pton(AF_INET6, address.c_str(), &scratch) != 1)
    return {.failure = Failure::kLocal,
            .code = 0,
            .text = absl::StrCat(address, " is not an address; names are not resolved")};
  amqp_socket_t* tls = amqp_ssl_socket_new(state_);
  if (tls == nullptr)
    return {.failure = Failure::kLocal, .code = 0, .text = "cannot create an OpenSSL context"};
  if (ProbeError t = PrepareTls(tls, *endpoint.tls); !t.ok()) return t;
  timeval left = Left(deadline);
  const int status = amqp_socket_open_noblock(tls, address.c_str(), endpoint.port, &left);
  if (status == AMQP_STATUS_OK) return {};
  ProbeError t{.failure = FromStatus(status, Step::kConnect), .code = 0, .text = amqp_error_string2(status)};
  if (t.failure == Failure::kTls) t.text = TlsProblem(tls);
  return t;
}

ProbeError Connection::LogIn(const Endpoint& endpoint, const Login& login, MonoTime deadline) {
  amqp_table_entry_t capabilities[] = {Yes("connection.blocked"), Yes("consumer_cancel_notify"),
                                       Yes("publisher_confirms"), Yes("basic.nack")};
  amqp_table_entry_t properties[2] = {};
  properties[0].key = amqp_cstring_bytes("capabilities");
  properties[0].value.kind = AMQP_FIELD_KIND_TABLE;
  properties[0].value.value.table = {.num_entries = 4, .entries = capabilities};
  properties[1].key = amqp_cstring_bytes("connection_name");
  properties[1].value.kind = AMQP_FIELD_KIND_UTF8;
  properties[1].value.value.bytes = Bytes(endpoint.name);
  const amqp_table_t table = {.num_entries = 2, .entries = properties};
  timeval left = Left(deadline);
  amqp_set_handshake_timeout(state_, &left);
  const amqp_rpc_reply_t reply =
      amqp_login_with_properties(state_, endpoint.vhost.c_str(), kChannels, endpoint.frame_max, 0, &table,
                                 AMQP_SASL_METHOD_PLAIN, login.user.c_str(), login.password.c_str());
  ProbeError t = CheckReply(reply, Step::kLogin);
  if (t.ok()) {
    ReadServer();
  } else {
    Close();
  }
  return t;
}

void Connection::ReadServer() {
  const amqp_table_t* table = amqp_get_server_properties(state_);
  for (int i = 0; i < table->num_entries; ++i) {
    const amqp_table_entry_t& e = table->entries[i];
    if (Text(e.key) == "version" && e.value.kind == AMQP_FIELD_KIND_UTF8)
      server_version_ = Cut(Text(e.value.value.bytes), 40);
  }
}

}  // namespace mainstay::amqp
