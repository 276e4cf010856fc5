// The files of the role in the data directory, and making the running database read them.
#include <algorithm>
#include <iterator>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/engine.h"
#include "lib/engine/postgres/names.h"
#include "lib/engine/postgres/own_conf.h"
#include "lib/engine/postgres/slot_plan.h"
#include "lib/engine/postgres/standby_minimums.h"

namespace mainstay::engine::postgres {
namespace {

constexpr size_t kMaxConf = 4 << 20;

// Writes only what differs: a file system without changes needs no fsync.
absl::Status WriteIfChanged(const std::string& path, const std::string& text) {
  const auto have = ReadFile(path, kMaxConf);
  if (have.ok() && *have == text) return absl::OkStatus();
  return AtomicWriteFile(path, text, {.mode = 0600});
}

absl::StatusOr<std::string> ReadOrEmpty(const std::string& path) {
  auto text = ReadFile(path, kMaxConf);
  if (absl::IsNotFound(text.status())) return std::string();
  return text;
}

}  // namespace

RoleState PostgresEngine::StandbyRole(election::Epoch epoch) const {
  RoleState role;
  role.epoch = epoch;
  // Promoted by anybody but the election, this database acknowledges nothing.
  role.sync = BarrierValue({});
  return role;
}

void PostgresEngine::LoadRole() {
  if (role_known_) return;
  const auto text = ReadFile(dir_.In(kConfName), kMaxConf);
  const auto role = text.ok() ? ParseRole(*text) : absl::StatusOr<RoleState>(text.status());
  if (role.ok()) {
    role_ = *role;
    role_known_ = true;
  } else {
    role_ = StandbyRole(0);
  }
}

Settings PostgresEngine::ServerSettings(const std::string& dir) {
  Settings out = guard_.Active();
  AddOwnSettings(dir, &out.parameters);
  // No server starts with logical slots and less than this, whoever made them possible: ALTER SYSTEM on the primary,
  // before its standbys got copies.
  const std::vector<SlotFile> slots = SlotsOnDisk(dir);
  if (std::none_of(slots.begin(), slots.end(), [](const SlotFile& s) { return s.logical; })) return out;
  for (auto it = out.parameters.begin(); it != out.parameters.end();)
    it = absl::EqualsIgnoreCase(it->first, "wal_level") ? out.parameters.erase(it) : std::next(it);
  out.parameters["wal_level"] = "logical";
  return out;
}

absl::Status PostgresEngine::WriteRole(const std::string& dir, const RoleState& role) {
  const Settings settings = ServerSettings(dir);
  MAINSTAY_ASSIGN_OR_RETURN(
      const std::string text,
      BuildConf({&options_, &settings, binaries_.ConfMajor(), &minimums_, summarize_}, role));
  return WriteIfChanged(absl::StrCat(dir, "/", kConfName), text);
}

absl::Status PostgresEngine::WriteFiles(const std::string& dir, const RoleState& role) {
  const Settings settings = guard_.Active();
  MAINSTAY_ASSIGN_OR_RETURN(const std::string hba, BuildHba(options_, settings, os_user_));
  MAINSTAY_RETURN_IF_ERROR(WriteIfChanged(dir + "/pg_hba.conf", hba));
  MAINSTAY_RETURN_IF_ERROR(WriteIfChanged(dir + "/pg_ident.conf", BuildIdent(options_, os_user_)));
  MAINSTAY_RETURN_IF_ERROR(WriteRole(dir, role));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string conf, ReadOrEmpty(dir + "/postgresql.conf"));
  const std::string readable = WithoutMissingIncludes(conf, dir);
  if (readable != conf)
    Log(LogLevel::kWarn, "postgres", "removed an include of a missing file from postgresql.conf",
        {{"directory", dir}});
  MAINSTAY_RETURN_IF_ERROR(WriteIfChanged(dir + "/postgresql.conf", WithInclude(WithoutLeftovers(readable))));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string by_sql, ReadOrEmpty(dir + "/postgresql.auto.conf"));
  const std::string kept = WithoutProtected(by_sql);
  if (!by_sql.empty() && kept != by_sql) {
    Log(LogLevel::kWarn, "postgres",
        "ALTER SYSTEM set parameters that Mainstay manages: removed from postgresql.auto.conf");
    MAINSTAY_RETURN_IF_ERROR(WriteIfChanged(dir + "/postgresql.auto.conf", kept));
  }
  if (role.primary && !role.recover) return absl::OkStatus();
  const std::string enough = WithoutLess(kept, minimums_);
  if (enough != kept) {
    Log(LogLevel::kWarn, "postgres",
        "ALTER SYSTEM gave this standby lower values than its primary, so it could not start: removed from "
        "postgresql.auto.conf");
    MAINSTAY_RETURN_IF_ERROR(WriteIfChanged(dir + "/postgresql.auto.conf", enough));
  }
  return absl::OkStatus();
}

absl::Status PostgresEngine::SetRole(const RoleState& role) {
  MAINSTAY_RETURN_IF_ERROR(dir_.CheckData());
  role_known_ = false;  // unknown while it is being written
  MAINSTAY_RETURN_IF_ERROR(WriteFiles(dir_.path(), role));
  role_ = role;
  role_known_ = true;
  return absl::OkStatus();
}

absl::Status PostgresEngine::ReloadConf(MonoTime deadline) {
  const absl::Status asked = control_.Sql("SELECT pg_catalog.pg_reload_conf()", {}, deadline).status();
  if (asked.ok() || absl::IsCancelled(asked)) return asked;
  return shim_.Signal(shim::SignalKind::kReload, std::nullopt, deadline);
}

absl::Status PostgresEngine::AwaitSetting(const char* name, const std::string& value, MonoTime deadline) {
  for (;;) {
    MAINSTAY_ASSIGN_OR_RETURN(const Rows rows,
                              control_.Sql("SELECT pg_catalog.current_setting($1, true)", {name}, deadline));
    if (rows.text(0, 0) == value) return absl::OkStatus();
    absl::Status slept = canceller_.Sleep(std::chrono::milliseconds(1), deadline);
    if (absl::IsDeadlineExceeded(slept)) {
      return absl::DeadlineExceededError(
          absl::StrCat("the database did not apply ", name, " = '", value, "': it has '", rows.text(0, 0),
                       "'; see ALTER SYSTEM, ALTER ROLE ... SET, and its log"));
    }
    MAINSTAY_RETURN_IF_ERROR(slept);
  }
}

}  // namespace mainstay::engine::postgres
