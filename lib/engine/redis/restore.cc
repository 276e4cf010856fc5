// Replaces the data by restored ones, in a running cluster or for a new one. Only the server can tell whether
// it loads them, so the former files wait in kSwapFolder until it has. Whoever finds that folder puts them
// back: a crash at any step leaves the former data or the restored ones, never a mix.
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/common/restore_note.h"
#include "lib/engine/redis/conf/conf.h"
#include "lib/engine/redis/data/replay_check.h"
#include "lib/engine/redis/data/restored.h"
#include "lib/engine/redis/engine.h"
#include "lib/engine/redis/info/memory_budget.h"

namespace mainstay::engine::redis {
namespace {

constexpr char kSwapFolder[] = "replacing";
constexpr char kSwapState[] = "state.json";  // the former DataState; written once all former files are aside

absl::Status Rename(const std::string& from, const std::string& to) {
  if (rename(from.c_str(), to.c_str()) != 0 && errno != ENOENT) return ErrnoStatus(errno, "moving", from);
  return SyncDir(DirName(to));
}

// What `status` is to say of the loaded data. `prepared`: what the restore found before. A new cluster has no
// former data to return to, so it takes these even if their keys do not add up.
absl::StatusOr<std::string> CheckLoaded(const Info& loaded, int64_t keys, bool bootstrap,
                                        const std::string& prepared) {
  const absl::Status counted = CheckKeyCount(loaded, keys);
  if (!bootstrap) MAINSTAY_RETURN_IF_ERROR(counted);
  std::vector<std::string> lacks;
  if (!prepared.empty()) lacks.push_back(prepared);
  for (const absl::Status& checked : {counted, CheckReplay(loaded)})
    if (!checked.ok()) lacks.push_back(absl::StrCat("It failed a check: ", checked.message()));
  return absl::StrJoin(lacks, ". ");
}

}  // namespace

bool DataDir::Swapping() const { return access(PathOf(kSwapFolder).c_str(), F_OK) == 0; }

absl::Status DataDir::BeginSwap() {
  const std::string restored = PathOf(kRestoredFolder) + "/";
  MAINSTAY_RETURN_IF_ERROR(PutAside(kSwapFolder));
  MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(PathOf(kSwapFolder) + "/" + kSwapState, EncodeDataState(data_)));
  MAINSTAY_RETURN_IF_ERROR(Rename(restored + kRestoredNote, PathOf(kRestoredNote)));
  MAINSTAY_RETURN_IF_ERROR(Rename(restored + kSingleAof, restored + AofName(guard_.Active())));
  return PutBack(kRestoredFolder);
}

absl::Status DataDir::CommitSwap(const DataState& next) {
  const std::string former = absl::StrCat(kBeforeRestore, UnixMillis());
  MAINSTAY_RETURN_IF_ERROR(Save(next));
  MAINSTAY_RETURN_IF_ERROR(Rename(PathOf(kSwapFolder), PathOf(former)));
  if (!HoldData(ReadAofFiles(PathOf(former), AofName(guard_.Active())), ReadRdbFile(PathOf(former))))
    RemoveFolder(former);
  RescanFolders();
  return absl::OkStatus();
}

absl::Status DataDir::UndoSwap() {
  const std::string path = PathOf(kSwapFolder) + "/" + kSwapState;
  const absl::StatusOr<std::string> text = ReadFile(path, 1 << 20);
  if (!absl::IsNotFound(text.status())) {
    MAINSTAY_RETURN_IF_ERROR(text.status());
    MAINSTAY_ASSIGN_OR_RETURN(const DataState former, DecodeDataState(*text));
    RemoveData();
    RemoveEntry(kRestoredNote);
    RemoveFolder(kRestoredFolder);
    MAINSTAY_RETURN_IF_ERROR(SyncDir(options_.data_dir));
    MAINSTAY_RETURN_IF_ERROR(Save(former));
    if (unlink(path.c_str()) != 0) return ErrnoStatus(errno, "removing", path);
    MAINSTAY_RETURN_IF_ERROR(SyncDir(DirName(path)));
  }
  return PutBack(kSwapFolder);
}

// Every operation begins with it, so none meets a half-done swap.
absl::Status RedisEngine::LoadData(MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(dir_.Load());
  if (!dir_.Swapping()) return absl::OkStatus();
  Log(LogLevel::kWarn, "redis", "a restore did not finish: the former data are put back");
  server_.Disconnect();
  MAINSTAY_RETURN_IF_ERROR(shim_.Kill(deadline));
  return dir_.UndoSwap();
}

absl::StatusOr<RestoredNote> RedisEngine::CheckRestored(MonoTime deadline) {
  absl::StatusOr<RestoredNote> note = ReadRestoredNote(dir_.PathOf(kRestoredFolder));
  if (absl::IsNotFound(note.status()))
    return absl::FailedPreconditionError(
        absl::StrCat("no restored data are ready on ", options_.member,
                     ": run `mainstay restore --in-place` where this agent runs, beside the primary"));
  MAINSTAY_RETURN_IF_ERROR(note.status());
  MAINSTAY_ASSIGN_OR_RETURN(const Info info, server_.FetchInfo(deadline));
  MAINSTAY_RETURN_IF_ERROR(CheckCanLoad(KindOf(info), note->writers));
  // While it loads, the server ignores a SELECT that fails, and writes into another database.
  MAINSTAY_ASSIGN_OR_RETURN(const Reply reply, server_.Ask({"CONFIG", "GET", "databases"}, deadline));
  int64_t databases = 0;
  if (reply.items.size() == 2 && absl::SimpleAtoi(reply.items[1].text, &databases) &&
      databases >= note->databases)
    return note;
  return absl::FailedPreconditionError(absl::StrCat("the backup uses ", note->databases,
                                                    " databases, and this server has ", databases,
                                                    ": raise redis.parameters.databases"));
}

absl::Status RedisEngine::FindRestored(const std::string& prepared_by, MonoTime deadline) {
  BeginOperation();
  MAINSTAY_RETURN_IF_ERROR(LoadData(deadline));
  if (const auto loaded = ReadRestoredNote(options_.data_dir);
      loaded.ok() && loaded->request == prepared_by) {
    // After a restart, a replica with the former data may win the election.
    const absl::StatusOr<Info> info = server_.FetchInfo(deadline);
    if (info.ok() && info->server && info->server->run_id == loaded->run_id && info->replication &&
        info->replication->role == Role::kPrimary)
      return absl::AlreadyExistsError("the restored data are in place");
    return absl::FailedPreconditionError(
        "the server lost its role after it had loaded the restored data, so the cluster may have the former "
        "ones: restore again");
  }
  MAINSTAY_ASSIGN_OR_RETURN(const RestoredNote note, CheckRestored(deadline));
  if (prepared_by.empty() || note.request == prepared_by) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "another restore has replaced the prepared data; nothing was changed, try again");
}

// The memory may hold the only copy, and the save at a shutdown is cut off after redis.stop_timeout.
absl::Status RedisEngine::SaveAndStop(MonoTime deadline) {
  board_.SetActivity("saving the data from before the restore");
  MAINSTAY_ASSIGN_OR_RETURN(Info info, server_.FetchInfo(deadline));
  const PersistenceFacts facts = info.persistence.value_or(PersistenceFacts{});
  if (!facts.aof || !facts.aof_write_ok || data_.aof_age != AofAge::kCurrent) {
    MAINSTAY_RETURN_IF_ERROR(SaveSnapshot(deadline));
    MAINSTAY_ASSIGN_OR_RETURN(info, server_.FetchInfo(deadline));
  }
  position_.NoteStop(info);
  MAINSTAY_RETURN_IF_ERROR(server_.Ask({"CONFIG", "SET", "save", ""}, deadline).status());
  return server_.Stop(deadline);
}

// Leaves the server closed. `next`: whose data they are from now on.
absl::Status RedisEngine::PutRestored(DataState next, bool bootstrap, MonoTime deadline) {
  MAINSTAY_ASSIGN_OR_RETURN(const FileLock lock,
                            FileLock::Acquire(RestoreLockPath(options_.data_dir), BootClock().Now()));
  MAINSTAY_RETURN_IF_ERROR(EnsureStarted(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(RestoredNote note, CheckRestored(deadline));
  MAINSTAY_ASSIGN_OR_RETURN(const std::string prepared, RestoreNoteText(dir_.PathOf(kRestoredFolder)));
  position_.NoteClosed();
  const absl::Status stopped = SaveAndStop(deadline);
  board_.SetActivity("");
  MAINSTAY_RETURN_IF_ERROR(stopped);
  MAINSTAY_RETURN_IF_ERROR(dir_.BeginSwap());
  if (const absl::Status started = StartOnce(true, deadline); !started.ok())
    return absl::Status(
        started.code(),
        absl::StrCat("the restored data were not loaded, and the former ones stay: ", started.message(),
                     ". Check the server's log and memory, and redis.start_timeout"));
  MAINSTAY_ASSIGN_OR_RETURN(const Info info, server_.FetchInfo(deadline));
  const MemoryFacts memory = info.memory.value_or(MemoryFacts{});
  MAINSTAY_ASSIGN_OR_RETURN(const std::string lacks, CheckLoaded(info, note.keys, bootstrap, prepared));
  MAINSTAY_RETURN_IF_ERROR(CheckFits(memory));
  // Otherwise a full cache would pass for data that are too large for the default maxmemory.
  if (const int64_t most = settings_.Budget().maxmemory; RestoredFit(memory.used, most))
    next.maxmemory = most;
  next.run_id = note.run_id = info.server.value_or(ServerFacts{}).run_id;
  next.keys = info.keys.value_or(0) > 0;
  next.loaded = SavedFile::kAof;
  next.aof_reach = {next.term, ToPosition(0)};
  MAINSTAY_RETURN_IF_ERROR(WriteRestoredNote(options_.data_dir, note));
  MAINSTAY_RETURN_IF_ERROR(WriteRestoreNote(options_.data_dir, lacks, UnixMillis()));
  MAINSTAY_RETURN_IF_ERROR(dir_.CommitSwap(next));
  if (!lacks.empty()) Log(LogLevel::kError, "redis", "the restored data may be incomplete", {{"why", lacks}});
  losses_.OnHandover(true);  // what the restore discards is no loss of a failover
  upkeep_.ReviewSoon();
  upkeep_.ReviewIfDue(deadline);
  Log(LogLevel::kWarn, "redis", "point-in-time restore applied", {{"keys", info.keys.value_or(0)}});
  return absl::OkStatus();
}

absl::Status RedisEngine::BootstrapByRestore(const DataState& next, MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(EnsureStarted(deadline));  // the restore asks it for its version and settings
  const absl::Status fetched = options_.restore([&](const std::string& activity) {
    board_.SetActivity(activity);
    return canceller_.Sleep(std::chrono::milliseconds(50), deadline);
  });
  board_.SetActivity("");
  MAINSTAY_RETURN_IF_ERROR(fetched);
  return PutRestored(next, /*bootstrap=*/true, deadline);
}

}  // namespace mainstay::engine::redis
