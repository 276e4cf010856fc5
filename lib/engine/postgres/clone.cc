// A clone: pg_basebackup of the primary into <data>.new, made ours, swapped in by rename. The old directory
// stays until the new one streams. Whether to clone, rewind or just follow: Follow() in follow.cc.
#include <errno.h>
#include <stdio.h>

#include <algorithm>
#include <functional>
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/strings.h"
#include "lib/engine/postgres/engine.h"
#include "lib/engine/postgres/names.h"
#include "lib/engine/postgres/progress.h"
#include "lib/engine/postgres/tablespaces.h"
#include "lib/engine/postgres/volumes.h"
#include "lib/engine/postgres/wal_volume.h"

namespace mainstay::engine::postgres {
namespace {

constexpr char kFoldersFile[] = "/mainstay.tablespaces";

}  // namespace

// Whether the leader can be copied here, before anything here is given up for it.
absl::StatusOr<CopyPlan> PostgresEngine::PlanClone(Connection* session, const std::string& system_id,
                                                   MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(shim_.RemoveStale(dir_.New(), deadline));
  MAINSTAY_ASSIGN_OR_RETURN(CopyPlan plan,
                            PlanCopy(session, dir_.path(), options_.member, system_id, deadline));
  if (const std::vector<std::string> mappings = plan.Mappings(); !mappings.empty()) {
    // A shim refuses arguments before it runs anything, and this runs nothing but the version's text.
    shim::ToolRequest request;
    request.tool = shim::Tool::kBasebackup;
    request.args = {"-V"};
    request.args.insert(request.args.end(), mappings.begin(), mappings.end());
    const auto allowed = shim_.RunTool(request, nullptr, deadline);
    if (absl::IsInvalidArgument(allowed.status())) {
      return absl::FailedPreconditionError(absl::StrCat(
          "the tablespace in ", plan.tablespaces.front().at_leader,
          " needs another folder here, which this member's shim refuses: restart the member with "
          "the shim of this version first"));
    }
    if (!allowed.ok()) return allowed.status();
  }
  MAINSTAY_RETURN_IF_ERROR(CheckRoom(plan.room));
  return plan;
}

// Half rewound, the present data can never be started again: they may go first when there is no room beside.
absl::Status PostgresEngine::RemoveUseless(MonoTime deadline) {
  Log(LogLevel::kWarn, "postgres",
      "no room for a clone beside the data that a rewind left half done: removing those first",
      {{"directory", dir_.path()}});
  MAINSTAY_RETURN_IF_ERROR(postmaster_.StopIfRunning(deadline));
  if (rename(dir_.path().c_str(), dir_.New().c_str()) != 0)
    return ErrnoStatus(errno, "putting aside", dir_.path());
  MAINSTAY_RETURN_IF_ERROR(SyncDir(DirName(dir_.path())));
  return shim_.RemoveStale(dir_.New(), deadline);
}

// What stays of a former copy outside of its directory is noted in it, so that it can go with it.
void PostgresEngine::NoteOwnFolders(const std::string& old, const CopyPlan& plan) {
  if (old.empty() || plan.own.empty()) return;
  const absl::Status noted =
      AtomicWriteFile(absl::StrCat(old, kFoldersFile), absl::StrJoin(plan.own, "\n"), {.mode = 0600});
  if (!noted.ok())
    Log(LogLevel::kWarn, "postgres", "the former copy's files in tablespaces' folders will stay: remove them",
        {{"folders", absl::StrJoin(plan.own, ", ")}, {"error", noted}});
}

// Renamed before anything in it goes: the rest of it could not be told from somebody's files.
absl::Status PostgresEngine::RemoveFormer(const std::string& old, MonoTime deadline) {
  if (Exists(dir_.Removed())) return shim_.RemoveStale(dir_.Removed(), deadline);
  const auto folders = ReadFile(absl::StrCat(old, kFoldersFile), 1 << 20);
  // Without a version a former release has begun to remove the directory itself: the folders went before.
  const auto major = DataDir(old, options_.member).Major();
  if (folders.ok() && major.ok()) {
    MAINSTAY_ASSIGN_OR_RETURN(const std::vector<Tablespace> present, LinkedTablespaces(dir_.path()));
    for (const absl::string_view folder : absl::StrSplit(*folders, '\n', absl::SkipEmpty()))
      MAINSTAY_RETURN_IF_ERROR(RemoveCopy(std::string(folder), *major, present, deadline));
  }
  if (const std::string wal = LinkedWal(old); !wal.empty() && wal != LinkedWal(dir_.path()))
    MAINSTAY_RETURN_IF_ERROR(RemoveWal(wal, deadline));
  Log(LogLevel::kInfo, "postgres", "the new data stream: removing the former ones", {{"directory", old}});
  if (rename(old.c_str(), dir_.Removed().c_str()) != 0) return ErrnoStatus(errno, "renaming", old);
  MAINSTAY_RETURN_IF_ERROR(SyncDir(DirName(old)));
  return shim_.RemoveStale(dir_.Removed(), deadline);
}

// Where pg_wal has a volume of its own the clone's goes there, too; "" : into the data directory.
std::string PostgresEngine::WalForClone(MonoTime deadline) {
  absl::StatusOr<std::string> folder = WalFolderForCopy(dir_.path(), deadline);
  if (folder.ok() && !folder->empty()) {
    shim::ToolRequest request;  // as in PlanClone
    request.tool = shim::Tool::kBasebackup;
    request.args = {"-V", absl::StrCat("--waldir=", *folder)};
    if (absl::IsInvalidArgument(shim_.RunTool(request, nullptr, deadline).status()))
      folder = absl::FailedPreconditionError(
          absl::StrCat("the shim allows no files there: start it with `--path ", DirName(*folder), "`"));
  }
  if (folder.ok()) return *folder;
  Log(LogLevel::kWarn, "postgres",
      "the clone has its pg_wal in the data directory, not on the volume of the former one",
      {{"why", folder.status()}});
  return "";
}

absl::Status PostgresEngine::RunBasebackup(const Target& target, const CopyPlan& plan, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(
      const std::string conninfo,
      leader_.Conninfo(target.member, absl::StrCat("mainstay_clone_", options_.member)));
  shim::ToolRequest request;
  request.tool = shim::Tool::kBasebackup;
  request.args = {"-D", dir_.New(), "-d", conninfo, "-X", "stream",
                  "-c", "fast",     "-P", "-w",     "-S", SlotName(options_.member)};
  if (const uint64_t rate = guard_.Active().clone_rate_bytes; rate > 0) {
    request.args.push_back("-r");
    request.args.push_back(absl::StrCat(std::clamp<uint64_t>(rate >> 10, 32, 1048576), "k"));
  }
  const std::vector<std::string> mappings = plan.Mappings();
  request.args.insert(request.args.end(), mappings.begin(), mappings.end());
  if (const std::string wal = WalForClone(deadline); !wal.empty())
    request.args.push_back(absl::StrCat("--waldir=", wal));
  request.passfile = options_.password_file;
  ProgressReader reader;
  const std::string why = target.why.empty() ? "" : absl::StrCat(", because ", target.why);
  board_.Say(absl::StrCat("cloning from ", target.member.name, why));
  const auto on_output = [&](int, absl::string_view text) {
    if (const auto p = reader.Add(text); p.has_value())
      board_.Say(absl::StrCat("cloning from ", target.member.name, ": ", ToText(*p), why));
  };
  const auto result = shim_.RunTool(request, on_output,
                                    std::min(deadline, BootClock().Now() + guard_.Active().clone_timeout));
  board_.Say("");
  if (!result.ok()) return result.status();
  if (!result->ok())
    return absl::InternalError(
        absl::StrCat("pg_basebackup: ", result->Describe(), ": ", Cut(result->err, 300)));
  return absl::OkStatus();
}

absl::Status PostgresEngine::Told(const char* action, const Target& target,
                                  const std::function<absl::Status()>& work) {
  DataWork news;
  news.action = action;
  news.detail = absl::StrCat("from ", target.member.name, " at ", target.member.db_address,
                             target.why.empty() ? "" : ", because ", target.why);
  const MonoTime began = BootClock().Now();
  if (options_.told) options_.told(news);
  news.ended = true;
  news.status = work();
  news.took = BootClock().Now() - began;
  if (options_.told) options_.told(news);
  return news.status;
}

absl::Status PostgresEngine::Clone(Connection* session, const Target& target, const LeaderFacts& facts,
                                   MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(
      Told("database.clone", target, [&] { return CloneInto(session, target, facts, deadline); }));
  return StartAttached(target, deadline);
}

absl::Status PostgresEngine::CloneInto(Connection* session, const Target& target, const LeaderFacts& facts,
                                       MonoTime deadline) {
  absl::StatusOr<CopyPlan> plan = PlanClone(session, facts.system_id, deadline);
  if (absl::IsResourceExhausted(plan.status()) && dir_.Has(Marker::kRewinding)) {
    MAINSTAY_RETURN_IF_ERROR(RemoveUseless(deadline));
    plan = PlanClone(session, facts.system_id, deadline);
  }
  if (!plan.ok()) return KeepPresent(plan.status());
  MAINSTAY_RETURN_IF_ERROR(postmaster_.StopIfRunning(deadline));
  MAINSTAY_RETURN_IF_ERROR(leader_.EnsureSlot(session, deadline));
  MAINSTAY_RETURN_IF_ERROR(RunBasebackup(target, *plan, deadline));
  // Everything that makes it ours before it takes its place: after the swap it is complete.
  MAINSTAY_ASSIGN_OR_RETURN(const std::string nonce, dir_.DrawNonce(dir_.New()));
  MAINSTAY_ASSIGN_OR_RETURN(const RoleState role, leader_.RoleFor(target, nonce));
  MAINSTAY_RETURN_IF_ERROR(conf_.WriteFiles(dir_.New(), role));
  MAINSTAY_RETURN_IF_ERROR(DataDir::WriteStandbySignal(dir_.New()));
  MAINSTAY_RETURN_IF_ERROR(Touch(dir_.New() + "/mainstay.fresh"));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string old, shim_.SwapDataDir(dir_.New(), deadline));
  NoteOwnFolders(old, *plan);
  MAINSTAY_RETURN_IF_ERROR(dir_.Set(Marker::kRewinding, false));
  MAINSTAY_RETURN_IF_ERROR(dir_.Set(Marker::kReinit, false));
  conf_.AdoptRole(role);
  wal_.Remember(0, 0);
  fresh_failures_ = 0;
  Log(LogLevel::kInfo, "postgres", "cloned", {{"from", target.member.name}, {"former data", old}});
  return absl::OkStatus();
}

// A clone turned out to be impossible. Data that an
// administrator asked to be made anew are as good as before.
absl::Status PostgresEngine::KeepPresent(const absl::Status& why) {
  board_.SetProblem(std::string(why.message()));
  const bool impossible = absl::IsResourceExhausted(why) || absl::IsFailedPrecondition(why);
  if (!impossible || !dir_.Has(Marker::kReinit)) return why;
  MAINSTAY_RETURN_IF_ERROR(dir_.Set(Marker::kReinit, false));
  Log(LogLevel::kError, "postgres", "the reinit is given up, the present data go on", {{"why", why}});
  return why;
}

absl::Status PostgresEngine::Reinit(MonoTime deadline) {
  BeginOperation();
  conf_.LoadRole();
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (state.running()) {
    absl::StatusOr<bool> standby = control_.InRecovery(deadline);
    if (SqlState(standby.status()) == kCannotConnectNow) standby = dir_.HasStandbySignal();
    MAINSTAY_RETURN_IF_ERROR(standby.status());
    if (!*standby)
      return absl::FailedPreconditionError("this member is the primary: switch over first, then reinit it");
  } else if (conf_.role().primary && !dir_.Empty()) {
    return absl::FailedPreconditionError(
        "these data were last the primary's: let the member follow another one first, then reinit it");
  }
  // Files that are no data need no such care, and the election, which tries to follow all the time, would interrupt it.
  const bool useless = !dir_.CheckData().ok() && !last_target_.member.name.empty();
  if (const absl::Status possible = useless ? absl::OkStatus() : CanClone(deadline); !possible.ok()) {
    return absl::Status(possible.code(),
                        absl::StrCat("not begun, the present data are kept: ", possible.message()));
  }
  // From here on it counts as empty; the old data stay until the new ones stream.
  MAINSTAY_RETURN_IF_ERROR(dir_.Set(Marker::kReinit, true));
  return postmaster_.StopClean(deadline);
}

// Asks the leader that this member followed last.
absl::Status PostgresEngine::CanClone(MonoTime deadline) {
  Target target = last_target_;
  if (target.member.name.empty()) {
    target.member.name = conf_.role().leader;
    target.member.db_address = AddressIn(conf_.role().primary_conninfo);
    target.epoch = conf_.role().epoch;
  }
  if (target.member.name.empty())
    return absl::UnavailableError("no primary is known to clone from; `mainstay why` tells more");
  MAINSTAY_ASSIGN_OR_RETURN(const std::unique_ptr<Connection> session,
                            leader_.Connect(target.member, deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const LeaderFacts facts, leader_.Ask(session.get(), target, deadline));
  const absl::Status status = PlanClone(session.get(), facts.system_id, deadline).status();
  if (!absl::IsResourceExhausted(status)) return status;
  return absl::ResourceExhaustedError(
      absl::StrCat(status.message(),
                   ". Make room, or give up this copy first, without another one until the clone is done: "
                   "`mainstay fence ",
                   options_.member, "`, remove ", dir_.path(), ", `mainstay unfence ", options_.member, "`"));
}

}  // namespace mainstay::engine::postgres
