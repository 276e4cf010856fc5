#include "agent/config/pool.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "agent/config/address_list.h"
#include "agent/config/check.h"
#include "agent/config/schema.h"
#include "lib/base/result.h"
#include "lib/engine/host_port.h"
#include "lib/engine/postgres/conf/conf.h"
#include "lib/engine/postgres/sql/pool_protocol.h"
#include "lib/rpc/api/address.h"
#include "mainstay/v1/config.pb.h"

namespace mainstay::agent {
namespace {

bool HasOnly(const std::string& text, absl::string_view punctuation) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [&](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || absl::StrContains(punctuation, c);
  });
}

// The remedy for a parameter that Mainstay sets itself; null for any other.
const char* OwnPoolParameter(const std::string& name) {
  if (name == "pool_mode") return "set mode";
  if (name == "default_pool_size") return "set size";
  if (name == "max_client_conn") return "set max_clients";
  if (name == "listen_addr" || name == "listen_port") return "use the section listen";
  if (absl::StartsWith(name, "auth_") || absl::StartsWith(name, "unix_socket_")) return "remove it";
  if (absl::EndsWith(name, "_tls_sslmode") || absl::EndsWith(name, "_file")) return "use the section tls";
  for (const char* own : {"admin_users", "stats_users", "server_login_retry", "user", "pidfile", "logfile",
                          "conffile", "so_reuseport", "disable_pqexec"})
    if (name == own) return "remove it";
  return nullptr;
}

void CheckPoolTls(const v1::PoolTls& t, const AddProblem& add) {
  if (!t.cert().empty() || !t.key().empty() || t.required()) {
    CheckAbsolute("tls.cert", t.cert(), "the certificate that clients are offered", add);
    CheckAbsolute("tls.key", t.key(), "the certificate's private key", add);
  }
  const std::string& mode = t.server_mode();
  if (!t.ca().empty() || mode == "verify-ca")
    CheckAbsolute("tls.ca", t.ca(), "the CA of the servers' certificates", add);
  if (!mode.empty() && mode != "prefer" && mode != "require" && mode != "verify-ca")
    add("tls.server_mode", mode, "is not supported", "write prefer, require or verify-ca");
}

void CheckPoolListen(const v1::PoolListen& l, const AddProblem& add) {
  const std::vector<std::string> hosts = SplitAddresses(l.addresses());
  if (hosts.empty()) add("listen.addresses", l.addresses(), "is empty", "write 127.0.0.1 or *");
  for (const std::string& host : hosts) {
    if (const std::string problem = CheckListenHost(host, false); !problem.empty())
      add("listen.addresses", host, problem, "write 127.0.0.1,::1 or *; listen.port has the port");
  }
  if (l.port() < 1 || l.port() > 65535)
    add("listen.port", absl::StrCat(l.port()), "is not a port", "give 1 to 65535");
  if (const std::string problem = rpc::CheckListenAddress(l.http()); !problem.empty())
    add("listen.http", l.http(), problem, "write 127.0.0.1:9127");
}

void CheckPoolFile(const v1::PoolConfig& m, const AddProblem& add) {
  if (!HasOnly(m.name(), ".-") || m.name().size() > 63)
    add("name", m.name(), "is not a valid name", "write 1 to 63 of a-z 0-9 . -");
  if (m.members().empty() || static_cast<size_t>(m.members_size()) > election::kMaxMembers)
    add("members", "", absl::StrCat("must name 1 to ", election::kMaxMembers, " servers"),
        "write [db1:5432, db2:5432, db3:5432]");
  for (int i = 0; i < m.members_size(); ++i) {
    const auto address = engine::ParseHostPort(m.members(i));
    if (!address || !HasOnly(absl::AsciiStrToLower(address->host), ".-_:"))
      add(absl::StrCat("members[", i, "]"), m.members(i), "is not host:port", "write it like db1:5432");
  }
  CheckAbsolute("password_file", m.password_file(), "the file with the password of the role mainstay_pool",
                add);
  if (m.run_dir().size() > 92 || !absl::StartsWith(m.run_dir(), "/") ||
      !HasOnly(absl::AsciiStrToLower(m.run_dir()), "/.-_@+"))
    add("run_dir", m.run_dir(), "cannot hold PgBouncer's socket",
        "use an absolute path of at most 92 letters, digits and / . - _");
  for (const auto& [path, count] : {std::pair("size", m.size()), std::pair("max_clients", m.max_clients())})
    if (count < 1 || count > 1'000'000)
      add(path, absl::StrCat(count), "is out of range", "give 1 to 1000000");
  for (const auto& [name, value] : m.parameters()) {
    const std::string path = "parameters." + name;
    if (!HasOnly(name, "_")) add(path, value, "is not a setting of PgBouncer", "use a-z 0-9 _");
    if (const char* remedy = OwnPoolParameter(name)) add(path, value, "is managed by Mainstay", remedy);
    if (std::any_of(value.begin(), value.end(), absl::ascii_iscntrl))
      add(path, value, "has a control character", "write it on one line");
  }
  if (m.mode() != "transaction" && m.mode() != "session")
    add("mode", m.mode(), "is not supported", "write transaction or session");
  if (m.target() != "primary" && m.target() != "replicas")
    add("target", m.target(), "is not supported", "write primary or replicas");
  CheckBounded("drain", m.drain(), Duration::zero(), std::chrono::hours(24), add);
  CheckPoolListen(m.listen(), add);
  CheckPoolTls(m.tls(), add);
}

// The fields of a line of pg_hba.conf; a list counts as one.
std::vector<std::string> HbaFields(const std::string& line) {
  std::vector<std::string> out(1);
  bool quoted = false;
  for (const char c : line) {
    if (c == '#' && !quoted) break;
    if (c == '"') {
      quoted = !quoted;
    } else if (quoted || (c != ' ' && c != '\t')) {
      out.back() += c;
    } else if (!out.back().empty() && out.back().back() != ',') {
      out.emplace_back();
    }
  }
  return out;
}

}  // namespace

void CheckPoolAccess(const v1::AgentConfig& m, const AddProblem& add) {
  const v1::Postgresql& p = m.postgresql();
  // A pool ends a hold by itself after 30 s, and the server must have stopped by then.
  CheckBounded("postgresql.pool_hold", p.pool_hold(), std::chrono::seconds(1), std::chrono::seconds(15), add);
  if (p.pool_password_file().empty()) return;
  CheckAbsolute("postgresql.pool_password_file", p.pool_password_file(), "the password's file", add);
  for (const std::string& role : {p.superuser(), p.agent_role(), p.replication_role()}) {
    if (role == engine::postgres::kPoolRole)
      add("postgresql.pool_password_file", p.pool_password_file(), "needs the role " + role,
          "give Mainstay's other roles other names");
  }
  for (const v1::PostgresqlUser& user : p.users()) {
    if (user.name() == engine::postgres::kPoolRole)
      add("postgresql.users", user.name(), "is the role of the connection pools", "choose another name");
  }
  for (int i = 0; i < p.hba_size(); ++i) {
    const std::vector<std::string> f = HbaFields(p.hba(i));
    if (f.size() < 5 || !absl::StartsWith(f[0], "host") || f[1] == "replication") continue;
    const std::string path = absl::StrCat("postgresql.hba[", i, "]"),
                      line = engine::postgres::RedactHbaLine(p.hba(i));
    if (f[3] != "all" && f[3] != "0.0.0.0/0" && f[3] != "::/0") {
      add(path, line, "depends on the client's address, which the server does not see behind a pool",
          "write all and use a firewall, or remove postgresql.pool_password_file");
    } else if ((f[0] == "hostssl" || f[0] == "hostnossl") && !m.tls().required()) {
      add(path, line, "depends on the client's TLS, which the server does not see behind a pool",
          "write host, or set tls.required here and in the pool");
    }
  }
}

absl::StatusOr<PoolSettings> LoadPoolText(const std::string& text, const ConfigSource& source) {
  v1::PoolConfig m;
  schema::Trace trace;
  schema::ApplyPresets(&m, &trace);
  schema::ReadYaml(&m, text, {.name = source.file, .file = true}, &trace);
  for (const auto& [path, value] : source.flags)
    schema::SetPath(&m, path, value, {.name = absl::StrCat("flag --set ", path)}, &trace);
  if (trace.problems.empty()) {
    CheckPoolFile(m, [&](const std::string& path, const std::string& value, const std::string& what,
                         const std::string& remedy) {
      ConfigProblem problem{0, source.file, path, value, what, remedy};
      schema::Locate(trace, &problem);
      trace.problems.push_back(std::move(problem));
    });
  }
  if (!trace.problems.empty())
    return absl::InvalidArgumentError(absl::StrJoin(
        trace.problems, "\n", [](std::string* out, const ConfigProblem& p) { *out += p.ToString(); }));
  const v1::PoolTls& tls = m.tls();
  const std::string default_mode = tls.ca().empty() ? "prefer" : "verify-ca";
  return PoolSettings{.name = m.name(),
                      .members = {m.members().begin(), m.members().end()},
                      .password_file = m.password_file(),
                      .run_dir = m.run_dir(),
                      .session_mode = m.mode() == "session",
                      .replicas = m.target() == "replicas",
                      .size = m.size(),
                      .max_clients = m.max_clients(),
                      .parameters = {m.parameters().begin(), m.parameters().end()},
                      .drain = ToDuration(m.drain()),
                      .listen = {SplitAddresses(m.listen().addresses()),
                                 static_cast<uint16_t>(m.listen().port()), m.listen().http()},
                      .tls = {tls.ca(), tls.cert(), tls.key(), tls.required()},
                      .server_tls_mode = tls.server_mode().empty() ? default_mode : tls.server_mode(),
                      .log = ToLog(m.log())};
}

absl::StatusOr<PoolSettings> LoadPool(const ConfigSource& source) {
  if (source.file.empty()) return LoadPoolText("{}", source);
  MAINSTAY_ASSIGN_OR_RETURN(const std::string text, schema::ReadConfigFile(source.file));
  return LoadPoolText(text, source);
}

}  // namespace mainstay::agent
