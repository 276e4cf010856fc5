#include "agent/pool/text/ini.h"

#include <algorithm>
#include <limits>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "lib/engine/postgres/sql/pool_protocol.h"
#include "lib/engine/postgres/sql/quoting.h"

namespace mainstay::pool {
namespace {

std::vector<int> VersionNumbers(absl::string_view text) {
  std::vector<int> out;
  for (const absl::string_view part :
       absl::StrSplit(text.substr(0, text.find_first_not_of("0123456789.")), '.'))
    if (!absl::SimpleAtoi(part, &out.emplace_back())) return {};
  return out;
}

std::string ParameterLines(const agent::PoolSettings& s, bool at_start) {
  std::string out = "\n";
  for (const auto& [name, value] : s.parameters) {
    if (at_start != (name == "track_extra_parameters" || name == "pkt_buf" || name == "listen_backlog" ||
                     name == "resolv_conf"))
      continue;
    const bool adds = name == "ignore_startup_parameters" && !value.empty();
    absl::StrAppend(&out, name, " = ", value, adds ? ",extra_float_digits\n" : "\n");
    // A client that connects during a hold may wait as long as the others.
    if (name == "query_wait_timeout" && value != "0" && !s.parameters.contains("client_login_timeout"))
      absl::StrAppend(&out, "client_login_timeout = ", value, "\n");
  }
  return out;
}

int64_t PositiveParameter(const agent::PoolSettings& s, const char* name, int otherwise) {
  const auto found = s.parameters.find(name);
  int value = 0;
  return found != s.parameters.end() && absl::SimpleAtoi(found->second, &value) && value > 0 ? value
                                                                                             : otherwise;
}

}  // namespace

std::string StartParameters(const agent::PoolSettings& s) { return ParameterLines(s, true); }
std::string ReloadableParameters(const agent::PoolSettings& s) { return ParameterLines(s, false); }

std::string MainIni(const agent::PoolSettings& s) {
  const std::string key_pair = s.tls.offered() ? s.run_dir + kKeyPairFile : "";
  const std::pair<const char*, std::string> own[] = {
      {"listen_addr", absl::StrJoin(s.listen.hosts, ",")},
      {"listen_port", absl::StrCat(s.listen.port)},
      {"unix_socket_dir", s.run_dir},
      {"unix_socket_mode", "0700"},
      {"logfile", s.run_dir + kLogFile},
      {"pool_mode", s.session_mode ? "session" : "transaction"},
      {"default_pool_size", absl::StrCat(s.size)},
      {"max_client_conn", absl::StrCat(s.max_clients)},
      {"auth_type", "scram-sha-256"},
      {"auth_file", s.run_dir + kUsersFile},
      {"auth_user", engine::postgres::kPoolRole},
      {"auth_dbname", kAuthDatabase},
      {"auth_query", "SELECT * FROM mainstay_pool.verifier($1::pg_catalog.text)"},
      // After one failed login, clients get its error for this long. With 0 a refusing server would be flooded.
      {"server_login_retry", "0.1"},
      {"client_tls_sslmode", s.tls.required    ? "require"
                             : s.tls.offered() ? "prefer"
                                               : "disable"},
      {"client_tls_cert_file", key_pair},
      {"client_tls_key_file", key_pair},
      {"server_tls_sslmode", s.server_tls_mode},
      {"server_tls_ca_file", s.server_tls_mode == "verify-ca" ? s.run_dir + kCaFile : ""},
      // Presets, which `parameters` may change.
      {"ignore_startup_parameters", "extra_float_digits"},
      {"client_login_timeout", "120"},
      {"listen_backlog", "4096"},
      {"tcp_keepidle", "10"},
      {"tcp_keepintvl", "5"},
      {"tcp_keepcnt", "3"},
      {"log_connections", "0"},
      {"log_disconnections", "0"},
      {"log_stats", "0"},
  };
  std::string out =
      absl::StrCat("; Written by `mainstay pool`: put settings into its configuration (parameters).\n",
                   "[databases]\n%include ", s.run_dir, kDatabasesFile, "\n\n[pgbouncer]\n");
  for (const auto& [name, value] : own) absl::StrAppend(&out, name, " = ", value, "\n");
  // Last, because a reload stops at the first line that it refuses, and leaves the rest at PgBouncer's defaults.
  return absl::StrCat(out, StartParameters(s), "%include ", s.run_dir, kParametersFile, "\n");
}

std::string DatabasesIni(const engine::HostPort& primary, int stuck_logins) {
  const std::string server = absl::StrCat(" = host=", primary.host, " port=", primary.port);
  return absl::StrCat("*", server, "\n", kAuthDatabase, server,
                      " dbname=postgres pool_size=", 2 + stuck_logins, "\n", kCheckDatabase, server,
                      " dbname=postgres pool_size=1\n");
}

std::string UsersText(const std::string& password) {
  using engine::postgres::QuoteIdentifier;
  return absl::StrCat(QuoteIdentifier(engine::postgres::kPoolRole), " ", QuoteIdentifier(password), "\n");
}

uint32_t PeakConnections(const agent::PoolSettings& s, const std::vector<PoolUse>& pools) {
  constexpr int kOwn = 4;  // the aliases in DatabasesIni, and the watcher
  const int64_t size = s.size + PositiveParameter(s, "reserve_pool_size", 0);
  const auto capped = [&](const char* parameter, std::string PoolUse::*key) {
    const int64_t cap = PositiveParameter(s, parameter, std::numeric_limits<int>::max());
    std::map<std::string, int64_t> groups;
    for (const PoolUse& pool : pools) groups[pool.*key] += std::min(size, pool.clients);
    int64_t sum = 0;
    for (const auto& [name, count] : groups) sum += std::min(count, cap);
    return std::max(sum, std::min(size, cap));
  };
  return static_cast<uint32_t>(kOwn + std::min(capped("max_db_connections", &PoolUse::database),
                                               capped("max_user_connections", &PoolUse::user)));
}

bool IsSupported(absl::string_view version) {
  return absl::ConsumePrefix(&version, "PgBouncer ") &&
         VersionNumbers(version) >= VersionNumbers(kLeastVersion);
}

}  // namespace mainstay::pool
