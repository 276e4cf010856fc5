#include "agent/backup/verbs/dump_verbs.h"

#include <algorithm>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "agent/backup/verbs/archive_access.h"
#include "agent/ctl/output_format.h"
#include "agent/ctl/progress.h"
#include "agent/ctl/table.h"
#include "lib/backup/postgres/dump_names.h"
#include "lib/backup/postgres/server/make_dump.h"
#include "lib/backup/postgres/upgraded_archives.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"

namespace mainstay::ctl {
namespace {

constexpr char kNoDumpsOfRedis[] =
    "logical dumps are for PostgreSQL; `mainstay restore --to DIR` gives the files of Redis";

size_t Databases(const backup::DumpInfo& dump) {
  return static_cast<size_t>(
      std::count_if(dump.files.begin(), dump.files.end(), [](const auto& f) { return !f.database.empty(); }));
}

std::string DescribeFetched(const backup::DumpInfo& dump, const std::string& dir) {
  std::string out =
      absl::StrCat("The dump ", dump.id, " of ", FormatUtcSeconds(dump.started_ms), " is in ", dir, ".\n");
  std::string commands;
  for (const backup::DumpInfo::File& file : dump.files) {
    if (!file.database.empty() && file.database != file.stream.name)
      absl::StrAppend(&out, backup::DumpFileName(file.stream), " is the database \"",
                      Printable(file.database), "\".\n");
    absl::StrAppend(&commands, "  ", backup::LoadCommand(file), "\n");
  }
  return absl::StrCat(out, LeftOutLines(dump.id, dump.left_out),
                      "In that directory, these commands load it into a new server:\n", commands);
}

void ShowProgress(Progress* progress, const backup::BackupProgress& now) {
  progress->SetActivity(
      absl::StrCat(Printable(now.doing), ": ", Bytes(now.bytes), ", stored as ", Bytes(now.stored_bytes)));
}

}  // namespace

absl::Status DumpAndExpire(const Archive& archive, const DumpSource& source,
                           const std::vector<std::string>& recipients, uint32_t keep,
                           const CommonFlags& common, const Program& program) {
  backup::MakeDump::Options options;
  options.cluster = archive.cluster;
  options.server = source.server;
  options.shim_socket = source.shim_socket;
  options.data_dir = source.data_dir;
  MAINSTAY_ASSIGN_OR_RETURN(options.parts.recipients, backup::ParseRecipients(recipients));
  backup::MakeDump make(options, archive.store.get());
  Progress progress(program, "backup dump");
  const absl::StatusOr<backup::DumpInfo> made =
      make.Run([&](const backup::BackupProgress& now) { ShowProgress(&progress, now); });
  progress.Clear();
  if (!made.ok()) return made.status();
  if (IsMachineReadable(common)) {
    *program.out << FormatMachineReadable(backup::ToJson(*made), common);
  } else {
    *program.out << made->id
                 << (made->left_out.empty() ? " is complete: "
                                            : " is stored, but lacks what is named below: ")
                 << Databases(*made) << " databases, " << Bytes(made->bytes()) << ", stored as "
                 << Bytes(made->stored_bytes()) << "; `mainstay backup fetch` downloads it\n"
                 << LeftOutLines(made->id, made->left_out);
  }
  if (!make.shortfall().ok() || keep == 0) return make.shortfall();
  return ExpireOwnDumps(archive, made->system_id, keep);
}

absl::Status ExpireOwnDumps(const Archive& archive, const std::string& system_id, uint32_t keep) {
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> ids,
                            backup::ReadSystemIds(archive.store.get(), archive.cluster, system_id,
                                                  BootClock().Now() + kListPatience));
  return backup::ExpireDumps(archive.store.get(), archive.cluster, ids, keep, UnixMillis());
}

int RunDump(const BackupFlags& flags, const CommonFlags& common, const Program& program) {
  const std::string verb = "backup dump";
  const absl::StatusOr<Archive> archive = OpenArchive(flags, common, true, program);
  if (!archive.ok()) return FailVerb(verb, archive.status(), program);
  if (archive->of_redis) return FailVerb(verb, absl::InvalidArgumentError(kNoDumpsOfRedis), program);
  const agent::Config& config = *archive->config;
  if (!config.engine->has_dumps)
    return FailVerb(verb, absl::InvalidArgumentError("dumps are for PostgreSQL only"), program);
  const agent::PostgresqlConfig& p = config.postgresql;
  const DumpSource source{
      {p.socket_dir, p.port, p.superuser, p.password_file}, config.shim_socket, p.data_dir};
  const absl::Status done =
      DumpAndExpire(*archive, source, config.backup.recipients, flags.keep, common, program);
  return done.ok() ? kExitOk : FailVerb(verb, done, program);
}

int RunFetch(const BackupFlags& flags, const CommonFlags& common, const Program& program) {
  const std::string verb = "backup fetch";
  const absl::StatusOr<Archive> archive = OpenArchive(flags, common, false, program);
  if (!archive.ok()) return FailVerb(verb, archive.status(), program);
  if (archive->of_redis) return FailVerb(verb, absl::InvalidArgumentError(kNoDumpsOfRedis), program);
  const absl::StatusOr<std::vector<backup::DumpInfo>> dumps =
      backup::ReadDumps(archive->store.get(), archive->cluster, BootClock().Now() + kListPatience);
  if (!dumps.ok()) return FailVerb(verb, dumps.status(), program);
  auto dump = std::find_if(dumps->rbegin(), dumps->rend(),
                           [&](const auto& d) { return flags.backup.empty() || d.id == flags.backup; });
  if (dump == dumps->rend()) {
    const std::string which = flags.backup.empty() ? "" : " " + flags.backup;
    return FailVerb(
        verb,
        absl::NotFoundError(absl::StrCat(
            "there is no dump", which, " of ", archive->cluster, " in ", archive->store->Describe(),
            "; see `mainstay backup list`, or make one: `mainstay backup dump`")),
        program);
  }
  const auto ids = backup::ReadSystemIds(archive->store.get(), archive->cluster, dump->system_id,
                                         BootClock().Now() + kListPatience);
  if (!ids.ok()) return FailVerb(verb, ids.status(), program);
  // The newest of all may be of the data that `mainstay upgrade --undo` has discarded.
  const auto present =
      std::find_if(dump, dumps->rend(), [&](const auto& d) { return d.system_id == ids->back(); });
  if (flags.backup.empty() && present != dumps->rend()) dump = present;
  if (flags.backup.empty() && backup::OwnDumps(*dumps, *ids).size() < dumps->size()) {
    return FailVerb(verb,
                    absl::FailedPreconditionError(absl::StrCat(
                        "several clusters dump to ", archive->cluster, " in ", archive->store->Describe(),
                        "; name the dump that you want: `mainstay backup list` shows them")),
                    program);
  }
  const std::string to = AbsolutePath(flags.to);
  Progress progress(program, verb);
  const absl::Status done =
      backup::FetchDump(archive->store.get(), archive->cluster, *dump, to,
                        [&](const backup::BackupProgress& now) { ShowProgress(&progress, now); });
  progress.Clear();
  if (!done.ok()) return FailVerb(verb, done, program);
  *program.out << DescribeFetched(*dump, to);
  return kExitOk;
}

std::string DumpsTable(const std::vector<backup::DumpInfo>& dumps, const CommonFlags& common,
                       const Program& program) {
  if (dumps.empty()) return "";
  Table table({"DUMP", "TAKEN", "SIZE", "STORED", "DATABASES"}, 4, WidthOf(common));
  for (const backup::DumpInfo& dump : dumps) {
    std::string names;
    for (const backup::DumpInfo::File& file : dump.files)
      if (!file.database.empty())
        absl::StrAppend(&names, names.empty() ? "" : ", ", Printable(file.database));
    table.Add(
        {dump.id, FormatUtcSeconds(dump.started_ms), Bytes(dump.bytes()), Bytes(dump.stored_bytes()), names});
  }
  return absl::StrCat("\n", table.ToString(UseColour(program)),
                      LeftOutLines(dumps.back().id, dumps.back().left_out));
}

}  // namespace mainstay::ctl
