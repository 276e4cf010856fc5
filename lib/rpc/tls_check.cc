// Validates TLS files: key matches certificate, names, key usage, expiry and signer, with readable errors.
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <ctime>
#include <vector>

#include "absl/strings/str_cat.h"
#include "lib/base/wall_clock.h"
#include "lib/certs/authority.h"
#include "lib/certs/openssl.h"
#include "lib/net/chain.h"
#include "lib/rpc/tls_files.h"

namespace mainstay::rpc {
namespace {

constexpr size_t kMaxCertificates = 256;

using certs::Bio;
using certs::Certificate;
using certs::Key;
using certs::NoPassphrase;
using certs::Text;

std::vector<Certificate> ReadCertificates(const std::string& pem) {
  std::vector<Certificate> out;
  const Bio bio = Text(pem);
  while (bio && out.size() < kMaxCertificates) {
    Certificate one(PEM_read_bio_X509(bio.get(), nullptr, NoPassphrase, nullptr));
    if (!one) break;
    out.push_back(std::move(one));
  }
  ERR_clear_error();  // the end of the text is an error of OpenSSL's, too
  return out;
}

int64_t Seconds(const ASN1_TIME* time) {
  struct tm t = {};
  return ASN1_TIME_to_tm(time, &t) == 1 ? timegm(&t) : 0;
}

int64_t Expires(const X509* certificate) { return Seconds(X509_get0_notAfter(certificate)); }

bool NotYetValid(const X509* certificate, int64_t now) {
  struct tm t = {};
  return ASN1_TIME_to_tm(X509_get0_notBefore(certificate), &t) == 1 && timegm(&t) > now;
}

std::string Subject(const X509* certificate) {
  const Bio bio(BIO_new(BIO_s_mem()));
  if (!bio || X509_NAME_print_ex(bio.get(), X509_get_subject_name(certificate), 0, XN_FLAG_RFC2253) < 0)
    return "";
  char* data = nullptr;
  const long size = BIO_get_mem_data(bio.get(), &data);
  return std::string(data, size > 0 ? static_cast<size_t>(std::min<long>(size, 256)) : 0);
}

absl::Status Wrong(const std::string& what) { return absl::FailedPreconditionError(what); }

bool HoldsName(X509* leaf, const std::string& peer_name) {
  return X509_check_host(leaf, peer_name.data(), peer_name.size(),
                         X509_CHECK_FLAG_NO_WILDCARDS | X509_CHECK_FLAG_NEVER_CHECK_SUBJECT, nullptr) == 1;
}

// A member's certificate must be valid for both server and client use.
absl::Status CheckMember(X509* leaf, const std::string& peer_name) {
  if (!HoldsName(leaf, peer_name)) {
    return Wrong(
        absl::StrCat("the certificate of tls.cert does not hold the DNS name ", peer_name,
                     ", by which members know each other; issue it with that name or set tls.peer_name"));
  }
  if (X509_check_purpose(leaf, X509_PURPOSE_SSL_SERVER, 0) != 1 ||
      X509_check_purpose(leaf, X509_PURPOSE_SSL_CLIENT, 0) != 1) {
    return Wrong(
        "the certificate of tls.cert is not valid for both server and client use; issue it with the extended "
        "key usages serverAuth and clientAuth, or with none");
  }
  return absl::OkStatus();
}

// Checks a user's client certificate. `peer_name`: "" while it is not known.
absl::Status CheckCaller(X509* leaf, const std::string& pem, const std::string& peer_name) {
  if (!peer_name.empty() && Identities(certs::ReadNames(pem)).empty() && !HoldsName(leaf, peer_name)) {
    return Wrong(
        "the certificate contains no role, so every call will be refused; issue one with `mainstay certs "
        "issue`, or with the URI mainstay://CLUSTER/ROLE/NAME as alternative name");
  }
  if (X509_check_purpose(leaf, X509_PURPOSE_SSL_CLIENT, 0) != 1) {
    return Wrong(
        "the certificate is not valid for client use; issue it with the extended key usage clientAuth, or "
        "none");
  }
  return absl::OkStatus();
}

absl::Status CheckKey(const X509* leaf, const std::string& key_pem) {
  const Bio bio = Text(key_pem);
  const Key key(PEM_read_bio_PrivateKey(bio.get(), nullptr, NoPassphrase, nullptr));
  ERR_clear_error();
  if (!key) return Wrong("tls.key holds no private key that can be read (PEM, not encrypted)");
  const bool match = X509_check_private_key(leaf, key.get()) == 1;
  ERR_clear_error();
  return match ? absl::OkStatus() : Wrong("tls.key does not belong to the first certificate of tls.cert");
}

}  // namespace

TlsDates DatesOf(const std::string& pem) {
  const std::vector<Certificate> chain = ReadCertificates(pem);
  if (chain.empty()) return {};
  return {Seconds(X509_get0_notBefore(chain[0].get())), Expires(chain[0].get())};
}

absl::StatusOr<TlsMaterial> CheckTls(const std::string& ca, const std::string& cert, const std::string& key,
                                     const std::string& peer_name, int64_t now, bool calls_only) {
  const std::vector<Certificate> authorities = ReadCertificates(ca);
  const std::vector<Certificate> chain = ReadCertificates(cert);
  if (authorities.empty()) return Wrong("tls.ca holds no certificate that can be read (PEM)");
  if (chain.empty()) return Wrong("tls.cert holds no certificate that can be read (PEM)");
  X509* const leaf = chain[0].get();
  absl::Status status = CheckKey(leaf, key);
  if (status.ok()) status = calls_only ? CheckCaller(leaf, cert, peer_name) : CheckMember(leaf, peer_name);
  if (!status.ok()) return status;
  TlsMaterial out;
  out.ca = ca;
  out.cert = cert;
  out.key = key;
  out.subject = Subject(chain[0].get());
  out.issued = Seconds(X509_get0_notBefore(chain[0].get()));
  out.expires = Expires(chain[0].get());
  const X509* first = authorities[0].get();
  for (const auto* list : {&authorities, &chain}) {  // an intermediate CA's expiry ends the chain too
    for (const Certificate& c : *list) {
      if (c.get() != leaf && Expires(c.get()) < Expires(first)) first = c.get();
    }
  }
  out.ca_issued = Seconds(X509_get0_notBefore(first));
  out.ca_expires = Expires(first);
  const std::string signer = net::ChainProblem(net::WithTrustAnchors(ca), cert, now);
  if (out.expires <= now) {
    out.warning = absl::StrCat("the certificate expired at ", FormatUtcSeconds(out.expires * 1000),
                               ": other members refuse it; renew it");
  } else if (NotYetValid(chain[0].get(), now)) {
    out.warning = "the certificate is not valid yet: other members refuse it; check the clocks";
  } else if (!signer.empty()) {
    out.warning =
        absl::StrCat("tls.ca does not accept the certificate of tls.cert (", signer,
                     "): other members with the same CAs refuse it; add its signer to tls.ca, or reissue it");
  }
  return out;
}

}  // namespace mainstay::rpc
