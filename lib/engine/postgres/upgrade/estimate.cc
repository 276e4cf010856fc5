#include "lib/engine/postgres/upgrade/estimate.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/engine/postgres/datadir/upgrade_files.h"

namespace mainstay::engine::postgres {
namespace {

constexpr uint64_t kSlruSegmentBytes = 256 << 10;
constexpr uint64_t kSampledFiles = 32;

// pg_upgrade copies the status of transactions, which the kit then holds once more. From 19 on it doubles the offsets
// in pg_multixact, which are a small part. Unarchived WAL is set aside.
uint64_t CopiedBytes(const UpgradeSizes& sizes) {
  return 2 * sizes.transaction_status + sizes.unarchived_wal;
}

}  // namespace

uint64_t UpgradeSizes::WalLimit() const { return std::max<uint64_t>(2 * wal_segment, 32 << 20); }

std::string TablespacePath(const std::string& data_dir, int64_t tablespace) {
  return tablespace == 0 ? data_dir : absl::StrCat(data_dir, "/pg_tblspc/", tablespace);
}

std::vector<RoomNeeded> RoomForUpgrade(const UpgradeSizes& sizes, const std::string& data_dir) {
  // WAL passes its limit while a checkpoint runs.
  uint64_t beside = CopiedBytes(sizes) + sizes.transaction_status / 2 + 2 * sizes.WalLimit() + (64 << 20);
  std::vector<RoomNeeded> out;
  for (const auto& [tablespace, bytes] : sizes.created) {
    beside += 3 * bytes;  // also their dump and the kit; the rehearsal has no tablespaces
    if (tablespace != 0) out.push_back({TablespacePath(data_dir, tablespace), bytes});
  }
  out.push_back({DirName(data_dir), beside});
  out.push_back({data_dir + "/pg_wal", sizes.wal_segment});
  return out;
}

absl::StatusOr<Duration> TimeToCopyAndLink(const UpgradeSizes& sizes, const std::string& scratch) {
  const auto sample = [&](uint64_t i) { return absl::StrCat(scratch, "/sample", i); };
  const std::string bytes(kSlruSegmentBytes, 's');
  const MonoTime began = BootClock().Now();
  for (uint64_t i = 0; i < kSampledFiles; ++i) {
    const UniqueFd file(open(sample(i).c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (!file.valid()) return ErrnoStatus(errno, "creating", sample(i));
    MAINSTAY_RETURN_IF_ERROR(WriteFd(file.get(), bytes, sample(i)));
    sync_file_range(file.get(), 0, 0, SYNC_FILE_RANGE_WRITE);  // only a hint, as initdb gives it
  }
  for (uint64_t i = 0; i < kSampledFiles; ++i) MAINSTAY_RETURN_IF_ERROR(SyncPath(sample(i)));
  const MonoTime copied = BootClock().Now();
  // pg_upgrade links all files, and then syncs each.
  for (uint64_t i = 0; i < kSampledFiles; ++i) {
    if (link(sample(i).c_str(), sample(kSampledFiles + i).c_str()) != 0)
      return ErrnoStatus(errno, "linking", sample(i));
  }
  for (uint64_t i = 0; i < kSampledFiles; ++i) MAINSTAY_RETURN_IF_ERROR(SyncPath(sample(kSampledFiles + i)));
  const auto scaled = [](Duration took, uint64_t files) {
    return took / static_cast<int64_t>(kSampledFiles) * static_cast<int64_t>(files);
  };
  return scaled(copied - began, CopiedBytes(sizes) / kSlruSegmentBytes) +
         scaled(BootClock().Now() - copied, sizes.files);
}

}  // namespace mainstay::engine::postgres
