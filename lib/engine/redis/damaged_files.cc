// Recovery from a corrupt AOF or RDB file: the files are moved aside while this member resynchronizes from
// the primary. Until the resync is complete they may be the only data left, so the member keeps reporting
// them and a freeze moves them back. They are kept in the folder `damaged` of the data directory, with their
// DataState.
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/redis/engine.h"

namespace mainstay::engine::redis {
namespace {

constexpr size_t kMaxNote = 64 * 1024;

std::string NotePath(const Options& o) { return absl::StrCat(o.data_dir, "/", kDamagedFolder, "/held.json"); }

// Whether the server failed by itself. A SIGKILL, such as the OOM killer's, says nothing about its files.
bool EndedByItself(const shim::State& state) {
  const std::optional<shim::Exited>& exit = state.last_exit;
  if (!exit.has_value() || exit->starts != state.starts || exit->cause != shim::Cause::kUnasked) return false;
  return !exit->clean() && !(WIFSIGNALED(exit->wait_status) && WTERMSIG(exit->wait_status) == SIGKILL);
}

}  // namespace

// Picks up the damaged files that a previous agent moved aside.
absl::Status RedisEngine::FindDamaged() {
  const auto text = ReadFile(NotePath(options_), kMaxNote);
  const auto note = text.ok() ? DecodeDataState(*text) : absl::StatusOr<DataState>(text.status());
  if (!note.ok() || data_.cluster_id.empty()) return absl::OkStatus();
  if (data_.reinit) {
    damaged_ = *note;
  } else if (data_.nonce == note->nonce) {  // the agent died while moving the files
    return PutBack(kDamagedFolder);
  } else {  // the copy is complete
    RemoveFolder(kDamagedFolder);
  }
  return absl::OkStatus();
}

// FindDamaged() can recover from a crash at any step.
absl::Status RedisEngine::PutDamagedAside() {
  // Nothing to keep: either no write was ever acknowledged in these files, or they are a fresh copy that does
  // not load either and the original files are aside already.
  if (data_.reinit || data_.unopened) {
    RemoveData();
    return absl::OkStatus();
  }
  RemoveFolder(kDamagedFolder);  // left from an earlier incident
  MAINSTAY_RETURN_IF_ERROR(MakeDirs(absl::StrCat(options_.data_dir, "/", kDamagedFolder), 0700));
  MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(NotePath(options_), EncodeDataState(data_), {.mode = 0600}));
  if (const absl::Status moved = PutAside(kDamagedFolder); !moved.ok()) {
    MAINSTAY_RETURN_IF_ERROR(PutBack(kDamagedFolder));
    return moved;
  }
  DataState next = data_;
  next.reinit = true;
  damaged_ = data_;
  RescanFolders();
  return SaveDataState(next);
}

absl::Status RedisEngine::TakeDamagedBack(MonoTime deadline) {
  if (!damaged_.has_value()) return absl::OkStatus();
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  control_.Close();
  probe_.Close();
  if (state.running()) MAINSTAY_RETURN_IF_ERROR(shim_.Kill(deadline));  // it holds no data worth keeping
  if (data_.reinit) {
    RemoveData();
    MAINSTAY_RETURN_IF_ERROR(SaveDataState(*damaged_));
  }
  MAINSTAY_RETURN_IF_ERROR(PutBack(kDamagedFolder));
  damaged_.reset();
  RescanFolders();
  return absl::OkStatus();
}

void RedisEngine::DropDamaged() {
  if (!damaged_.has_value()) return;
  damaged_.reset();
  RemoveFolder(kDamagedFolder);
  RescanFolders();
}

// An administrator gave up this member's data (reinit). The files stay until they are deleted by hand.
void RedisEngine::ForgetDamaged() {
  if (!damaged_.has_value()) return;
  damaged_.reset();
  unlink(NotePath(options_).c_str());
  RescanFolders();
}

// Moves visibly damaged files aside, but only once a primary with the data is reachable.
absl::Status RedisEngine::ReplaceDamaged(const Target& target, MonoTime deadline) {
  const std::string problem = InspectFiles().choice.problem;
  const bool foreign = data_.cluster_id != target.cluster_id && !data_.unopened;
  if (problem.empty() || data_.cluster_id.empty() || foreign) return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(AwaitPrimary(target, deadline));
  Log(LogLevel::kWarn, "redis", "the saved data are damaged: resynchronizing from the primary",
      {{"problem", problem}, {"from", target.name}});
  return PutDamagedAside();
}

// Damage in the middle of a file shows only when the server exits while loading it. The files are to blame if
// the server starts without them.
absl::Status RedisEngine::StartForCopy(const Target& target, MonoTime deadline) {
  const absl::Status started = EnsureStarted(deadline);
  if (!absl::IsInternal(started) || data_.cluster_id != target.cluster_id) return started;
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (state.running() || !EndedByItself(state) || InspectFiles().choice.file == SavedFile::kNone)
    return started;
  if (const absl::Status leads = AwaitPrimary(target, deadline); !leads.ok()) return started;
  MAINSTAY_RETURN_IF_ERROR(PutDamagedAside());
  if (const absl::Status without = Start(deadline); !without.ok()) {
    MAINSTAY_RETURN_IF_ERROR(TakeDamagedBack(deadline));
    return started;
  }
  Log(LogLevel::kWarn, "redis", "Redis cannot load its files: resynchronizing from the primary",
      {{"problem", started}, {"from", target.name}});
  return absl::OkStatus();
}

}  // namespace mainstay::engine::redis
