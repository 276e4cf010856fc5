// Validates and converts the section source.
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "agent/config/check.h"
#include "agent/config/section.h"
#include "lib/engine/host_port.h"
#include "lib/engine/postgres/sql/conninfo.h"
#include "mainstay/v1/config.pb.h"

namespace mainstay::agent {
namespace {

constexpr size_t kMaxAddresses = 8;

bool IsRedis(const v1::AgentConfig& m) { return EngineOf(m).section == engine::kRedis.section; }

std::vector<std::string> Addresses(const v1::AgentConfig& m) {
  const char* const port = IsRedis(m) ? ":6379" : ":5432";
  std::vector<std::string> out;
  for (const absl::string_view part : absl::StrSplit(m.source().address(), ',', absl::SkipWhitespace())) {
    const absl::string_view address = absl::StripAsciiWhitespace(part);
    const bool has_port = absl::StrContains(address, ':') && !absl::EndsWith(address, "]");
    out.push_back(absl::StrCat(address, has_port ? "" : port));
  }
  return out;
}

void CheckRedisLogin(const v1::AgentConfig& m, const AddProblem& add) {
  const v1::Source& s = m.source();
  const std::pair<const char*, const std::string&> all[] = {{"source.cert", s.cert()},
                                                            {"source.key", s.key()},
                                                            {"source.user", s.user()},
                                                            {"source.password_file", s.password_file()},
                                                            {"source.return_address", s.return_address()}};
  if (!IsRedis(m) || Addresses(m).empty()) {
    for (const auto& [path, value] : all) {
      if (!value.empty())
        add(path, value, IsRedis(m) ? "needs source.address" : "is for Redis and Valkey only", "remove it");
    }
    return;
  }
  if (s.cert().empty() != s.key().empty())
    add("source.cert", s.cert(), "and source.key belong together", "set both, or remove both");
  if (!s.cert().empty() && s.tls() == "disable")
    add("source.cert", s.cert(), "has no use with source.tls: disable", "remove one of them");
  if (s.user().empty() != s.password_file().empty())
    add("source.user", s.user(), "and source.password_file belong together", "set both, or remove both");
  if (!s.cert().empty()) CheckAbsolute("source.cert", s.cert(), "the certificate's file", add);
  if (!s.key().empty()) CheckAbsolute("source.key", s.key(), "the key's file", add);
  if (!s.password_file().empty())
    CheckAbsolute("source.password_file", s.password_file(), "the password's file", add);
  if (!s.return_address().empty() && !engine::ParseHostPort(s.return_address()).has_value())
    add("source.return_address", s.return_address(), "is not an address", "write host:port");
}

}  // namespace

void CheckSource(const v1::AgentConfig& m, const AddProblem& add) {
  const v1::Source& source = m.source();
  const std::vector<std::string> addresses = Addresses(m);
  CheckRedisLogin(m, add);
  if (addresses.empty()) {
    if (!source.ca().empty())
      add("source.ca", source.ca(), "needs source.address", "add that, or remove this");
    if (source.tls() != "verify-full")
      add("source.tls", source.tls(), "needs source.address", "add that, or remove this");
    return;
  }
  // A URL may hold a password, so the value is not repeated.
  if (source.address().find_first_of("@=/") != std::string::npos)
    return add("source.address", "", "is a URL or a connection string", "write only host:port");
  if (!EngineOf(m).has_source)
    return add("source.address", source.address(), "is for PostgreSQL, Redis and Valkey only", "remove it");
  if (addresses.size() > kMaxAddresses)
    add("source.address", source.address(), "names too many servers",
        absl::StrCat("name at most ", kMaxAddresses));
  for (const std::string& address : addresses) {
    if (!engine::postgres::ParseDatabaseAddress(address).ok())
      add("source.address", address, "is not an address",
          "write host:port, such as old-db:5432 or [fd00::1]:5432");
  }
  if (!m.restore().cluster().empty()) {
    add("restore.cluster", m.restore().cluster(),
        "cannot be used with source.address, which a new cluster copies", "remove one of them");
  }
  if (source.tls() == "disable") {
    if (!source.ca().empty())
      add("source.ca", source.ca(), "has no use with source.tls: disable", "remove one of them");
  } else if (source.tls() != "verify-full" && source.tls() != "verify-ca") {
    add("source.tls", source.tls(), "is not known", "write verify-full, verify-ca or disable");
  } else if (source.ca().empty()) {
    add("source.ca", "", "is needed to verify the source's certificate",
        "name the file of its authority, or set source.tls to disable if the network is trusted");
  } else {
    CheckAbsolute("source.ca", source.ca(), "the authorities' file", add);
  }
}

engine::postgres::SourceOptions ConvertSource(const v1::AgentConfig& m) {
  return {Addresses(m), m.source().tls(), m.source().ca()};
}

engine::redis::SourceOptions ConvertRedisSource(const v1::AgentConfig& m) {
  const v1::Source& s = m.source();
  return {.addresses = Addresses(m),
          .ca = s.ca(),
          .any_name = s.tls() == "verify-ca",
          .cert = s.cert(),
          .key = s.key(),
          .user = s.user(),
          .password_file = s.password_file(),
          .return_address = s.return_address()};
}

}  // namespace mainstay::agent
