// A client connection by TCP, with or without TLS, or to a unix socket. Connect, handshake, write and read each
// have a deadline and can be interrupted.
//
//   Stream stream;
//   IoStatus s = stream.Connect(target, context, deadline);
//   if (s.ok()) s = stream.Write(request, deadline, &sent);
//   if (s.ok()) s = stream.Read(&bytes, deadline);
//
// Why not Beast's streams: its synchronous operations have no time-outs and Asio's timers run on
// CLOCK_MONOTONIC, which a suspend stops. Here poll(2) waits and CLOCK_BOOTTIME decides; one eventfd makes
// any step end at once. (HTTP itself is Beast's: lib/net/http.h.)
//
// TLS: at least 1.2, chain always verified, name (or address) by SAN only (no common name), ALPN http/1.1.
// TCP: no delay, keepalive, and TCP_USER_TIMEOUT, so that a peer that vanished shows within kUserTimeout.
// A name is resolved on a thread of its own, since getaddrinfo knows no deadline.
//
// Errors: IoStatus says which kind, with a text that names the address and what to do.
// Thread rules: one thread at a time; Interrupt from any.
#ifndef MAINSTAY_LIB_NET_STREAM_H_
#define MAINSTAY_LIB_NET_STREAM_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "lib/base/file.h"
#include "lib/base/time.h"

typedef struct ssl_st SSL;
typedef struct ssl_ctx_st SSL_CTX;

namespace mainstay::net {

// A TLS client context. An empty `ca` means the system's CAs. `cert` and `key`: PEM, both or neither.
absl::StatusOr<std::shared_ptr<SSL_CTX>> MakeClientContext(const std::string& ca, const std::string& cert,
                                                           const std::string& key);
// `context` then also trusts the authorities of `system`, a context made without `ca`. The certificates
// are shared, not copied.
void AddSystemAuthorities(SSL_CTX* context, SSL_CTX* system);
// The first of the files that is readable and not empty, or "". Exposed for its test.
std::string FirstBundle(const std::vector<std::string>& paths);

enum class Io : uint8_t {
  kOk,
  kClosed,   // by the peer, or reset
  kTimeout,  // the deadline
  kInterrupted,
  kUnreachable,  // no connection: refused, no route, unknown name
  kNotTrusted,   // the server's certificate
  kTlsFailed,    // the handshake, for another reason
};
struct IoStatus {
  Io io = Io::kOk;
  std::string text;        // human-readable
  bool transient = false;  // with kTlsFailed: transient (the peer hung up or had an internal error)
  bool ok() const { return io == Io::kOk; }
  absl::Status status() const;  // DeadlineExceeded, Cancelled, or else Unavailable
};

struct StreamTarget {
  std::string host;  // name or address (no brackets)
  uint16_t port = 443;
  std::string server_name;                                     // name or address to verify
  Duration connect_timeout = std::chrono::milliseconds(1500);  // for each address
  bool any_name = false;                                       // verify only the chain
  bool ipv4_first = false;  // for deadlines that leave no time for a second address
};

class Stream {
 public:
  static constexpr Duration kUserTimeout = std::chrono::seconds(10);

  Stream();
  // In place of Interrupt: each wait ends with kInterrupted while `cancel_fd` is readable. -1: never.
  explicit Stream(int cancel_fd) : cancel_fd_(cancel_fd) {}
  ~Stream();
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  // `context` null: no TLS.
  IoStatus Connect(const StreamTarget& target, const std::shared_ptr<SSL_CTX>& context, MonoTime deadline);
  IoStatus ConnectUnix(const std::string& path);  // never waits: it fails if the backlog is full
  // TLS on a plain connection that a proxy has made a tunnel to `target`.
  IoStatus StartTls(const StreamTarget& target, const std::shared_ptr<SSL_CTX>& context, MonoTime deadline);
  // Writes all of `bytes`. *sent: whether any of them may have been sent.
  IoStatus Write(absl::string_view bytes, MonoTime deadline, bool* sent);
  // While it is on, only full packets leave, not one for each TLS record.
  void Cork(bool on);
  // Appends at least one byte to `out`.
  IoStatus Read(std::string* out, MonoTime deadline);
  // Reads one to *size bytes, and sets *size to their number.
  IoStatus ReadSome(char* to, size_t* size, MonoTime deadline);
  IoStatus ReadAll(char* to, size_t size, MonoTime deadline);
  // Whether an idle connection is still open and has no unread data, as far as this side knows.
  bool LooksAlive() const;
  int fd() const { return socket_.get(); }  // -1: there is no socket
  // Hands a plain connection over to a library that does its own I/O, without kUserTimeout.
  UniqueFd Release();

  // The running or the next step returns kInterrupted; once.
  void Interrupt();
  void ClearInterrupt();

 private:
  struct Free {
    void operator()(SSL* ssl) const;
  };
  IoStatus ConnectOne(const void* address, unsigned length, MonoTime deadline);
  IoStatus Handshake(const StreamTarget& target, MonoTime deadline);
  // Waits until the socket can be read or written.
  IoStatus Wait(short events, MonoTime deadline) const;
  IoStatus Failed(int ssl_error, const char* doing) const;
  IoStatus WritePlain(absl::string_view bytes, MonoTime deadline, bool* sent);
  IoStatus ReadPlain(char* to, size_t* size, MonoTime deadline);

  UniqueFd wake_;  // eventfd
  int cancel_fd_ = -1;
  UniqueFd socket_;
  std::string peer_;  // "10.0.0.1:6443", for texts
  std::shared_ptr<SSL_CTX> context_;
  std::unique_ptr<SSL, Free> ssl_;  // null: plain
};

}  // namespace mainstay::net

#endif  // MAINSTAY_LIB_NET_STREAM_H_
