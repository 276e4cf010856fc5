// Files with which the server does not start, while this member copies the primary in their place. Until the
// copy is complete they may be the only data that are left: the member goes on telling of them, and a freeze
// puts them back. They lie in the folder `damaged` of the data directory, beside a note of what was known of them.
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

// One that was killed, as by the kernel when memory is short, tells nothing of its files.
bool EndedByItself(const shim::State& state) {
  const std::optional<shim::Exited>& exit = state.last_exit;
  if (!exit.has_value() || exit->starts != state.starts || exit->cause != shim::Cause::kUnasked) return false;
  return !exit->clean() && !(WIFSIGNALED(exit->wait_status) && WTERMSIG(exit->wait_status) == SIGKILL);
}

}  // namespace

// What an agent before this one left.
absl::Status RedisEngine::FindDamaged() {
  const auto text = ReadFile(NotePath(options_), kMaxNote);
  const auto note = text.ok() ? DecodeDataState(*text) : absl::StatusOr<DataState>(text.status());
  if (!note.ok() || data_.cluster_id.empty()) return absl::OkStatus();
  if (data_.reinit) {
    damaged_ = *note;
  } else if (data_.nonce == note->nonce) {  // it ended while it moved them
    return PutBack(kDamagedFolder);
  } else {  // the copy is complete
    RemoveFolder(kDamagedFolder);
  }
  return absl::OkStatus();
}

// A crash at any step leaves what FindDamaged() understands.
absl::Status RedisEngine::PutDamagedAside() {
  // Nothing was ever acknowledged in these; or they are a copy that does not load either, and what it was to
  // replace is there already.
  if (data_.reinit || data_.unopened) {
    RemoveData();
    return absl::OkStatus();
  }
  RemoveFolder(kDamagedFolder);  // of an earlier time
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
  if (state.running()) MAINSTAY_RETURN_IF_ERROR(shim_.Kill(deadline));  // it has nothing that counts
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

// An administrator gave this member's data up. The files stay until somebody deletes them.
void RedisEngine::ForgetDamaged() {
  if (!damaged_.has_value()) return;
  damaged_.reset();
  unlink(NotePath(options_).c_str());
  RescanFolders();
}

// Files with which the server would not start are of no use beside a primary that has the data.
absl::Status RedisEngine::ReplaceDamaged(const Target& target, MonoTime deadline) {
  const std::string problem = InspectFiles().choice.problem;
  const bool foreign = data_.cluster_id != target.cluster_id && !data_.unopened;
  if (problem.empty() || data_.cluster_id.empty() || foreign) return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(AwaitLeader(target, deadline));
  Log(LogLevel::kWarn, "redis", "the saved data are damaged: they are copied again",
      {{"problem", problem}, {"from", target.name}});
  return PutDamagedAside();
}

// Only the server sees damage in the middle of a file, and ends. It is the files when it starts without them.
absl::Status RedisEngine::StartForCopy(const Target& target, MonoTime deadline) {
  const absl::Status started = EnsureStarted(deadline);
  if (!absl::IsInternal(started) || data_.cluster_id != target.cluster_id) return started;
  MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim_.GetState(deadline));
  if (state.running() || !EndedByItself(state) || InspectFiles().choice.file == SavedFile::kNone)
    return started;
  if (const absl::Status leads = AwaitLeader(target, deadline); !leads.ok()) return started;
  MAINSTAY_RETURN_IF_ERROR(PutDamagedAside());
  if (const absl::Status without = Start(deadline); !without.ok()) {
    MAINSTAY_RETURN_IF_ERROR(TakeDamagedBack(deadline));
    return started;
  }
  Log(LogLevel::kWarn, "redis", "the server does not start with the saved data: they are copied again",
      {{"problem", started}, {"from", target.name}});
  return absl::OkStatus();
}

}  // namespace mainstay::engine::redis
