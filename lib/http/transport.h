// One interface for the I/O of a plaintext or TLS connection of the HTTP server. Only for lib/http.
//
// Thread rules: loop only. One operation at a time. Close makes what is under way end with
// operation_aborted; callbacks run on the loop, never before the call returned, and own what they need: the
// transport itself must live until then.
#ifndef MAINSTAY_LIB_HTTP_TRANSPORT_H_
#define MAINSTAY_LIB_HTTP_TRANSPORT_H_

#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/system/error_code.hpp>
#include <functional>
#include <memory>
#include <string>

#include "lib/http/server.h"

namespace boost::asio::ssl {
class context;
}

namespace mainstay::http {

class Transport {
 public:
  using Socket = boost::asio::generic::stream_protocol::socket;
  using Done = std::function<void(const boost::system::error_code&, size_t)>;

  virtual ~Transport() = default;
  // Before anything else; plain connections are done at once.
  virtual void Handshake(Done done) = 0;
  virtual void Read(char* data, size_t size, Done done) = 0;
  // Waits until data arrive, without holding a buffer. Plaintext only.
  virtual void WaitReadable(Done) {}
  // Writes all of `head` and `body`.
  virtual void Write(const std::string& head, const std::string& body, Done done) = 0;
  // Shuts down the sending side; done when the peer has closed too, or there is nothing to wait for.
  // Otherwise a client that is still sending would be reset before it has read the response.
  virtual void Finish(Done done) = 0;
  virtual void Close() = 0;
  // PEM of the client's certificate, when it showed one; after the handshake, which verified it.
  virtual std::string client_cert() const { return ""; }
  virtual bool tls() const { return false; }
};

std::unique_ptr<Transport> MakePlainTransport(Transport::Socket socket);

// Caches the TLS context until the certificates' generation changes. InvalidArgument names the bad PEM text.
class TlsContexts {
 public:
  absl::StatusOr<std::shared_ptr<boost::asio::ssl::context>> Get(const TlsPems& texts);

 private:
  uint64_t generation_ = 0;
  std::shared_ptr<boost::asio::ssl::context> context_;
};
std::unique_ptr<Transport> MakeTlsTransport(Transport::Socket socket,
                                            std::shared_ptr<boost::asio::ssl::context> context);

}  // namespace mainstay::http

#endif  // MAINSTAY_LIB_HTTP_TRANSPORT_H_
