#include "lib/engine/postgres/tls_check.h"

#include <sys/stat.h>
#include <unistd.h>

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/result.h"
#include "lib/engine/common/key_pair.h"
#include "lib/engine/postgres/member_certificate.h"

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

// Read through the server, because the agent may not have access to the files. A key in the same file stays there.
constexpr char kTlsState[] =
    "SELECT current_setting('ssl_cert_file'),"
    " regexp_replace(encode(pg_read_binary_file(current_setting('ssl_cert_file'), 0, 1000000, true),"
    " 'escape'), '-----BEGIN [A-Z ]*PRIVATE KEY-----[^-]*-----END [A-Z ]*-----', '', 'g'),"
    " (SELECT string_agg(concat(s.size, s.modification, s.change), ' ')"
    " FROM unnest('{ssl_cert_file,ssl_key_file,ssl_ca_file,ssl_crl_file}'::text[]) f(name),"
    " pg_stat_file(NULLIF(current_setting(name), ''), true) s),"
    " current_setting('listen_addresses'), current_setting('port')"
    " WHERE current_setting('ssl')::bool AND current_setting('listen_addresses') <> ''";
constexpr absl::string_view kSslRequest("\x00\x00\x00\x08\x04\xd2\x16\x2f", 8);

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
  const std::string version = absl::StrCat(FileVersion(path(0)), FileVersion(path(1)), rows.text(0, 3));
  if (std::exchange(checked_, version) == version) return problem_;
  problem_ = KeyModeProblem(path(1));
  if (problem_.empty()) problem_ = KeyPairProblem(path(0), path(1), rows.truth(0, 3));
  return problem_;
}

absl::Status TlsCheck::ReloadIfRenewed(ControlSession& control, ConfStore& conf, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const Rows rows, control.Sql(kTlsState, {}, deadline));
  if (rows.size() == 0) {
    watch_ = {};
    return absl::OkStatus();
  }
  const auto reload = [&] {
    if (!BreaksChannelBinding(rows.text(0, 1)) || BreaksChannelBinding(watch_.certificate()))
      return conf.Reload(deadline);
    return absl::FailedPreconditionError(
        "logins would fail, since it is signed with Ed25519 or Ed448. Replace it before the next reload or "
        "failover");
  };
  watch_.Poll({rows.text(0, 0), rows.text(0, 1), rows.text(0, 2)},
              {rows.text(0, 3), static_cast<uint16_t>(rows.number(0, 4)), kSslRequest, "S"}, reload,
              deadline);
  return absl::OkStatus();
}

}  // namespace mainstay::engine::postgres
