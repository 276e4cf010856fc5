#include "lib/backup/postgres/idle_watch.h"

#include <algorithm>
#include <string>

#include "lib/engine/postgres/wal/wal_records.h"
#include "lib/engine/postgres/wal/wal_scan.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {
namespace {

// Probes write about 100 bytes each. More WAL than this is not worth reading.
constexpr uint64_t kMaxIdleBytes = 128 << 10;

bool OnlyProbes(uint64_t from, uint64_t to, uint64_t segment, IdleWatch::OpenSegment open) {
  if (from == 0 || to < from || to - from > kMaxIdleBytes) return false;
  engine::postgres::WalScan scan(segment, 0, 0);
  std::string piece;
  for (uint64_t at = from - from % engine::postgres::kWalPage; at < to; at += piece.size()) {
    const uint64_t start = at - at % segment, size = std::min(to - start, segment);
    const absl::StatusOr<UniqueFd> file = open(start);
    if (!file.ok()) return false;
    if (!store::Content::OfFile(file->get(), size).Read(at - start, store::kCopyStep, &piece).ok() ||
        piece.empty())
      return false;
    scan.Write(at, piece);
  }
  scan.Finish();
  return scan.OnlyProbes(from, to);
}

}  // namespace

void IdleWatch::Scan(uint64_t flushed, uint64_t segment, OpenSegment open) {
  if (interval_ == Duration::zero() || flushed == scanned_) return;
  if (!OnlyProbes(scanned_, flushed, segment, open)) {
    writes_end_ = flushed;
    idle_at_ = clock_->Now() + interval_;
  }
  scanned_ = flushed;
}

}  // namespace mainstay::backup
