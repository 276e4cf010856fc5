#include "agent/driver/volume_probe.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "lib/base/file.h"
#include "lib/base/result.h"

namespace mainstay::agent {
namespace {

// From the kernel's Documentation/block/stat.rst. A volume whose throughput is limited may complete only a few
// large requests, so each 64 KiB count as an operation too.
std::optional<uint64_t> ReadOperations(dev_t device) {
  constexpr size_t kReads = 0, kSectorsRead = 2, kWrites = 4, kSectorsWritten = 6;
  constexpr uint64_t kSectorsPerOperation = 128;
  const absl::StatusOr<std::string> text =
      ReadFile(absl::StrCat("/sys/dev/block/", major(device), ":", minor(device), "/stat"), 4096);
  if (!text.ok()) return std::nullopt;
  std::vector<uint64_t> fields;
  for (const absl::string_view word : absl::StrSplit(*text, ' ', absl::SkipWhitespace()))
    if (!absl::SimpleAtoi(word, &fields.emplace_back())) return std::nullopt;
  if (fields.size() <= kSectorsWritten) return std::nullopt;
  return fields[kReads] + fields[kWrites] +
         (fields[kSectorsRead] + fields[kSectorsWritten]) / kSectorsPerOperation;
}

class Volumes {
 public:
  Volumes(std::string file, std::string log) : file_(std::move(file)), log_(std::move(log)) {}

  Duration Write(absl::Status* outcome) {
    const MonoTime began = BootClock().Now();
    slowest_ = kData;
    *outcome = WriteAndSync(
        kData, UniqueFd(open(file_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600)), file_);
    const Duration for_data = BootClock().Now() - began;
    if (!log_.empty()) outcome->Update(WriteBehindLink());
    const Duration took = BootClock().Now() - began;
    if (for_data >= took - for_data) slowest_ = kData;
    return took;
  }

  uint64_t Operations() {
    for (const Volume volume : {kData, kLog}) {
      const dev_t device = devices_[volume];
      const std::optional<uint64_t> count = major(device) == 0 ? std::nullopt : ReadOperations(device);
      const std::optional<uint64_t> before = std::exchange(counts_[volume], count);
      if (volume == slowest_ && count && before && *count > *before) total_ += *count - *before;
    }
    return total_;
  }

 private:
  enum Volume : uint8_t { kData, kLog };

  // fsync, not fdatasync: the servers' appends and new files wait for the file system's journal too.
  absl::Status WriteAndSync(Volume volume, const UniqueFd& fd, const std::string& path) {
    struct stat file {};
    if (!fd.valid() || fstat(fd.get(), &file) != 0) return ErrnoStatus(errno, "opening", path);
    devices_[volume] = file.st_dev;
    MAINSTAY_RETURN_IF_ERROR(WriteFd(fd.get(), "Mainstay times this write.\n", path));
    return fsync(fd.get()) == 0 ? absl::OkStatus() : ErrnoStatus(errno, "syncing", path);
  }

  absl::Status WriteBehindLink() {
    struct stat entry {};
    if (lstat(log_.c_str(), &entry) != 0 || !S_ISLNK(entry.st_mode)) return absl::OkStatus();
    slowest_ = kLog;
    const UniqueFd fd(open(log_.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600));
    // NFS has no unnamed files, and a named one would get into backups.
    return !fd.valid() && errno == EOPNOTSUPP ? absl::OkStatus() : WriteAndSync(kLog, fd, log_);
  }

  const std::string file_, log_;
  // Written by Write and read by Operations, on different threads.
  std::array<std::atomic<dev_t>, 2> devices_{};
  std::atomic<Volume> slowest_{kData};  // being written, or else the one whose last write took longer
  // Only for Operations.
  std::array<std::optional<uint64_t>, 2> counts_;
  uint64_t total_ = 0;
};

}  // namespace

VolumeProbe ProbeVolumesOf(const std::string& data_dir, const char* log_folder) {
  const auto volumes = std::make_shared<Volumes>(
      data_dir + ".mainstay.probe", log_folder == nullptr ? "" : absl::StrCat(data_dir, "/", log_folder));
  return {.write = [volumes](absl::Status* outcome) { return volumes->Write(outcome); },
          .operations = [volumes] { return volumes->Operations(); }};
}

}  // namespace mainstay::agent
