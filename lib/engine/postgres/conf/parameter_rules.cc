// Which postgresql.parameters are refused: those that Mainstay manages, and unsafe values (conf.h).
#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "lib/base/strings.h"
#include "lib/engine/postgres/conf/conf.h"
#include "lib/engine/postgres/conf/parameter_floors.h"
#include "lib/engine/postgres/sql/quoting.h"

namespace mainstay::engine::postgres {
namespace {

struct Protected {
  const char* name;
  const char* reason;
};
constexpr const char* kRole = "the election decides it";
constexpr const char* kPlace =
    "it is part of the member's configuration (postgresql.port, .socket_dir, .listen_addresses, .data_dir)";
constexpr Protected kProtected[] = {
    {"synchronous_standby_names", kRole},
    {"primary_conninfo", kRole},
    {"primary_slot_name", kRole},
    {"promote_trigger_file", "only the election may promote"},
    {"recovery_target_timeline", "standbys must follow the newest timeline"},
    {"recovery_target", "a standby must not stop before the end of the log"},
    {"recovery_target_lsn", "a standby must not stop before the end of the log"},
    {"recovery_target_name", "a standby must not stop before the end of the log"},
    {"recovery_target_time", "a standby must not stop before the end of the log"},
    {"recovery_target_xid", "a standby must not stop before the end of the log"},
    {"recovery_target_action", "a standby must not stop before the end of the log"},
    {"recovery_min_apply_delay", "a delayed member could not be promoted in time"},
    {"restore_command", "members get what they lack from the primary"},
    {"restart_after_crash", "after a crash the election decides between failover and restart in place"},
    {"hot_standby", "probes need connections to a standby"},
    {"wal_log_hints", "pg_rewind needs it"},
    {"full_page_writes", "pg_rewind and crash safety need it"},
    {"fsync", "an acknowledged write must survive a crash"},
    {"wal_receiver_timeout", "failover needs it short"},
    {"wal_sender_timeout", "failover needs it short"},
    {"wal_receiver_status_interval", "lag is measured by it"},
    {"wal_retrieve_retry_interval", "failover needs it short"},
    {"allow_alter_system", "ALTER SYSTEM could override the election"},
    {"port", kPlace},
    {"listen_addresses", kPlace},
    {"unix_socket_directories", kPlace},
    {"unix_socket_permissions", kPlace},
    {"data_directory", kPlace},
    {"hba_file", "pg_hba.conf is written by Mainstay: use postgresql.hba"},
    {"ident_file", "pg_ident.conf is written by Mainstay"},
    {"config_file", "mainstay.conf must be included"},
    {"external_pid_file", "the shim knows the process"},
    {"include", "mainstay.conf holds everything"},
    {"include_dir", "mainstay.conf holds everything"},
    {"include_if_exists", "mainstay.conf holds everything"},
};

// Booleans that Mainstay sets itself. The configuration may repeat the same value, in any spelling.
constexpr std::pair<const char*, bool> kSwitches[] = {
    {"hot_standby", true}, {"wal_log_hints", true},        {"full_page_writes", true},
    {"fsync", true},       {"restart_after_crash", false}, {"allow_alter_system", false}};

// Parses a boolean as the server does: whole words or unique prefixes.
std::optional<bool> Switch(absl::string_view value) {
  for (const auto& [word, on] : {std::pair<absl::string_view, bool>{"on", true},
                                 {"off", false},
                                 {"true", true},
                                 {"false", false},
                                 {"yes", true},
                                 {"no", false},
                                 {"1", true},
                                 {"0", false}}) {
    const bool unique = value.size() > 1 || word[0] != 'o';
    if (!value.empty() && unique && absl::StartsWith(word, value)) return on;
  }
  return std::nullopt;
}

bool RepeatsOurs(absl::string_view name, absl::string_view value) {
  for (const auto& [ours, on] : kSwitches)
    if (name == ours && Switch(value) == on) return true;
  return name == "recovery_target_timeline" && value == "latest";
}

bool IsParameterName(absl::string_view name) {
  if (name.empty() || name.size() > 120 || absl::ascii_isdigit(static_cast<unsigned char>(name[0])))
    return false;
  return std::all_of(name.begin(), name.end(), [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_' || c == '.';
  });
}

}  // namespace

const char* ReasonOfProtected(absl::string_view name) {
  const std::string lower = absl::AsciiStrToLower(name);
  for (const Protected& p : kProtected) {
    if (lower == p.name) return p.reason;
  }
  return nullptr;
}

absl::string_view PresetOf(absl::string_view name) {
  for (const Floor& f : kFloors)
    if (name == f.name) return f.preset;
  return "";
}

ConfProblem CheckParameter(absl::string_view name, absl::string_view value) {
  if (!IsParameterName(name)) return {"is not a valid parameter name", "use letters, digits, _ and ."};
  const std::string lower = absl::AsciiStrToLower(name);
  const std::string v = absl::AsciiStrToLower(absl::StripAsciiWhitespace(value));
  if (RepeatsOurs(lower, v)) return {};
  if (lower == "restore_command")
    return {};  // without effect, of which agent/config/config_warnings.cc warns
  if (const char* reason = ReasonOfProtected(lower))
    return {absl::StrCat("is managed by Mainstay, because ", reason), "remove it"};
  if (absl::StartsWith(lower, "mainstay.")) return {"is managed by Mainstay", "remove it"};
  if (!QuoteConf(value).ok()) return {"has a line break or a NUL in its value", "remove it"};
  // (archive and hot_standby are the server's former words for replica.)
  if (lower == "wal_level" && v != "replica" && v != "logical" && v != "hot_standby" && v != "archive")
    return {"makes standbys impossible", "use replica or logical"};
  if (lower == "synchronous_commit" && v != "remote_apply" && Switch(v) != true) {
    return {"acknowledges writes that a failover can lose",
            "use on or remote_apply here, and set less per session or role"};
  }
  for (const Floor& f : kFloors) {
    if (lower != f.name) continue;
    int64_t n = 0;
    if (!absl::SimpleAtoi(v, &n) || n < f.least)
      return {"is too small or not a number", absl::StrCat("use at least ", f.least)};
  }
  return {};
}

std::string CheckParameters(const std::map<std::string, std::string>& parameters) {
  std::string out;
  for (const auto& [name, value] : parameters) {
    const ConfProblem problem = CheckParameter(name, value);
    if (problem.what.empty()) continue;
    absl::StrAppend(&out, out.empty() ? "" : "\n", "postgresql.parameters.", Cut(name, 80), " = ",
                    Cut(value, 40), " ", problem.what, "; ", problem.remedy);
  }
  return out;
}

}  // namespace mainstay::engine::postgres
