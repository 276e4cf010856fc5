#include "lib/rabbitmq/conf/distribution.h"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/rabbitmq/conf/conf.h"

namespace mainstay::rabbitmq {
namespace {

std::string ProtoDist(Distribution d) {
  return absl::StrCat(d.ipv6 ? "inet6_" : "inet_", d.tls ? "tls" : "tcp");
}

// As one word of erl's -args_file.
std::string ErlangWord(const std::string& term) {
  return absl::StrReplaceAll(term, {{" ", "\\ "}, {"\"", "\\\""}, {"'", "\\'"}});
}

// Despite its name, this function of OTP checks the chain and the name of any peer.
constexpr char kVerifyName[] = "fun inet_tls_dist:verify_client/3";
// Distribution's listener would recognize that function, and replace our name by its own empty list.
constexpr char kVerifyNameWrapped[] = "fun(C,E,S) -> inet_tls_dist:verify_client(C,E,S) end";
constexpr char kAsServer[] = "{fail_if_no_peer_cert,true}";
// Streams insist on the peer's host name, which the certificate need not have. This match accepts any, since its
// arguments never have the same form; verify_fun then checks the fixed name.
constexpr char kAsClient[] = "{customize_hostname_check,[{match_fun,fun erlang:'=/='/2}]}";

// With TLS 1.3 alone, the streams of RabbitMQ before 3.12.7 may not replicate.
std::string SslOptions(const std::string& data_dir, const std::string& name, const char* verify,
                       const char* side) {
  const std::string pair = KeyPairPath(data_dir);
  return absl::StrCat("[{certfile,\"", pair, "\"},{keyfile,\"", pair, "\"},{cacertfile,\"", CaPath(data_dir),
                      "\"},{versions,['tlsv1.3','tlsv1.2']},{verify,verify_peer},{depth,10},{verify_fun,{",
                      verify, ",{[\"", name, "\"],{0,0,0,0}}}},", side, "]");
}

}  // namespace

std::string DistributionLine(Distribution distribution) {
  return distribution.needs_arguments() ? absl::StrCat("# proto_dist ", ProtoDist(distribution), "\n") : "";
}

absl::StatusOr<Distribution> LastDistribution(const std::string& data_dir) {
  const std::string path = ConfPath(data_dir);
  const UniqueFd file(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  if (!file.valid() && errno == ENOENT) return Distribution{};
  if (!file.valid()) return ErrnoStatus(errno, "opening", path);
  MAINSTAY_ASSIGN_OR_RETURN(const std::string head, ReadHead(file.get(), path, 32));
  for (const Distribution d : {Distribution{true, false}, {true, true}, {false, true}}) {
    if (absl::StartsWith(head, DistributionLine(d))) return d;
  }
  return Distribution{};
}

bool IsPlainPath(const std::string& data_dir) {
  return std::all_of(data_dir.begin(), data_dir.end(), [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || absl::StrContains("/._-+@:,=", c);
  });
}

absl::Status WriteDistribution(const std::string& data_dir, Distribution distribution,
                               const std::string& tls_name) {
  std::string env =
      "# For RabbitMQ's tools, as RABBITMQ_CONF_ENV_FILE. Written by Mainstay before each start.\n";
  if (!distribution.needs_arguments()) return AtomicWriteFile(data_dir + ".env", env);
  std::string arguments = absl::StrCat("-proto_dist ", ProtoDist(distribution), "\n");
  if (distribution.ipv6) {
    MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(data_dir + ".inetrc", "{inet6,true}.\n"));
    absl::StrAppend(&arguments, "-kernel inetrc ", ErlangWord("\"" + data_dir + ".inetrc\""),
                    "\n-osiris replica_ip_address_family inet6\n");
  }
  if (distribution.tls) {
    const std::string client = SslOptions(data_dir, tls_name, kVerifyName, kAsClient);
    MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(
        data_dir + ".ssl_dist",
        absl::StrCat("[{server,", SslOptions(data_dir, tls_name, kVerifyNameWrapped, kAsServer),
                     "},\n {client,", client, "}].\n")));
    // Streams follow inet_tls by themselves, but stay in plain text under inet6_tls.
    absl::StrAppend(&arguments, "-ssl_dist_optfile ", data_dir,
                    ".ssl_dist\n-osiris replication_transport ssl",
                    "\n-osiris replication_client_ssl_options ", ErlangWord(client),
                    "\n-osiris replication_server_ssl_options ",
                    ErlangWord(SslOptions(data_dir, tls_name, kVerifyName, kAsServer)), "\n");
  }
  MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(data_dir + ".args", arguments));
  // Given -proto_dist twice, Erlang takes plain IPv4.
  absl::StrAppend(&env, "case \"${RABBITMQ_CTL_ERL_ARGS-}\" in *-proto_dist* | *", data_dir, ".args*) ;;\n",
                  "  *) RABBITMQ_CTL_ERL_ARGS=\"${RABBITMQ_CTL_ERL_ARGS-} -args_file ", data_dir,
                  ".args\" ;;\nesac\n");
  return AtomicWriteFile(data_dir + ".env", env);
}

std::string KeyPairPath(const std::string& data_dir) { return data_dir + ".mainstay.tls.pem"; }
std::string CaPath(const std::string& data_dir) { return data_dir + ".mainstay.ca.pem"; }

}  // namespace mainstay::rabbitmq
