// RAII wrappers for OpenSSL objects, and helpers for reading PEM text.
//
//   const certs::Bio bio = certs::Text(pem);
//   certs::Certificate one(PEM_read_bio_X509(bio.get(), nullptr, certs::NoPassphrase, nullptr));
#ifndef MAINSTAY_LIB_CERTS_OPENSSL_H_
#define MAINSTAY_LIB_CERTS_OPENSSL_H_

#include <openssl/bio.h>
#include <openssl/evp.h>
#include <openssl/x509.h>

#include <memory>
#include <string>

namespace mainstay::certs {

template <typename T, void (*Free)(T*)>
struct Deleter {
  void operator()(T* p) const { Free(p); }
};
using Certificate = std::unique_ptr<X509, Deleter<X509, X509_free>>;
using Key = std::unique_ptr<EVP_PKEY, Deleter<EVP_PKEY, EVP_PKEY_free>>;
struct BioDeleter {
  void operator()(BIO* b) const { BIO_free(b); }
};
using Bio = std::unique_ptr<BIO, BioDeleter>;

// Reads `pem`, which must outlive it.
inline Bio Text(const std::string& pem) {
  return Bio(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
}

// OpenSSL would ask for the passphrase of an encrypted key on the terminal.
inline int NoPassphrase(char* /*buffer*/, int /*size*/, int /*writing*/, void* /*unused*/) { return -1; }

}  // namespace mainstay::certs

#endif  // MAINSTAY_LIB_CERTS_OPENSSL_H_
