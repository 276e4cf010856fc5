// TLS contexts of clients and servers: the trusted CAs (ca.crt or the system's) and the own certificate.
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <vector>

#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/net/chain.h"
#include "lib/net/stream.h"
#include "lib/net/tls_server.h"

namespace mainstay::net {
namespace {

struct FreeBio {
  void operator()(BIO* b) const { BIO_free_all(b); }
};
struct FreeX509 {
  void operator()(X509* x) const { X509_free(x); }
};
struct FreeKey {
  void operator()(EVP_PKEY* k) const { EVP_PKEY_free(k); }
};
using Bio = std::unique_ptr<BIO, FreeBio>;
using Cert = std::unique_ptr<X509, FreeX509>;
using Key = std::unique_ptr<EVP_PKEY, FreeKey>;

Bio Memory(const std::string& text) {
  return Bio(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

// Never prompt for a password: an encrypted key is an error.
int NoPassword(char*, int, int, void*) { return -1; }

// OpenSSL's last error. Clears the error queue.
std::string Reason() {
  char buffer[160] = "unknown";
  const unsigned long code = ERR_peek_last_error();
  if (code != 0) ERR_error_string_n(code, buffer, sizeof buffer);
  ERR_clear_error();
  return buffer;
}

// A static OpenSSL knows only the CA path of the system that built it, so the usual paths are tried too. Only
// one bundle is loaded, as they are large.
absl::Status LoadSystemAuthorities(SSL_CTX* context) {
  bool good = SSL_CTX_set_default_verify_paths(context) == 1;
  const bool chosen = std::getenv(X509_get_default_cert_file_env()) != nullptr ||
                      std::getenv(X509_get_default_cert_dir_env()) != nullptr;
  if (good && !chosen) {
    const std::string usual = X509_get_default_cert_file();
    const std::string bundle = FirstBundle({usual, "/etc/ssl/certs/ca-certificates.crt",
                                            "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem"});
    if (!bundle.empty() && bundle != usual) good = SSL_CTX_load_verify_file(context, bundle.c_str()) == 1;
  }
  ERR_clear_error();
  if (good) return absl::OkStatus();
  return absl::FailedPreconditionError("the system's CAs cannot be read; install ca-certificates");
}

absl::Status AddAuthorities(SSL_CTX* context, const std::string& pem) {
  if (pem.empty()) return LoadSystemAuthorities(context);
  X509_STORE* const store = SSL_CTX_get_cert_store(context);
  const Bio bio = Memory(pem);
  int count = 0;
  for (;; ++count) {
    const Cert cert(PEM_read_bio_X509_AUX(bio.get(), nullptr, &NoPassword, nullptr));
    if (cert == nullptr) break;
    X509_STORE_add_cert(store, cert.get());  // fails for one that is there twice: no harm
  }
  ERR_clear_error();  // reading ends with "no start line"
  if (count > 0) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "the CA has no certificate in PEM form (-----BEGIN CERTIFICATE-----); copy ca.crt again");
}

absl::Status UseCert(SSL_CTX* context, bool server, const std::string& cert_pem, const std::string& key_pem) {
  const char* const whose = server ? "the server" : "the client";
  const Bio cert_bio = Memory(cert_pem);
  const Cert leaf(PEM_read_bio_X509(cert_bio.get(), nullptr, &NoPassword, nullptr));
  if (leaf == nullptr || SSL_CTX_use_certificate(context, leaf.get()) != 1)
    return absl::InvalidArgumentError(absl::StrCat(whose, " certificate cannot be used: ", Reason()));
  for (;;) {
    const Cert next(PEM_read_bio_X509(cert_bio.get(), nullptr, &NoPassword, nullptr));
    if (next == nullptr) break;
    if (SSL_CTX_add1_chain_cert(context, next.get()) != 1) break;
  }
  if (server && ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE)
    return absl::InvalidArgumentError(absl::StrCat("the certificate's chain cannot be used: ", Reason()));
  ERR_clear_error();
  const Bio key_bio = Memory(key_pem);
  const Key key(PEM_read_bio_PrivateKey(key_bio.get(), nullptr, &NoPassword, nullptr));
  if (key == nullptr || SSL_CTX_use_PrivateKey(context, key.get()) != 1 ||
      (server && SSL_CTX_check_private_key(context) != 1)) {
    return absl::InvalidArgumentError(
        absl::StrCat(whose, " key cannot be used (encrypted, or not of the certificate?): ", Reason()));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<SSL_CTX>> MakeServerContext(const TlsPems& texts) {
  const std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_server_method()), &SSL_CTX_free);
  if (context == nullptr) return absl::InternalError(absl::StrCat("OpenSSL: ", Reason()));
  MAINSTAY_RETURN_IF_ERROR(UseCert(context.get(), true, texts.cert, texts.key));
  if (!texts.ca.empty()) {
    MAINSTAY_RETURN_IF_ERROR(AddAuthorities(context.get(), texts.ca));
    SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  }
  SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION);
  SSL_CTX_set_mode(context.get(), SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_clear_mode(context.get(), SSL_MODE_AUTO_RETRY);  // endless key updates must not hold the loop
  // No session resumption: sessions would outlive a withdrawn certificate, and they cost memory.
  SSL_CTX_set_session_cache_mode(context.get(), SSL_SESS_CACHE_OFF);
  SSL_CTX_set_options(context.get(), SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
  SSL_CTX_set_num_tickets(context.get(), 0);
  return context;
}

}  // namespace

SSL_CTX* TlsServer::Context(const TlsPems& texts) {
  if (generation_ == texts.generation) return context_.get();
  generation_ = texts.generation;
  const auto expired = [](const std::shared_ptr<SSL_CTX>& context) {
    return context == nullptr ||
           X509_cmp_current_time(X509_get0_notAfter(SSL_CTX_get0_certificate(context.get()))) < 0;
  };
  auto made = MakeServerContext(texts);
  if (made.ok() && expired(*made) && !expired(context_)) made = absl::InvalidArgumentError("it has expired");
  if (made.ok()) {
    context_ = *std::move(made);
  } else {
    Log(LogLevel::kError, "tls", "a port cannot serve the new certificate; check it, its key and the CA",
        {{"error", made.status()}});
  }
  return context_.get();
}

std::string ChainProblem(const std::string& ca, const std::string& chain, int64_t unix_seconds) {
  const std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_client_method()), &SSL_CTX_free);
  const std::shared_ptr<STACK_OF(X509)> sent(sk_X509_new_null(),
                                             [](STACK_OF(X509) * all) { sk_X509_pop_free(all, &X509_free); });
  const std::shared_ptr<X509_STORE_CTX> path(X509_STORE_CTX_new(), &X509_STORE_CTX_free);
  const Bio text = Memory(chain);
  if (context == nullptr || sent == nullptr || path == nullptr || text == nullptr) return Reason();
  if (ca.empty() || !AddAuthorities(context.get(), ca).ok()) return "there is no CA";
  while (const Cert next{PEM_read_bio_X509(text.get(), nullptr, &NoPassword, nullptr)}) {
    if (X509_add_cert(sent.get(), next.get(), X509_ADD_FLAG_UP_REF) != 1) return Reason();
  }
  X509* const leaf = sk_X509_value(sent.get(), 0);
  if (leaf == nullptr ||
      X509_STORE_CTX_init(path.get(), SSL_CTX_get_cert_store(context.get()), leaf, sent.get()) != 1)
    return Reason();
  X509_STORE_CTX_set_time(path.get(), 0, unix_seconds);
  const bool valid = X509_verify_cert(path.get()) == 1;
  ERR_clear_error();
  return valid ? "" : X509_verify_cert_error_string(X509_STORE_CTX_get_error(path.get()));
}

std::string RenewalProblem(const std::string& ca, const std::string& current, const std::string& next) {
  const int64_t now = UnixMillis() / 1000;
  const std::string anchors = WithTrustAnchors(ca);
  return ChainProblem(anchors, current, now).empty() ? ChainProblem(anchors, next, now) : "";
}

std::string WithTrustAnchors(const std::string& ca) {
  const Bio in = Memory(ca), out(BIO_new(BIO_s_mem()));
  if (in == nullptr || out == nullptr) return ca;
  std::vector<Cert> all;
  while (Cert next{PEM_read_bio_X509_AUX(in.get(), nullptr, &NoPassword, nullptr)})
    all.push_back(std::move(next));
  bool marked = false, written = true;
  for (const Cert& cert : all) {
    X509* const x = cert.get();
    const auto issued = [x](const Cert& other) { return X509_check_issued(other.get(), x) == X509_V_OK; };
    const bool has_settings = X509_get0_trust_objects(x) != nullptr || X509_get0_reject_objects(x) != nullptr;
    if (!has_settings && X509_self_signed(x, 0) != 1 && std::none_of(all.begin(), all.end(), issued)) {
      marked = true;
      for (const int usage : {NID_server_auth, NID_client_auth, NID_anyExtendedKeyUsage})
        written = written && X509_add1_trust_object(x, OBJ_nid2obj(usage)) == 1;
    }
    written = written && PEM_write_bio_X509_AUX(out.get(), x) == 1;
  }
  ERR_clear_error();
  char* text = nullptr;
  const auto size = static_cast<size_t>(BIO_get_mem_data(out.get(), &text));
  return marked && written ? std::string(text, size) : ca;
}

bool EndsWithWholeCertificate(const std::string& pem) {
  return pem.find("-----END CERTIFICATE-----", pem.rfind("-----BEGIN CERT")) != std::string::npos;
}

std::string ValidCertificates(const std::string& ca, int64_t unix_seconds) {
  const Bio in = Memory(ca), out(BIO_new(BIO_s_mem()));
  if (in == nullptr || out == nullptr) return ca;
  bool written = true;
  while (const Cert next{PEM_read_bio_X509(in.get(), nullptr, &NoPassword, nullptr)}) {
    if (ASN1_TIME_cmp_time_t(X509_get0_notBefore(next.get()), unix_seconds) <= 0 &&
        ASN1_TIME_cmp_time_t(X509_get0_notAfter(next.get()), unix_seconds) > 0)
      written = written && PEM_write_bio_X509(out.get(), next.get()) == 1;
  }
  ERR_clear_error();
  char* text = nullptr;
  const auto size = static_cast<size_t>(BIO_get_mem_data(out.get(), &text));
  return written ? std::string(text, text + size) : ca;
}

std::string FirstBundle(const std::vector<std::string>& paths) {
  for (const std::string& path : paths) {
    struct stat file {};
    if (stat(path.c_str(), &file) == 0 && S_ISREG(file.st_mode) && file.st_size > 0 &&
        access(path.c_str(), R_OK) == 0)
      return path;
  }
  return "";
}

void AddSystemAuthorities(SSL_CTX* context, SSL_CTX* system) {
  STACK_OF(X509)* const certs = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(system));
  for (int i = 0; i < sk_X509_num(certs); ++i)
    X509_STORE_add_cert(SSL_CTX_get_cert_store(context), sk_X509_value(certs, i));
  sk_X509_pop_free(certs, &X509_free);
  SSL_CTX_set_default_verify_dir(context);  // read on demand
  ERR_clear_error();
}

absl::StatusOr<std::shared_ptr<SSL_CTX>> MakeClientContext(const std::string& ca, const std::string& cert,
                                                           const std::string& key) {
  const std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_client_method()), &SSL_CTX_free);
  if (context == nullptr) return absl::InternalError(absl::StrCat("OpenSSL: ", Reason()));
  SSL_CTX_set_min_proto_version(context.get(), TLS1_2_VERSION);
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  // Buffers of 16 KiB each way only while bytes move; no tickets kept: connections live long.
  SSL_CTX_set_mode(context.get(), SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
                                      SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_CTX_set_session_cache_mode(context.get(), SSL_SESS_CACHE_OFF);
  X509_VERIFY_PARAM* const verify = SSL_CTX_get0_param(context.get());
  // As in Go, every certificate in ca.crt is trusted, even an intermediate, and the common name is ignored.
  X509_VERIFY_PARAM_set_flags(verify, X509_V_FLAG_PARTIAL_CHAIN);
  X509_VERIFY_PARAM_set_hostflags(verify,
                                  X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
  MAINSTAY_RETURN_IF_ERROR(AddAuthorities(context.get(), ca));
  if (!cert.empty() || !key.empty()) MAINSTAY_RETURN_IF_ERROR(UseCert(context.get(), false, cert, key));
  static constexpr unsigned char kAlpn[] = {8, 'h', 't', 't', 'p', '/', '1', '.', '1'};
  SSL_CTX_set_alpn_protos(context.get(), kAlpn, sizeof kAlpn);
  return context;
}

}  // namespace mainstay::net
