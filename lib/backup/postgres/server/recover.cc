#include "lib/backup/postgres/server/recover.h"

#include <filesystem>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/backup/postgres/copy_settings.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/conf/standby_minimums.h"
#include "lib/engine/postgres/datadir/datadir.h"
#include "lib/engine/postgres/sql/traits.h"

namespace mainstay::backup {
namespace {

constexpr Duration kReplayPatience = std::chrono::hours(24 * 7);
constexpr Duration kControlPatience = std::chrono::minutes(1);
constexpr size_t kMaxConfFile = 4 << 20;

// Recovery runs beside another server, so it uses little memory and none of that server's resources. With
// hot_standby off, max_connections may be lower than on the server that wrote the WAL.
constexpr char kRecoverySettings[] =
    "hot_standby = off\nshared_buffers = '64MB'\nhuge_pages = off\nlogging_collector = off\n"
    "log_destination = 'stderr'\nlc_messages = 'C'\nlog_min_messages = log\nlog_error_verbosity = default\n";
constexpr absl::string_view kReplays = "restored log file";

// After the replay the server opens a session, which settings meant for applications must not end.
std::string SessionSettings(int major) {
  std::string out =
      "session_preload_libraries = ''\nlocal_preload_libraries = ''\nclient_encoding = 'SQL_ASCII'\n"
      "statement_timeout = 0\n";
  if (engine::postgres::HasIdleSessionTimeout(major)) out += "idle_session_timeout = 0\n";
  if (engine::postgres::HasTransactionTimeout(major)) out += "transaction_timeout = 0\n";
  return out;
}

}  // namespace

std::string LastLogError(absl::string_view err) {
  err = absl::StripAsciiWhitespace(err);
  const size_t fatal = err.rfind("FATAL: ");
  if (fatal != absl::string_view::npos) return std::string(err.substr(fatal, err.find('\n', fatal) - fatal));
  const size_t line = err.rfind('\n');
  return std::string(line == absl::string_view::npos ? err : err.substr(line + 1));
}

absl::StatusOr<engine::postgres::ControlData> ControlDataOf(const std::string& dir, shim::Client* shim) {
  shim::ToolRequest request;
  request.tool = shim::Tool::kControldata;
  request.args = {"-D", dir};
  MAINSTAY_ASSIGN_OR_RETURN(const shim::ToolResult said,
                            shim->RunTool(request, nullptr, BootClock().Now() + kControlPatience));
  return engine::postgres::ParseControlData(said.out);
}

absl::Status CheckNewTablespaces(const RestorePlan& plan, const Restore& restore) {
  const auto& scan = restore.scan();
  if (!scan) return absl::OkStatus();
  const std::string version = absl::StrCat("PG_", plan.backup.server_version / 10000, "_");
  for (const auto& [folder, position] : scan->tablespaces()) {
    if (position < plan.backup.start) continue;
    std::error_code error;
    for (std::filesystem::directory_iterator it(folder, error), end; !error && it != end;
         it.increment(error)) {
      if (!absl::StartsWith(it->path().filename().string(), version)) continue;
      return absl::FailedPreconditionError(
          absl::StrCat("a tablespace was created after the backup ", plan.backup.id,
                       ", and replaying that would overwrite the files in ", it->path().string(),
                       ". Restore on another machine, with an empty folder for it, or choose a time "
                       "before CREATE TABLESPACE or after the next backup"));
    }
  }
  return absl::OkStatus();
}

absl::Status Recover(const RestorePlan& plan, const Restore& restore, const std::string& dir,
                     shim::Client* shim, const std::function<void(const RestoreProgress&)>& tell) {
  MAINSTAY_RETURN_IF_ERROR(CheckNewTablespaces(plan, restore));
  const std::string conf = dir + "/postgresql.auto.conf";
  const absl::StatusOr<std::string> kept = ReadFile(conf, kMaxConfFile);
  if (!kept.ok() && !absl::IsNotFound(kept.status())) return kept.status();
  const std::string before = kept.value_or("");
  // Prepared transactions need the limits that the original server had.
  MAINSTAY_ASSIGN_OR_RETURN(const engine::postgres::ControlData control, ControlDataOf(dir, shim));
  const std::string settings = engine::postgres::AtLeast(restore.Settings(), control.minimums) +
                               SessionSettings(plan.backup.server_version / 10000);
  MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(
      conf, absl::StrCat(before, settings, kRecoverySettings, kCopySettings), {.mode = 0600}));
  MAINSTAY_RETURN_IF_ERROR(engine::postgres::Touch(dir + "/recovery.signal"));
  RestoreProgress progress{"replaying WAL", 0, WalBytes(plan)};
  const auto hear = [&](int, absl::string_view text) {
    for (size_t at = text.find(kReplays); at != absl::string_view::npos; at = text.find(kReplays, at + 1))
      progress.stored_bytes += plan.archive.segment;
    tell(progress);
  };
  shim::ToolRequest request;
  request.tool = shim::Tool::kRecover;
  request.args = {"--single", "-D", dir, "template0"};  // people drop template1 to change its locale
  MAINSTAY_ASSIGN_OR_RETURN(const shim::ToolResult done,
                            shim->RunTool(request, hear, BootClock().Now() + kReplayPatience));
  absl::Status status;
  if (!done.ok()) {
    status = absl::InternalError(
        absl::StrCat("WAL replay failed: ", done.Describe(), ": ", LastLogError(done.err)));
  }
  status.Update(AtomicWriteFile(conf, before, {.mode = 0600}));
  return status;
}

}  // namespace mainstay::backup
