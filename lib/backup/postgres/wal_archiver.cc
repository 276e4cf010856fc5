#include "lib/backup/postgres/wal_archiver.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/backup/marked_object.h"
#include "lib/backup/packer.h"
#include "lib/backup/postgres/unarchived_wal.h"
#include "lib/backup/postgres/wal_histories.h"
#include "lib/backup/postgres/wal_padding.h"
#include "lib/backup/zstd.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/engine/postgres/wal/wal_records.h"

namespace mainstay::backup {
namespace {

using store::Content;

constexpr int kSegmentsATurn = 16;
constexpr Duration kMostPatience = std::chrono::minutes(10);
constexpr uint64_t kSpoolMargin = 1 << 20;
constexpr uint64_t kMaxSpoolNeed = 64 << 20;  // with this much room, the disk is a better bet than memory

// Opens an unnamed spool file; in memory if the disk has no room for `bytes`, when archiving matters most.
UniqueFd OpenSpool(const std::string& dir, uint64_t bytes) {
  UniqueFd fd(open(dir.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600));
  struct statvfs disk {};
  const bool room = fd.valid() && fstatvfs(fd.get(), &disk) == 0 &&
                    disk.f_bavail * disk.f_frsize >= std::min(bytes, kMaxSpoolNeed) + kSpoolMargin;
  // A quota shows only when blocks are allocated.
  if (room && posix_fallocate(fd.get(), 0, kSpoolMargin) == 0 && ftruncate(fd.get(), 0) == 0) return fd;
  return UniqueFd(memfd_create("mainstay-wal", MFD_CLOEXEC));
}

uint64_t RetainedFrom(const PrimaryFacts& facts) {
  uint64_t from = facts.flushed;
  for (const Slot& slot : facts.slots)
    if (!slot.lost) from = std::min(from, slot.restart);
  return from;
}

}  // namespace

ArchiveStatus WalArchiver::status() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return status_;
}

void WalArchiver::WasStandby() {
  was_standby_ = true;
  const std::lock_guard<std::mutex> lock(mutex_);
  status_.complete_ms = status_.uploaded_ms = status_.started_ms = 0;  // of an earlier term
}

absl::Status WalArchiver::Step() {
  for (bool retried = false;;) {
    const int64_t began_ms = UnixMillis();
    const absl::StatusOr<bool> all = ArchiveOnce();
    // Losing a race with a checkpoint is normal: retry once before reporting a failure.
    if (absl::IsAborted(all.status()) && !std::exchange(retried, true)) continue;
    if (absl::IsDeadlineExceeded(all.status())) patience_ = std::min(patience_ * 2, kMostPatience);
    Publish(all.status(), began_ms);  // after each round: with a slow storage the step never ends
    if (!all.ok() || *all) return all.status();
  }
}

void WalArchiver::Publish(const absl::Status& status, int64_t began_ms) {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (status.ok()) status_.failing_ms = 0;
  if (!status.ok() && status_.failing_ms == 0) status_.failing_ms = began_ms;
  status_.active = !slot_.empty();
  status_.archive = info_.id;
  status_.idle = status.ok() && idle_.idle();
  if (status_.active) status_.stored = next_ + tail_;
  if (status_.lineage == nullptr || status_.lineage->current != lineage_.current ||
      status_.lineage->ancestors != lineage_.ancestors)
    status_.lineage = std::make_shared<const engine::postgres::Lineage>(lineage_);
  status_.problem = std::string(status.message());
  if (status_.started_ms == 0) status_.started_ms = began_ms;
}

absl::StatusOr<bool> WalArchiver::ArchiveOnce() {
  MAINSTAY_ASSIGN_OR_RETURN(const PrimaryFacts facts, primary_->Probe(Until()));
  if (!facts.writable) {
    slot_.clear();
    kept_ = true;
    const std::lock_guard<std::mutex> lock(mutex_);
    status_.complete_ms = status_.uploaded_ms = 0;
    return true;
  }
  system_id_ = facts.system_id;
  {  // before the storage is asked: the backlog matters most while that is down
    const std::lock_guard<std::mutex> lock(mutex_);
    status_.flushed = facts.flushed;
    if (slot_.empty()) status_.stored = RetainedFrom(facts);
  }
  MAINSTAY_RETURN_IF_ERROR(ResumeOrBeginArchive(facts, Until()));
  if (check_soon_ || BootClock().Now() >= next_info_check_) MAINSTAY_RETURN_IF_ERROR(CheckInfo(Until()));
  if (check_soon_) MAINSTAY_RETURN_IF_ERROR(ReplaceLost());
  idle_.Scan(facts.flushed, info_.segment, [this](uint64_t start) { return OpenSegment(start); });
  for (int i = 0; next_ + info_.segment <= facts.flushed; ++i) {
    if (i == kSegmentsATurn) return false;  // recheck that this is still the primary
    MAINSTAY_RETURN_IF_ERROR(StoreSegment(Until()));
  }
  const bool uploads = !idle_.UploadCanWait(next_ + tail_) && next_ + tail_ < facts.flushed;
  if (uploads) MAINSTAY_RETURN_IF_ERROR(StoreTail(facts, Until()));
  CleanTails(Until());
  if (kept_ && !options_.kept_dir.empty()) RemoveUnarchivedWal(options_.kept_dir);
  kept_ = false;
  const std::lock_guard<std::mutex> lock(mutex_);
  status_.complete_ms = facts.unix_ms;
  if (uploads) status_.uploaded_ms = facts.unix_ms;  // only a tail's name tells a restore the time
  return true;
}

// ---- segments ----

std::string WalArchiver::FileOf(uint64_t segment_start) const {
  const uint32_t timeline = TimelineOfSegment(lineage_, segment_start, info_.segment);
  return engine::postgres::WalFileName(timeline, segment_start, info_.segment);
}

// NotFound: the file is missing, or is a recycled one with stale content.
absl::StatusOr<UniqueFd> WalArchiver::OpenSegment(uint64_t start) const {
  absl::Status missing;
  for (const std::string& dir : {options_.wal_dir, options_.kept_dir}) {
    if (dir.empty()) continue;
    const std::string path = absl::StrCat(dir, "/", FileOf(start));
    UniqueFd fd(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
    if (!fd.valid() && errno != ENOENT) return ErrnoStatus(errno, "opening", path);
    if (fd.valid() && HasPage(fd.get(), 0, start)) return fd;
    missing.Update(absl::NotFoundError(absl::StrCat(path, " is missing or was recycled")));
  }
  return missing;
}

absl::StatusOr<UniqueFd> WalArchiver::Compress(int segment_fd, uint64_t start, uint64_t from, uint64_t to,
                                               uint64_t* size) const {
  UniqueFd spool = OpenSpool(options_.spool_dir, to - from);
  *size = 0;
  std::optional<AgeMark> mark;
  if (!options_.recipients.empty() && to - from == info_.segment) {
    MAINSTAY_ASSIGN_OR_RETURN(mark, MarkOfContent(Content::OfFile(segment_fd, info_.segment)));
  }
  Packer out(
      options_.recipients,
      [&](absl::string_view piece) {
        *size += piece.size();
        return WriteFd(spool.get(), piece, "the compressed WAL");
      },
      mark);
  const Content segment = Content::OfFile(segment_fd, to);
  std::string piece;
  for (uint64_t at = from; at < to; at += piece.size()) {
    MAINSTAY_RETURN_IF_ERROR(segment.Read(at, store::kCopyStep, &piece));
    MAINSTAY_RETURN_IF_ERROR(out.Write(piece));
  }
  MAINSTAY_RETURN_IF_ERROR(out.Finish());
  // The slot retains the file, but if the slot was lost meanwhile, the server may have recycled it.
  if (!HasPage(segment_fd, 0, start)) return absl::AbortedError("the segment was removed while it was read");
  return spool;
}

// Ok: the object decompresses to just this segment. Another version of zstd may have written other bytes.
absl::Status WalArchiver::SameContent(const std::string& object, int segment_fd, MonoTime deadline) {
  const Content segment = Content::OfFile(segment_fd, info_.segment);
  if (!options_.recipients.empty()) return HasContent(store_, object, segment, deadline);
  uint64_t at = 0;
  std::string mine;
  Decompressor theirs([&](absl::string_view piece) {
    if (piece.size() > info_.segment - at) return absl::AlreadyExistsError("it is longer");
    MAINSTAY_RETURN_IF_ERROR(segment.Read(at, piece.size(), &mine));
    at += piece.size();
    return mine == piece ? absl::OkStatus() : absl::AlreadyExistsError("its content differs");
  });
  const store::Sink sink = [&](absl::string_view piece) { return theirs.Write(piece); };
  MAINSTAY_RETURN_IF_ERROR(store_->Get(object, {}, sink, deadline));
  MAINSTAY_RETURN_IF_ERROR(theirs.Finish());
  return at == info_.segment ? absl::OkStatus() : absl::AlreadyExistsError("it is shorter");
}

// Advances the slot. A copy that a standby made during a storage outage may be ahead already, and the server
// refuses to move a slot back.
absl::Status WalArchiver::Confirm(uint64_t to, MonoTime deadline) {
  if (to <= slot_at_) return absl::OkStatus();
  MAINSTAY_RETURN_IF_ERROR(primary_->AdvanceSlot(slot_, to, deadline));
  slot_at_ = to;
  const std::lock_guard<std::mutex> lock(mutex_);
  status_.stored = to;
  return absl::OkStatus();
}

absl::Status WalArchiver::StoreSegment(MonoTime deadline) {
  const std::string file = FileOf(next_);
  absl::StatusOr<UniqueFd> segment = OpenSegment(next_);
  if (absl::IsNotFound(segment.status())) {
    // After a restart the slot is at its last checkpointed position, so this segment may be stored already.
    MAINSTAY_ASSIGN_OR_RETURN(const std::optional<uint64_t> stored, FirstStored(next_, deadline));
    if (!stored)
      return GiveUp(absl::StrCat(file, " is no longer on this member's disk and was not stored"), deadline);
    next_ = *stored;
    return FinishSegment(deadline);
  }
  if (!segment.ok()) return segment.status();
  MAINSTAY_ASSIGN_OR_RETURN(segment, WithoutPadding(*std::move(segment), next_, info_.segment, [&] {
                              return OpenSpool(options_.spool_dir, info_.segment);
                            }));
  uint64_t size = 0;
  MAINSTAY_ASSIGN_OR_RETURN(const UniqueFd spool, Compress(segment->get(), next_, 0, info_.segment, &size));
  const std::string object = info_.Folder() + Encrypted(SegmentObject(file));
  const MonoTime began = BootClock().Now();
  absl::Status stored = store_->PutNew(object, Content::OfFile(spool.get(), size), deadline);
  if (stored.ok()) patience_ = std::max(options_.patience, 2 * (BootClock().Now() - began));
  if (absl::IsAlreadyExists(stored)) stored = SameContent(object, segment->get(), deadline);
  if (absl::IsAlreadyExists(stored) || absl::IsDataLoss(stored))
    return GiveUp(absl::StrCat(object, " is there with other content: ", stored.message()), deadline);
  MAINSTAY_RETURN_IF_ERROR(stored);
  MAINSTAY_RETURN_IF_ERROR(CheckVolumeMounted(object, deadline));
  return FinishSegment(deadline);
}

absl::Status WalArchiver::FinishSegment(MonoTime deadline) {
  MAINSTAY_RETURN_IF_ERROR(Confirm(next_ + info_.segment, deadline));
  if (tail_ > 0) old_tails_.push_back(TailFolder(FileOf(next_)));
  next_ += info_.segment;
  tail_ = 0;
  tails_.clear();
  return absl::OkStatus();
}

// ---- the segment that is being written ----

// Merges two pieces of the same level into one, like a binary counter. So each byte is uploaded only a few
// times, and a few objects hold the whole tail.
absl::Status WalArchiver::StoreTail(const PrimaryFacts& facts, MonoTime deadline) {
  const uint64_t to = facts.flushed - next_;
  Tail tail{tail_, 0, ""};
  size_t kept = tails_.size();
  while (kept > 0 && tails_[kept - 1].level == tail.level) {
    tail.from = tails_[--kept].from;
    ++tail.level;
  }
  const absl::StatusOr<UniqueFd> segment = OpenSegment(next_);
  if (absl::IsNotFound(segment.status()))
    return GiveUp("the segment that is being written cannot be found", deadline);
  if (!segment.ok()) return segment.status();
  uint64_t size = 0;
  MAINSTAY_ASSIGN_OR_RETURN(const UniqueFd spool, Compress(segment->get(), next_, tail.from, to, &size));
  tail.object = info_.Folder() + Encrypted(TailObject(FileOf(next_), tail.from, to, facts.unix_ms));
  MAINSTAY_RETURN_IF_ERROR(store_->PutNew(tail.object, Content::OfFile(spool.get(), size), deadline));
  MAINSTAY_RETURN_IF_ERROR(CheckVolumeMounted(tail.object, deadline));
  tail_ = to;
  idle_.Uploaded();
  for (size_t i = kept; i < tails_.size(); ++i)
    store_->Delete(tails_[i].object, deadline).IgnoreError();  // an undeletable piece does no harm
  tails_.resize(kept);
  tails_.push_back(std::move(tail));
  return Confirm(facts.flushed, deadline);
}

absl::StatusOr<std::string> WalArchiver::FindLostTail() {
  // Names sort by offset, so one page has them all, unless the storage keeps replaced pieces.
  std::vector<store::ObjectInfo> page;
  for (const Tail& tail : tails_) {
    const auto is_it = [&tail](const store::ObjectInfo& object) { return object.name == tail.object; };
    if (std::any_of(page.begin(), page.end(), is_it)) continue;
    const std::string just_before = tail.object.substr(0, tail.object.size() - 1);
    MAINSTAY_ASSIGN_OR_RETURN(
        page, store_->List({info_.Folder() + TailFolder(FileOf(next_)), just_before}, Until()));
    if (std::none_of(page.begin(), page.end(), is_it)) return tail.object;
  }
  return "";
}

// pg_wal still has both, so their loss leaves no gap.
absl::Status WalArchiver::ReplaceLost() {
  MAINSTAY_ASSIGN_OR_RETURN(std::string lost, FindLostTail());
  if (!lost.empty()) {
    tail_ = 0;
    tails_.clear();
    idle_.Reset();
    old_tails_.push_back(TailFolder(FileOf(next_)));
  }
  if (lineage_.current > 1) {
    const std::string history = info_.Folder() + HistoryObject(lineage_.current);
    MAINSTAY_ASSIGN_OR_RETURN(const std::vector<store::ObjectInfo> found,
                              store_->List({history, "", 1}, Until()));
    if (found.empty()) {
      lost = history;
      MAINSTAY_RETURN_IF_ERROR(
          StoreHistories(store_, info_, options_.wal_dir, lineage_.current, Until()).status());
    }
  }
  if (!lost.empty())
    Log(LogLevel::kWarn, "backup", "the storage has lost an object; storing its WAL again",
        {{"object", lost}});
  check_soon_ = false;
  return absl::OkStatus();
}

// Deletes the tails of completed segments, but only once a later tail exists: the newest tail records until
// when the archive is complete.
void WalArchiver::CleanTails(MonoTime deadline) {
  if (tail_ == 0) return;
  for (const std::string& folder : old_tails_) {
    const auto objects = store_->List({.prefix = info_.Folder() + folder}, deadline);
    if (!objects.ok()) return;
    for (const store::ObjectInfo& object : *objects) {
      const bool current = std::any_of(tails_.begin(), tails_.end(),
                                       [&](const Tail& tail) { return tail.object == object.name; });
      // A storage that refuses one refuses all. They do no harm, and retention reports it if they stay.
      if (!current && !store_->Delete(object.name, deadline).ok()) break;
    }
  }
  old_tails_.clear();
}

}  // namespace mainstay::backup
