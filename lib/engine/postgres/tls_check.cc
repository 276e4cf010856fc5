#include "lib/engine/postgres/tls_check.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <sys/stat.h>
#include <unistd.h>

#include <memory>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/result.h"

namespace mainstay::engine::postgres {
namespace {

// Ordered so that the certificate comes first and its key second. Both always have a value.
constexpr char kTlsFiles[] =
    "SELECT name, current_setting(name), (pg_stat_file(current_setting(name), true)).size,"
    " current_setting('ssl_passphrase_command') <> ''"
    " FROM unnest('{ssl_cert_file,ssl_key_file,ssl_ca_file,ssl_crl_file,ssl_dh_params_file}'::text[])"
    " WITH ORDINALITY f(name, n) WHERE current_setting('ssl')::bool AND (n <= 2 OR current_setting(name) <> "
    "'')"
    " ORDER BY n";

template <typename T, typename Read>
std::unique_ptr<T, void (*)(T*)> ReadPem(const std::string& path, Read read, void (*release)(T*)) {
  const std::unique_ptr<BIO, int (*)(BIO*)> file(BIO_new_file(path.c_str(), "r"), &BIO_free);
  pem_password_cb* const no_passphrase = [](char*, int, int, void*) { return -1; };  // or it would prompt
  return {file == nullptr ? nullptr : read(file.get(), nullptr, no_passphrase, nullptr), release};
}

std::string PairProblem(const std::string& cert_file, const std::string& key_file, bool has_passphrase) {
  const auto cert = ReadPem(cert_file, &PEM_read_bio_X509, &X509_free);
  if (cert == nullptr) return cert_file + " is no certificate in PEM format";
  if (has_passphrase) return "";
  const auto key = ReadPem(key_file, &PEM_read_bio_PrivateKey, &EVP_PKEY_free);
  if (key == nullptr) return key_file + " is no private key in PEM format, or has a passphrase";
  if (X509_check_private_key(cert.get(), key.get()) == 1) return "";
  return absl::StrCat(key_file, " is not the key of the certificate ", cert_file);
}

// The server's rule: at most 0600 if it owns the file, at most 0640 if root does.
std::string ModeProblem(const std::string& key_file, const struct stat& key) {
  const mode_t forbidden = key.st_uid == 0 ? S_IWGRP | S_IXGRP | S_IRWXO : S_IRWXG | S_IRWXO;
  return (key.st_mode & forbidden) == 0 ? "" : "others may access " + key_file + "; run `chmod 600` on it";
}

std::string VersionOf(const struct stat& file) {
  return absl::StrCat(file.st_ino, " ", file.st_ctim.tv_sec, ".", file.st_ctim.tv_nsec, " ");
}

}  // namespace

absl::StatusOr<std::string> TlsCheck::FindProblem(ControlSession& control, const std::string& data_dir,
                                                  MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const Rows rows, control.Sql(kTlsFiles, {}, deadline));
  if (rows.size() < 2) return "";
  const auto path = [&](int row) {
    const std::string name = rows.text(row, 1);
    return absl::StartsWith(name, "/") ? name : absl::StrCat(data_dir, "/", name);
  };
  for (int i = 0; i < rows.size(); ++i)
    if (rows.null(i, 2)) return absl::StrCat(rows.text(i, 0), " names ", path(i), ", which does not exist");
  struct stat files[2] = {};
  for (const int i : {0, 1}) {
    if (stat(path(i).c_str(), &files[i]) != 0 || files[i].st_size != rows.number(i, 2)) return "";
    if (access(path(i).c_str(), R_OK) == 0) continue;
    return absl::StartsWith(path(i), data_dir + "/") ? "the database's user cannot read " + path(i) : "";
  }
  const std::string version = absl::StrCat(VersionOf(files[0]), VersionOf(files[1]), rows.text(0, 3));
  if (std::exchange(checked_, version) == version) return problem_;
  problem_ = ModeProblem(path(1), files[1]);
  if (problem_.empty()) problem_ = PairProblem(path(0), path(1), rows.truth(0, 3));
  ERR_clear_error();  // libpq reads this thread's queue
  return problem_;
}

}  // namespace mainstay::engine::postgres
