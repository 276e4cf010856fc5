// The bytes of WalFeed: reads pieces from the storage, compares them with pg_wal, and writes them there.
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "lib/backup/postgres/wal_feed.h"
#include "lib/backup/postgres/wal_histories.h"
#include "lib/backup/zstd.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/datadir/volumes.h"
#include "lib/engine/postgres/wal/wal_records.h"
#include "lib/engine/postgres/wal/wal_scan.h"

namespace mainstay::backup {
namespace {

constexpr Duration kPiecePatience = std::chrono::minutes(2);
// Enough to hold a commit with its time, which no other server can have written.
constexpr uint64_t kLeastCompared = 64 << 10;
constexpr uint64_t kSegmentsKeptFree = 4;  // for the server

uint64_t EndOfPiece(const WalObject& piece, uint64_t segment) {
  return piece.start + (piece.kind == WalObject::Kind::kTail ? piece.to : segment);
}

absl::Status WriteAt(int fd, uint64_t offset, absl::string_view bytes, const std::string& path) {
  if (lseek(fd, static_cast<off_t>(offset), SEEK_SET) < 0) return ErrnoStatus(errno, "seeking in", path);
  return WriteFd(fd, bytes, path);
}

absl::Status Allocate(const std::string& path, int flags, uint64_t size, UniqueFd* fd) {
  fd->reset(open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW | flags, 0600));
  if (!fd->valid()) return ErrnoStatus(errno, "creating", path);
  const int error = posix_fallocate(fd->get(), 0, static_cast<off_t>(size));
  return error == 0 ? absl::OkStatus() : ErrnoStatus(error, "lengthening", path);
}

}  // namespace

// `take` gets each part with its position in the log. Damage may show only after the last one.
absl::Status WalFeed::Read(const ArchiveInfo& info, const WalObject& piece,
                           absl::FunctionRef<absl::Status(uint64_t, absl::string_view)> take) {
  const std::string object = info.Folder() + ObjectOf(piece, info.segment);
  const uint64_t end = EndOfPiece(piece, info.segment);
  uint64_t at = piece.start + piece.from;
  Decompressor plain([&](absl::string_view bytes) {
    if (bytes.size() > end - at) return absl::DataLossError("it is longer than its name says");
    at += bytes.size();
    return take(at - bytes.size(), bytes);
  });
  absl::Status status = store_->Get(
      object, {}, [&](absl::string_view bytes) { return plain.Write(bytes); },
      BootClock().Now() + kPiecePatience);
  if (status.ok()) status = plain.Finish();
  if (status.ok() && at != end) status = absl::DataLossError("it is shorter than its name says");
  if (absl::IsNotFound(status) && piece.kind == WalObject::Kind::kTail)
    return absl::AbortedError("a longer piece has replaced " + object);
  return WithObjectName(status, object);
}

// Compares the end of the local WAL, as far as both sides still have it.
absl::StatusOr<WalFeed::Overlap> WalFeed::CompareBytes(const Known& archive, MonoTime deadline) {
  const uint64_t segment = archive.info.segment, first = fit_.local - std::min(fit_.local, kLeastCompared);
  Overlap out{.until = archive.info.begin};
  for (uint64_t start = std::max(archive.info.begin, first - first % segment); start < fit_.local;
       start += segment) {
    const std::string name =
        engine::postgres::WalFileName(TimelineOfSegment(fit_.lineage, start, segment), start, segment);
    const std::string path = absl::StrCat(options_.wal_dir, "/", name);
    const UniqueFd fd(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
    if (!fd.valid() && (errno != ENOENT || start + segment > fit_.local))
      return ErrnoStatus(errno, "opening", path);
    MAINSTAY_ASSIGN_OR_RETURN(const WalChain chain, ChainFrom(archive, start, start + 1, deadline));
    if (!chain.segments.empty()) out.until = chain.end;
    if (!fd.valid()) continue;
    const store::Content file = store::Content::OfFile(fd.get(), segment);
    engine::postgres::WalScan scan(segment, UINT64_MAX, INT64_MAX);
    uint64_t differs_at = UINT64_MAX;
    std::string own;
    const auto compare = [&](uint64_t at, absl::string_view bytes) {
      scan.Write(at, bytes);
      if (at >= std::min(fit_.local, differs_at)) return absl::OkStatus();
      MAINSTAY_RETURN_IF_ERROR(
          file.Read(at - start, std::min<uint64_t>(bytes.size(), fit_.local - at), &own));
      const auto other = std::mismatch(own.begin(), own.end(), bytes.begin()).first;
      if (other != own.end()) differs_at = at + static_cast<uint64_t>(other - own.begin());
      return absl::OkStatus();
    };
    for (const WalObject& piece : chain.segments)
      MAINSTAY_RETURN_IF_ERROR(Read(archive.info, piece, compare));
    scan.Finish();
    // After a switch the archive has zeros (wal_padding.h).
    out.differs = out.differs || differs_at < (scan.switched() == 0 ? UINT64_MAX : scan.switched());
  }
  return out;
}

// The server counts up while it finds a history, and must not stop at an abandoned one. So the newest comes first.
absl::Status WalFeed::WriteHistories(const Known& archive, MonoTime deadline) {
  for (uint32_t timeline = archive.lineage.current; timeline > fit_.lineage.current; --timeline) {
    absl::StatusOr<std::string> text = store::GetText(store_, archive.info.Folder() + HistoryObject(timeline),
                                                      engine::postgres::kMaxHistoryBytes, deadline);
    if (absl::IsNotFound(text.status())) text = HistoryBefore(archive.lineage, timeline);  // before its begin
    MAINSTAY_RETURN_IF_ERROR(text.status());
    const std::string path = absl::StrFormat("%s/%08X.history", options_.wal_dir, timeline);
    MAINSTAY_RETURN_IF_ERROR(options_.guard([&] { return AtomicWriteFile(path, *text, {.mode = 0600}); }));
  }
  return absl::OkStatus();
}

absl::StatusOr<UniqueFd> WalFeed::CreateTemporary() const {
  MAINSTAY_RETURN_IF_ERROR(
      engine::postgres::CheckRoom({{options_.wal_dir, (1 + kSegmentsKeptFree) * reading_.segment}}));
  const std::string path = options_.wal_dir + kFeedTemporary;
  UniqueFd fd;
  MAINSTAY_RETURN_IF_ERROR(options_.guard([&] { return Allocate(path, O_TRUNC, reading_.segment, &fd); }));
  return fd;
}

// The archive may have the end of a timeline only in the next one's file, `later`. That is enough for recovery, but
// the WAL summarizer, and a WAL sender that has it open, read the former timeline's own file.
absl::Status WalFeed::CompleteFormerTimelines(const WalObject& piece, const std::string& later) {
  constexpr uint64_t kBlock = 64 << 10;
  const uint64_t segment = reading_.segment;
  for (const engine::postgres::TimelineEnd& former : fit_.lineage.ancestors) {
    if (former.timeline <= completed_ || former.timeline >= piece.timeline || former.end <= piece.start ||
        former.end > std::min(limit_, EndOfPiece(piece, segment)))
      continue;
    const UniqueFd from(open(later.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
    if (!from.valid()) return ErrnoStatus(errno, "opening", later);
    const std::string path = absl::StrCat(
        options_.wal_dir, "/", engine::postgres::WalFileName(former.timeline, piece.start, segment));
    UniqueFd fd;
    MAINSTAY_RETURN_IF_ERROR(options_.guard([&] { return Allocate(path, 0, segment, &fd); }));
    const store::Content file = store::Content::OfFile(from.get(), segment);
    std::string bytes;
    for (uint64_t at = 0, size = former.end - piece.start; at < size; at += kBlock) {
      MAINSTAY_RETURN_IF_ERROR(file.Read(at, std::min(kBlock, size - at), &bytes));
      MAINSTAY_RETURN_IF_ERROR(options_.guard([&] { return WriteAt(fd.get(), at, bytes, path); }));
    }
    if (fdatasync(fd.get()) != 0) return ErrnoStatus(errno, "syncing", path);
    completed_ = former.timeline;
  }
  return absl::OkStatus();
}

absl::Status WalFeed::Write(const WalObject& piece) {
  const uint64_t end = std::min(limit_, EndOfPiece(piece, reading_.segment));
  const std::string path = absl::StrCat(options_.wal_dir, "/", FileOf(piece, reading_.segment));
  UniqueFd fd(open(path.c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW));
  if (!fd.valid() && errno != ENOENT) return ErrnoStatus(errno, "opening", path);
  // A file that the server has recycled holds nothing of this segment.
  const bool is_new = !fd.valid() || !HasPage(fd.get(), 0, piece.start);
  if (!is_new && end <= fit_.local) return CompleteFormerTimelines(piece, path);
  if (is_new && piece.from != 0) return absl::DataLossError(path + " has lost the beginning of its WAL");
  if (is_new) {
    MAINSTAY_ASSIGN_OR_RETURN(fd, CreateTemporary());
  }
  const uint64_t from = is_new ? piece.start : fit_.local;
  MAINSTAY_RETURN_IF_ERROR(Read(reading_, piece, [&](uint64_t at, absl::string_view bytes) {
    const uint64_t first = std::max(at, from), last = std::min<uint64_t>(at + bytes.size(), end);
    if (first >= last) return absl::OkStatus();
    return options_.guard(
        [&] { return WriteAt(fd.get(), first - piece.start, bytes.substr(first - at, last - first), path); });
  }));
  if (fdatasync(fd.get()) != 0) return ErrnoStatus(errno, "syncing", path);
  const std::string temporary = options_.wal_dir + kFeedTemporary;
  // Before the server can replay the new file: its standbys then ask for that WAL at once.
  MAINSTAY_RETURN_IF_ERROR(CompleteFormerTimelines(piece, is_new ? temporary : path));
  if (is_new) {
    MAINSTAY_RETURN_IF_ERROR(options_.guard([&] {
      return rename(temporary.c_str(), path.c_str()) == 0 ? absl::OkStatus()
                                                          : ErrnoStatus(errno, "renaming", temporary);
    }));
    MAINSTAY_RETURN_IF_ERROR(SyncDir(options_.wal_dir));
  }
  // A new timeline's file takes the place of the former one's, even if its first piece is shorter.
  fit_.local = end;
  return absl::OkStatus();
}

absl::StatusOr<bool> WalFeed::Feed(uint64_t until) {
  if (pending_.empty() || pending_.front().start >= until) return false;
  const uint64_t before = fit_.local;
  absl::Status written = Write(pending_.front());
  if (!written.ok()) {
    pending_.clear();
    if (absl::IsDataLoss(written)) {
      damage_ = absl::StrCat("WAL is damaged: ", written.message());
      MAINSTAY_RETURN_IF_ERROR(Judge(WalFit::Kind::kGap, damage_));
    }
    return written;
  }
  pending_.pop_front();
  if (fit_.local == before) return true;
  damage_.clear();
  MAINSTAY_RETURN_IF_ERROR(Judge(WalFit::Kind::kFollows, ""));
  return true;
}

}  // namespace mainstay::backup
