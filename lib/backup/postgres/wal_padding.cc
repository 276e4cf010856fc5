#include "lib/backup/postgres/wal_padding.h"

#include <unistd.h>

#include <algorithm>
#include <string>

#include "lib/backup/postgres/layout.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/wal/wal_records.h"
#include "lib/engine/postgres/wal/wal_scan.h"
#include "lib/store/object_store.h"

namespace mainstay::backup {
namespace {

using engine::postgres::kWalPage;

// Whether the WAL reaches the last page of the file, as it usually does.
bool IsFull(int fd, uint64_t start, uint64_t segment) {
  constexpr size_t kPageHeader = 24;
  const uint64_t at = segment - kWalPage;
  std::string last;
  return HasPage(fd, at, start + at) && store::Content::OfFile(fd, segment).Read(at, kWalPage, &last).ok() &&
         last.find_first_not_of('\0', kPageHeader) != std::string::npos;
}

}  // namespace

absl::StatusOr<UniqueFd> WithoutPadding(UniqueFd segment_fd, uint64_t start, uint64_t segment,
                                        absl::FunctionRef<UniqueFd()> spool) {
  if (IsFull(segment_fd.get(), start, segment)) return segment_fd;
  const store::Content file = store::Content::OfFile(segment_fd.get(), segment);
  engine::postgres::WalScan scan(segment, UINT64_MAX, INT64_MAX);
  std::string piece;
  for (uint64_t at = 0; at < segment && scan.switched() == 0; at += piece.size()) {
    MAINSTAY_RETURN_IF_ERROR(file.Read(at, store::kCopyStep, &piece));
    scan.Write(start + at, piece);
  }
  if (scan.switched() == 0) return segment_fd;
  UniqueFd out = spool();
  const uint64_t end = scan.switched() - start;
  for (uint64_t at = 0; at < end; at += piece.size()) {
    MAINSTAY_RETURN_IF_ERROR(file.Read(at, std::min<uint64_t>(store::kCopyStep, end - at), &piece));
    MAINSTAY_RETURN_IF_ERROR(WriteFd(out.get(), piece, "a copy of the WAL"));
  }
  if (ftruncate(out.get(), static_cast<off_t>(segment)) != 0) return ErrnoStatus(errno, "lengthening", "WAL");
  if (!HasPage(segment_fd.get(), 0, start))
    return absl::AbortedError("the segment was removed while it was read");
  return out;
}

}  // namespace mainstay::backup
