#include "lib/engine/redis/tls_check.h"

#include <openssl/ssl.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/mounted_file.h"
#include "lib/base/result.h"
#include "lib/engine/common/key_pair.h"
#include "lib/engine/redis/conf/drift.h"

namespace mainstay::engine::redis {
namespace {

// Nothing shows what else a CA signs. Those of the charts and of `mainstay certs` are known by their names.
std::string ForeignCa(SSL_CTX* context) {
  STACK_OF(X509)* const all = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(context));
  std::string found;
  for (int i = 0; i < sk_X509_num(all); ++i) {
    char name[128] = "unnamed";
    X509_NAME_get_text_by_NID(X509_get_subject_name(sk_X509_value(all, i)), NID_commonName, name,
                              sizeof name);
    if (!absl::EndsWith(name, " authority") && !absl::StartsWith(name, "Mainstay authority"))
      found = absl::CHexEscape(name);
  }
  sk_X509_pop_free(all, &X509_free);
  return found;
}

uint16_t TlsPortIn(NamedValues& values) {
  uint32_t port = 0;
  return absl::SimpleAtoi(values["tls-port"], &port) && port <= UINT16_MAX ? port : 0;
}

}  // namespace

absl::StatusOr<ClientFiles> ClientFilesOf(NamedValues values, const std::string& data_dir) {
  ClientFiles out{.ca = ServerPath(values["tls-ca-cert-file"], data_dir)};
  if (access(out.ca.c_str(), R_OK) != 0)
    return absl::UnimplementedError("there is no tls-ca-cert-file that the agent can read");
  const std::string prefix = values["tls-client-cert-file"].empty() ? "tls-" : "tls-client-";
  const std::string key = ServerPath(values[prefix + "key-file"], data_dir);
  if (access(key.c_str(), R_OK) == 0 && values[prefix + "key-file-pass"].empty()) {
    out.cert = ServerPath(values[prefix + "cert-file"], data_dir);
    out.key = key;
  } else if (values["tls-auth-clients"] != "no") {
    return absl::UnimplementedError(
        "the server asks for client certificates, and the agent cannot read its key");
  }
  return out;
}

void TlsCheck::Prepare() {
  own_.CopyFiles().IgnoreError();  // the first check reports it
  NamedValues values = own_.Wanted();
  if (values.empty()) values = guard_.Active().parameters;
  if (TlsPortIn(values) != 0) Decide(values, /*greet=*/false, MonoTime());
}

void TlsCheck::Run(bool out_of_connections, MonoTime deadline) {
  if (server_.closed_ports().contains("tls-port")) return;  // no handshake can succeed
  const MonoTime now = BootClock().Now();
  const bool due = now >= next_;
  if (due) next_ = now + std::chrono::seconds(10);
  // Upkeep reports a server whose parameters cannot be read. Symptoms counts refusals, to which this must not add.
  if (due || !checked_) Check(due, !out_of_connections, deadline).IgnoreError();
}

absl::Status TlsCheck::EnsureChecked(MonoTime deadline) {
  return checked_ ? absl::OkStatus() : Check(/*poll=*/false, /*greet=*/true, deadline);
}

absl::Status TlsCheck::Check(bool poll, bool greet, MonoTime deadline) {
  if (checked_ && listening_ == 0 && own_.Wanted().empty() &&
      !guard_.Active().parameters.contains("tls-port"))
    return absl::OkStatus();
  // The server's values, not the configured ones: a reload must not undo a manual change.
  MAINSTAY_ASSIGN_OR_RETURN(NamedValues values, server_.GetParameters("tls-*", deadline));
  const absl::Status copied = own_.CopyFiles();
  absl::Status opened = own_.Open(&values, deadline);
  if (opened.ok() && copied.ok()) opened = own_.TrustIntermediate(&values, deadline);
  const bool refused =
      absl::IsUnimplemented(opened) || (absl::IsFailedPrecondition(opened) && RedisCode(opened).empty());
  if (!refused) MAINSTAY_RETURN_IF_ERROR(opened);
  checked_ = true;
  listening_ = TlsPortIn(values);
  if (poll || listening_ == 0) unreadable_.clear();
  if (!copied.ok() && !absl::IsUnimplemented(opened))
    unreadable_ = absl::StrCat("The server does not get the present TLS files: ", copied.message());
  if (listening_ == 0) {
    watch_ = {};
    Withdraw(opened.ok() && options_.tls.required ? absl::FailedPreconditionError("it has no TLS port")
                                                  : opened);
    return absl::OkStatus();
  }
  if (poll) Poll(values, deadline);
  if (greet) Decide(values, !server_.closed_ports().contains("tls-port"), deadline);
  return absl::OkStatus();
}

std::string TlsCheck::FilesProblem(NamedValues values) const {
  const std::string cert = ServerPath(values["tls-cert-file"], options_.data_dir);
  const std::string key = ServerPath(values["tls-key-file"], options_.data_dir);
  if (const absl::Status kept = own_.KeepFallback(values); !kept.ok()) return std::string(kept.message());
  if (access(key.c_str(), R_OK) != 0) return "";
  // Redis accepts a key of another algorithm than the certificate's, and then fails every handshake.
  return KeyPairProblem(cert, key, !values["tls-key-file-pass"].empty());
}

void TlsCheck::Poll(NamedValues& values, MonoTime deadline) {
  constexpr size_t kMaxCertificate = 256 * 1024;
  const auto path = [&](const char* name) { return ServerPath(values[name], options_.data_dir); };
  const std::string cert = path("tls-cert-file");
  const auto pem = ReadMountedFile(cert, kMaxCertificate);
  if (!pem.ok()) {
    unreadable_ =
        absl::StrCat("The agent cannot read the server's certificate, so a renewal goes unnoticed: ",
                     pem.status().message(), ". Make tls-cert-file readable for it");
  }
  const auto reload = [&] {
    if (!pem.ok()) return pem.status();
    if (const std::string bad = FilesProblem(values); !bad.empty()) return absl::FailedPreconditionError(bad);
    return server_.Ask({"CONFIG", "SET", "tls-cert-file", values["tls-cert-file"]}, deadline).status();
  };
  std::string version;
  for (const char* name : {"tls-cert-file", "tls-key-file", "tls-ca-cert-file", "tls-client-cert-file"})
    version += FileVersion(path(name));
  watch_.Poll({cert, pem.value_or(""), version}, {options_.bind, listening_, "", ""}, reload, deadline);
}

absl::Status TlsCheck::GreetOwn(const std::shared_ptr<SSL_CTX>& context, MonoTime deadline) const {
  deadline = std::min(deadline, BootClock().Now() + std::chrono::milliseconds(300));
  absl::Status status = absl::UnavailableError("it listens on no address");
  for (const std::string& host : LocalHosts(options_.bind))
    if (absl::IsUnavailable(status)) status = Greet({host, listening_}, context, &canceller_, deadline);
  return status;
}

void TlsCheck::Decide(NamedValues values, bool greet, MonoTime deadline) {
  if (const std::string why = own_.WhyPlain(); !why.empty()) return Withdraw(absl::UnimplementedError(why));
  values = own_.WithFallback(std::move(values));  // the recorder and the next agent read these files too
  const absl::StatusOr<ClientFiles> found = ClientFilesOf(values, options_.data_dir);
  const auto fresh = found.ok() ? MakeMemberContext(*found) : found.status();
  absl::Status status = fresh.ok() && greet ? GreetOwn(*fresh, deadline) : fresh.status();
  if (status.ok()) {
    files_ = *found;
    context_ = *fresh;
    foreign_ca_ = own_.Wanted().empty() ? ForeignCa(context_.get()) : "";
  } else if (fresh.ok() && !IsTlsRejected(status)) {
    return;
  } else {
    // The files may be ahead of the server, or half written.
    if (context_ == nullptr || files_.ca != ServerPath(values["tls-ca-cert-file"], options_.data_dir))
      return Withdraw(status);
    const absl::Status former = GreetOwn(context_, deadline);
    if (IsTlsRejected(former)) Withdraw(status);
    if (!former.ok()) return;
  }
  port_ = TlsPortIn(values);
  blocker_.clear();
  withdrawn_ = absl::OkStatus();
}

// Unimplemented stands for a setup that never had TLS between members, which is no fault.
void TlsCheck::Withdraw(const absl::Status& why) {
  // There is no plain text to go back to then, and its links to others may still work.
  const bool stays = options_.tls.required || (relied_on_ && IsTlsRejected(why));
  if (!stays || listening_ == 0) port_ = 0;
  blocker_ = absl::IsUnimplemented(why) && !options_.tls.required ? "" : std::string(why.message());
  if (std::exchange(withdrawn_, why) != why && !why.ok())
    Log(LogLevel::kWarn, "tls", "this member cannot use TLS with the others", {{"reason", why.message()}});
}

}  // namespace mainstay::engine::redis
