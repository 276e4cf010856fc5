// TLS for the HTTP server's connections (transport.h).
#include <openssl/pem.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <array>
#include <boost/asio/ssl/context.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/write.hpp>

#include "absl/strings/str_cat.h"
#include "lib/http/transport.h"

namespace mainstay::http {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

// The client's certificate as PEM; "" unless it sent one that was verified.
std::string CertificateOf(SSL* ssl) {
  const std::unique_ptr<X509, decltype(&X509_free)> cert(SSL_get1_peer_certificate(ssl), X509_free);
  if (cert == nullptr || SSL_get_verify_result(ssl) != X509_V_OK) return "";
  const std::unique_ptr<BIO, decltype(&BIO_free)> bio(BIO_new(BIO_s_mem()), BIO_free);
  if (bio == nullptr || PEM_write_bio_X509(bio.get(), cert.get()) != 1) return "";
  char* data = nullptr;
  const long size = BIO_get_mem_data(bio.get(), &data);
  return {data, static_cast<size_t>(std::max<long>(size, 0))};
}

class TlsTransport : public Transport {
 public:
  TlsTransport(Socket socket, std::shared_ptr<asio::ssl::context> context)
      : context_(std::move(context)), stream_(std::move(socket), *context_) {
    SSL_set_mode(stream_.native_handle(), SSL_MODE_RELEASE_BUFFERS);
  }

  void Handshake(Done done) override {
    stream_.async_handshake(asio::ssl::stream_base::server, [this, done = std::move(done)](error_code e) {
      if (!e) client_cert_ = CertificateOf(stream_.native_handle());
      done(e, 0);
    });
  }
  void Read(char* data, size_t size, Done done) override {
    stream_.async_read_some(asio::buffer(data, size), std::move(done));
  }
  void Write(const std::string& head, const std::string& body, Done done) override {
    asio::async_write(stream_, std::array{asio::buffer(head), asio::buffer(body)}, std::move(done));
  }
  void Finish(Done done) override {
    stream_.async_shutdown([done = std::move(done)](error_code e) { done(e, 0); });
  }
  void Close() override {
    error_code ignored;
    stream_.lowest_layer().close(ignored);
  }
  std::string client_cert() const override { return client_cert_; }
  bool tls() const override { return true; }

 private:
  const std::shared_ptr<asio::ssl::context> context_;
  asio::ssl::stream<Socket> stream_;
  std::string client_cert_;
};

}  // namespace

absl::StatusOr<std::shared_ptr<asio::ssl::context>> TlsContexts::Get(const TlsPems& texts) {
  if (context_ != nullptr && generation_ == texts.generation) return context_;
  auto context = std::make_shared<asio::ssl::context>(asio::ssl::context::tls_server);
  error_code e;
  const auto fail = [&e](const char* what) {
    return absl::InvalidArgumentError(absl::StrCat("HTTP by TLS: ", what, ": ", e.message()));
  };
  context->use_certificate_chain(asio::buffer(texts.cert), e);
  if (e) return fail("certificate");
  context->use_private_key(asio::buffer(texts.key), asio::ssl::context::pem, e);
  if (e) return fail("private key");
  context->add_certificate_authority(asio::buffer(texts.ca), e);
  if (e) return fail("authorities");
  context->set_verify_mode(asio::ssl::verify_peer, e);  // the client certificate is optional
  SSL_CTX* const native = context->native_handle();
  SSL_CTX_set_min_proto_version(native, TLS1_2_VERSION);
  // No session resumption: sessions would outlive a withdrawn certificate, and they cost memory.
  SSL_CTX_set_session_cache_mode(native, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_options(native, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
  SSL_CTX_set_num_tickets(native, 0);
  context_ = std::move(context);
  generation_ = texts.generation;
  return context_;
}

std::unique_ptr<Transport> MakeTlsTransport(Transport::Socket socket,
                                            std::shared_ptr<asio::ssl::context> context) {
  return std::make_unique<TlsTransport>(std::move(socket), std::move(context));
}

}  // namespace mainstay::http
