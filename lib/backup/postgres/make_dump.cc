#include "lib/backup/postgres/make_dump.h"

#include <algorithm>
#include <atomic>
#include <thread>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/backup/dump_pipe.h"
#include "lib/backup/layout.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/base/thread.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/postgres/text/names.h"

namespace mainstay::backup {
namespace {

using engine::postgres::Rows;

constexpr Duration kQuestion = std::chrono::seconds(30);
constexpr Duration kLongest = std::chrono::hours(24 * 7);  // of one database
constexpr Duration kPause = std::chrono::milliseconds(20);
constexpr size_t kBuffer = 256 << 10;

constexpr char kRole[] =
    "SELECT pg_catalog.pg_is_in_recovery(), pg_catalog.current_setting('server_version_num'),"
    " (SELECT pg_catalog.min(application_name) FROM pg_catalog.pg_stat_replication"
    " WHERE state OPERATOR(pg_catalog.=) 'streaming' AND pg_catalog.starts_with(application_name, $1)),"
    " (SELECT system_identifier FROM pg_catalog.pg_control_system())";
// datconnlimit -2 marks an interrupted DROP DATABASE; such a database accepts no connections.
constexpr char kDatabases[] =
    "SELECT datname, oid FROM pg_catalog.pg_database WHERE datallowconn AND NOT datistemplate"
    " AND datconnlimit OPERATOR(pg_catalog.<>) -2 ORDER BY datname";

// The shim rejects escapes in a connection string, and names that could be read as a connection string.
bool FitsConninfo(absl::string_view name) {
  return name.find_first_of("'\\=") == absl::string_view::npos && !absl::StrContains(name, "://") &&
         std::none_of(name.begin(), name.end(), [](char c) { return absl::ascii_iscntrl(c) != 0; });
}

std::string Conninfo(const ServerLogin& server, const std::string& database) {
  return absl::StrCat("host='", server.host, "' port=", server.port, " user='", server.user, "' dbname='",
                      database, "' application_name='mainstay dump'");
}

// Copies from the pipe to `writer` until the program has ended.
absl::Status Copy(DumpPipe* pipe, const std::atomic<bool>& ended, PartWriter* writer) {
  std::string buffer(kBuffer, '\0');
  for (;;) {
    const bool last = ended;
    const absl::StatusOr<size_t> n = pipe->Read(buffer.data(), buffer.size(), kPause);
    if (absl::IsDeadlineExceeded(n.status())) continue;
    if (!n.ok()) return n.status();
    if (*n > 0) {
      MAINSTAY_RETURN_IF_ERROR(writer->Data(absl::string_view(buffer).substr(0, *n)));
    } else if (last) {
      return absl::OkStatus();
    } else {
      std::this_thread::sleep_for(kPause);  // it has not opened the pipe yet, or is about to end
    }
  }
}

absl::Status Explain(const absl::StatusOr<shim::ToolResult>& result, const std::string& what) {
  if (absl::IsInvalidArgument(result.status())) {
    return absl::FailedPreconditionError(absl::StrCat(
        what, ": this member's shim is older than its agent; restart the member with the current shim"));
  }
  if (!result.ok()) return result.status();
  if (result->ok()) return absl::OkStatus();
  const std::string said = Cut(absl::StripAsciiWhitespace(result->err), 400);
  const bool conflict = absl::StrContains(said, "conflict with recovery");
  return absl::InternalError(absl::StrCat(
      what, ": ", result->Describe(), ": ", said,
      conflict ? "; for dumps that take long set hot_standby_feedback: \"on\" in postgresql.parameters"
               : ""));
}

}  // namespace

void MakeDump::Cancel() {
  server_.Cancel();
  shim_.Cancel();
  store_->Interrupt();
}

absl::Status MakeDump::CheckRole(DumpInfo* info) {
  MAINSTAY_ASSIGN_OR_RETURN(
      const Rows rows, server_.Sql(kRole, {engine::postgres::kSlotPrefix}, BootClock().Now() + kQuestion));
  info->from_standby = rows.truth(0, 0);
  info->server_version = static_cast<int>(rows.number(0, 1));
  info->system_id = rows.text(0, 3);
  const auto standby = engine::postgres::ParseStandbyName(rows.text(0, 2));
  if (info->from_standby || !standby) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("this member is the primary, and dumps run on a standby if there is one; run this on ",
                   standby->member));
}

absl::Status MakeDump::Dump(shim::Tool tool, const std::string& database, PartWriter* writer) {
  MAINSTAY_ASSIGN_OR_RETURN(DumpPipe pipe, DumpPipe::Make(options_.data_dir));
  const bool globals = tool == shim::Tool::kDumpall;
  shim::ToolRequest request;
  request.tool = tool;
  request.passfile = options_.server.password_file;
  request.args = {"-d", Conninfo(options_.server, database), "-f", pipe.path(), "-w", "--no-sync"};
  if (globals) {
    request.args.emplace_back("-g");
  } else {
    request.args.insert(request.args.end(), {"-F", "c", "-Z", "0"});  // compressed here
  }
  absl::StatusOr<shim::ToolResult> result = absl::UnknownError("");
  std::atomic<bool> ended{false};
  std::thread program = StartThread("dump", [&] {
    result = shim_.RunTool(request, nullptr, BootClock().Now() + kLongest);
    ended = true;
  });
  const absl::Status copied = Copy(&pipe, ended, writer);
  if (!copied.ok()) shim_.Cancel();
  program.join();
  MAINSTAY_RETURN_IF_ERROR(copied);
  return Explain(result, globals ? "pg_dumpall" : absl::StrCat("pg_dump of the database ", database));
}

absl::StatusOr<DumpInfo> MakeDump::Run(const ProgressCallback& tell) {
  DumpInfo info;
  MAINSTAY_RETURN_IF_ERROR(CheckRole(&info));
  MAINSTAY_ASSIGN_OR_RETURN(const Rows databases, server_.Sql(kDatabases, {}, BootClock().Now() + kQuestion));
  for (int i = 0; i < databases.size(); ++i) {
    if (!FitsConninfo(databases.text(i, 0))) {
      return absl::FailedPreconditionError(
          absl::StrCat("the database \"", databases.text(i, 0),
                       "\" has a name that cannot be dumped; rename it without ' \\ = and ://"));
    }
  }
  info.started_ms = UnixMillis();
  info.id = NewId(info.started_ms);
  const std::string folder = DumpFolder(options_.cluster, info.id);
  PartWriter writer(store_, folder, DumpPartName, options_.parts, tell);
  writer.Begin({kGlobals}, "dumping roles and tablespaces");
  MAINSTAY_RETURN_IF_ERROR(Dump(shim::Tool::kDumpall, "postgres", &writer));
  MAINSTAY_RETURN_IF_ERROR(writer.End());
  info.files.emplace_back();
  for (int i = 0; i < databases.size(); ++i) {
    const std::string name = databases.text(i, 0);
    writer.Begin({DumpStreamName(name, static_cast<uint32_t>(databases.number(i, 1)))}, "dumping " + name);
    MAINSTAY_RETURN_IF_ERROR(Dump(shim::Tool::kDump, name, &writer));
    MAINSTAY_RETURN_IF_ERROR(writer.End());
    info.files.push_back({name, {}});
  }
  for (size_t i = 0; i < info.files.size(); ++i) info.files[i].stream = writer.streams()[i];
  info.ended_ms = UnixMillis();
  MAINSTAY_RETURN_IF_ERROR(CheckParts(store_, folder, DumpPartName, writer.streams()));
  const std::string json = ToJson(info);
  MAINSTAY_RETURN_IF_ERROR(
      store_->PutNew(folder + "done.json", store::Content::OfText(json), BootClock().Now() + kPartPatience));
  return info;
}

}  // namespace mainstay::backup
