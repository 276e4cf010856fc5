#include "lib/backup/postgres/server/make_dump.h"

#include <atomic>
#include <thread>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/backup/dump_pipe.h"
#include "lib/backup/postgres/dump_names.h"
#include "lib/backup/postgres/layout.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/base/thread.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/postgres/sql/names.h"
#include "lib/engine/postgres/sql/session_options.h"

namespace mainstay::backup {
namespace {

using engine::postgres::Rows;

constexpr Duration kQuestion = std::chrono::seconds(30);
constexpr Duration kLongest = std::chrono::hours(24 * 7);  // of one database
constexpr Duration kPause = std::chrono::milliseconds(20);
constexpr size_t kBuffer = 256 << 10;
constexpr char kOldShim[] =
    "this member's shim is older than its agent; restart the member with the current shim";

constexpr char kRole[] =
    "SELECT pg_catalog.pg_is_in_recovery(), pg_catalog.current_setting('server_version_num'),"
    " (SELECT pg_catalog.min(application_name) FROM pg_catalog.pg_stat_replication"
    " WHERE state OPERATOR(pg_catalog.=) 'streaming' AND pg_catalog.starts_with(application_name, $1)),"
    " (SELECT system_identifier FROM pg_catalog.pg_control_system())";
// datconnlimit -2 marks an interrupted DROP DATABASE. template0 is the same on every server.
constexpr char kDatabases[] =
    "SELECT datname, oid, datallowconn, datconnlimit OPERATOR(pg_catalog.=) -2 FROM pg_catalog.pg_database"
    " WHERE datname OPERATOR(pg_catalog.<>) 'template0' ORDER BY datname";
// Whether anything was added to a database since initdb, whose OIDs are below 16384, or the rights in its
// schema public were changed.
constexpr char kChanged[] =
    "SELECT EXISTS (SELECT FROM (SELECT objid FROM pg_catalog.pg_depend"
    " UNION ALL SELECT oid FROM pg_catalog.pg_namespace UNION ALL SELECT oid FROM pg_catalog.pg_default_acl"
    " UNION ALL SELECT oid FROM pg_catalog.pg_largeobject_metadata) o(id) WHERE id OPERATOR(pg_catalog.>=) "
    "16384)"
    " OR NOT EXISTS (SELECT FROM pg_catalog.pg_namespace n JOIN pg_catalog.pg_init_privs p"
    " ON p.objoid OPERATOR(pg_catalog.=) n.oid WHERE n.nspname OPERATOR(pg_catalog.=) 'public'"
    " AND n.nspacl OPERATOR(pg_catalog.=) p.initprivs)";
constexpr char kUnlogged[] =
    "SELECT oid::pg_catalog.regclass, pg_catalog.count(*) OVER () FROM pg_catalog.pg_class"
    " WHERE relpersistence OPERATOR(pg_catalog.=) 'u' AND relkind OPERATOR(pg_catalog.=) 'r'"
    " ORDER BY relname LIMIT 3";
constexpr char kNoSuchDatabase[] = "3D000";

std::string UnloggedNote(const Rows& tables, const std::string& database, bool standby) {
  std::string names;
  for (int i = 0; i < tables.size(); ++i) absl::StrAppend(&names, i == 0 ? "" : ", ", tables.view(i, 0));
  if (const int64_t more = tables.number(0, 1) - tables.size(); more > 0)
    absl::StrAppend(&names, " and ", more, " more");
  return absl::StrCat("the rows of unlogged tables in the database \"", database, "\" (", names,
                      "): ", standby ? "a standby" : "a restored copy",
                      " does not have them; if they matter, use ALTER TABLE ... SET LOGGED");
}

std::string Conninfo(const ServerLogin& server, const std::string& database) {
  return absl::StrCat("host='", server.host, "' port=", server.port, " user='", server.user, "' dbname='",
                      EscapeDatabaseName(database), "' application_name='mainstay dump'");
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
  if (absl::IsInvalidArgument(result.status()))
    return absl::UnimplementedError(absl::StrCat(what, ": ", kOldShim));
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
  canceller_.Cancel();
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

absl::StatusOr<Rows> MakeDump::Ask(const std::string& database, const char* sql, int major) {
  engine::postgres::ConnectOptions login = ConnectTo(options_.server, false);
  for (auto& [key, value] : login) {
    if (key == "dbname") value = database;
    // Names of databases are bytes in any encoding, and only those bytes connect to them.
    if (key == "client_encoding") value = "SQL_ASCII";
    if (key == "options") value += engine::postgres::SuperuserOptions(major);
  }
  engine::postgres::Connection session(&canceller_);
  MAINSTAY_RETURN_IF_ERROR(session.Connect(login, BootClock().Now() + kQuestion));
  return session.Query(sql, {}, BootClock().Now() + kQuestion);
}

absl::StatusOr<std::vector<MakeDump::Database>> MakeDump::ListDatabases(DumpInfo* info) {
  const int major = info->server_version / 10000;
  MAINSTAY_ASSIGN_OR_RETURN(const Rows rows, Ask("postgres", kDatabases, major));
  std::vector<Database> out;
  for (int i = 0; i < rows.size(); ++i) {
    const std::string name = rows.text(i, 0);
    if (rows.truth(i, 3) || !rows.truth(i, 2)) {
      info->left_out.push_back(absl::StrCat("the database \"", name, "\": ",
                                            rows.truth(i, 3)
                                                ? "its DROP DATABASE was interrupted"
                                                : "it accepts no connections (ALLOW_CONNECTIONS false)"));
      continue;
    }
    if (name == "template1") {  // while it is dumped, CREATE DATABASE fails on this server
      MAINSTAY_ASSIGN_OR_RETURN(const Rows changed, Ask(name, kChanged, major));
      if (!changed.truth(0, 0)) continue;
    }
    out.push_back({name, static_cast<uint32_t>(rows.number(i, 1))});
  }
  return out;
}

absl::Status MakeDump::AddDatabase(const Database& database, PartWriter* writer, DumpInfo* info) {
  const std::string what = absl::StrCat("the database \"", database.name, "\"");
  const absl::StatusOr<Rows> unlogged = Ask(database.name, kUnlogged, info->server_version / 10000);
  if (engine::postgres::SqlState(unlogged.status()) == kNoSuchDatabase) {
    info->left_out.push_back(what + ": it was dropped or renamed meanwhile");
    return absl::OkStatus();
  }
  if (!unlogged.ok())
    return absl::Status(unlogged.status().code(), absl::StrCat(what, ": ", unlogged.status().message()));
  writer->Begin({DumpStreamName(database.name, database.oid)}, "dumping " + database.name);
  const absl::Status dumped = Dump(shim::Tool::kDump, database.name, writer);
  if (absl::IsUnimplemented(dumped)) {
    info->left_out.push_back(absl::StrCat(what, ": for its name, ", kOldShim));
    shortfall_ =
        absl::FailedPreconditionError(absl::StrCat("the dump ", info->id, " lacks ", info->left_out.back()));
    return absl::OkStatus();
  }
  MAINSTAY_RETURN_IF_ERROR(dumped);
  MAINSTAY_RETURN_IF_ERROR(writer->End());
  info->files.push_back({database.name, writer->streams().back()});
  if (unlogged->size() > 0 && (info->from_standby || options_.restored))
    info->left_out.push_back(UnloggedNote(*unlogged, database.name, info->from_standby));
  return absl::OkStatus();
}

absl::StatusOr<DumpInfo> MakeDump::Run(const ProgressCallback& tell) {
  DumpInfo info;
  MAINSTAY_RETURN_IF_ERROR(CheckRole(&info));
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Database> databases, ListDatabases(&info));
  info.started_ms = UnixMillis();
  info.id = NewId(info.started_ms);
  const std::string folder = DumpFolder(options_.cluster, info.id);
  PartWriter writer(store_, folder, DumpPartName, options_.parts, tell);
  writer.Begin({kGlobals}, "dumping roles and tablespaces");
  MAINSTAY_RETURN_IF_ERROR(Dump(shim::Tool::kDumpall, "postgres", &writer));
  MAINSTAY_RETURN_IF_ERROR(writer.End());
  info.files.push_back({"", writer.streams().back()});
  for (const Database& database : databases) MAINSTAY_RETURN_IF_ERROR(AddDatabase(database, &writer, &info));
  info.ended_ms = UnixMillis();
  MAINSTAY_RETURN_IF_ERROR(CheckParts(store_, folder, DumpPartName, writer.streams()));
  const std::string json = ToJson(info);
  MAINSTAY_RETURN_IF_ERROR(
      store_->PutNew(folder + "done.json", store::Content::OfText(json), BootClock().Now() + kPartPatience));
  return info;
}

}  // namespace mainstay::backup
