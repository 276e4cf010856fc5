// Recovery from a corrupt AOF or RDB file: the files are moved aside while this member resynchronizes from
// the primary. Until the resync is complete they may be the only data left, so the member keeps reporting
// them and a freeze moves them back. They are kept in the folder `damaged` of the data directory, with their
// DataState.
#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/engine/redis/data_dir.h"

namespace mainstay::engine::redis {
namespace {

constexpr size_t kMaxNote = 64 * 1024;

std::string NotePath(const Options& o) { return absl::StrCat(o.data_dir, "/", kDamagedFolder, "/held.json"); }

}  // namespace

// Picks up the damaged files that a previous agent moved aside.
absl::Status DataDir::FindDamaged() {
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
absl::Status DataDir::PutDamagedAside() {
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
  return Save(next);
}

absl::Status DataDir::PutDamagedBack() {
  if (data_.reinit) {
    RemoveData();
    MAINSTAY_RETURN_IF_ERROR(Save(*damaged_));
  }
  MAINSTAY_RETURN_IF_ERROR(PutBack(kDamagedFolder));
  damaged_.reset();
  RescanFolders();
  return absl::OkStatus();
}

void DataDir::DropDamaged() {
  if (!damaged_.has_value()) return;
  damaged_.reset();
  RemoveFolder(kDamagedFolder);
  RescanFolders();
}

// An administrator gave up this member's data (reinit). The files stay until they are deleted by hand.
void DataDir::ForgetDamaged() {
  if (!damaged_.has_value()) return;
  damaged_.reset();
  unlink(NotePath(options_).c_str());
  RescanFolders();
}

}  // namespace mainstay::engine::redis
