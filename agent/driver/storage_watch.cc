#include "agent/driver/storage_watch.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "lib/base/file.h"
#include "lib/base/result.h"

namespace mainstay::agent {
namespace {

constexpr Duration kRoutineWriteInterval = std::chrono::seconds(10);
constexpr Duration kSuspiciousWrite = std::chrono::milliseconds(50);

// fsync, not fdatasync: the servers' appends and new files wait for the file system's journal too.
absl::Status WriteAndSync(const UniqueFd& fd, const std::string& path) {
  if (!fd.valid()) return ErrnoStatus(errno, "opening", path);
  MAINSTAY_RETURN_IF_ERROR(WriteFd(fd.get(), "Mainstay times this write.\n", path));
  return fsync(fd.get()) == 0 ? absl::OkStatus() : ErrnoStatus(errno, "syncing", path);
}

absl::Status WriteBehindLink(const std::string& path) {
  struct stat entry {};
  if (lstat(path.c_str(), &entry) != 0 || !S_ISLNK(entry.st_mode)) return absl::OkStatus();
  const UniqueFd fd(open(path.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600));
  // NFS has no unnamed files, and a named one would get into backups.
  return !fd.valid() && errno == EOPNOTSUPP ? absl::OkStatus() : WriteAndSync(fd, path);
}

}  // namespace

TestWrite TestWriteBeside(const std::string& data_dir, const char* log_folder) {
  return [file = data_dir + ".mainstay.probe",
          log = log_folder == nullptr ? "" : absl::StrCat(data_dir, "/", log_folder)](absl::Status* outcome) {
    const MonoTime began = BootClock().Now();
    *outcome =
        WriteAndSync(UniqueFd(open(file.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600)), file);
    if (!log.empty()) outcome->Update(WriteBehindLink(log));
    return BootClock().Now() - began;
  };
}

StorageWatch::StorageWatch(Loop* loop, Worker* worker, TestWrite write, const health::Thresholds& thresholds,
                           std::function<void()> notify)
    : loop_(loop),
      worker_(worker),
      write_(std::move(write)),
      notify_(std::move(notify)),
      interval_(thresholds.interval),
      storage_(thresholds.hung_after) {}

void StorageWatch::Start() {
  running_ = worker_ != nullptr;
  Write();
}

void StorageWatch::Stop() {
  running_ = false;
  loop_->Cancel(std::exchange(timer_, 0));
}

void StorageWatch::SetThresholds(const health::Thresholds& thresholds) {
  interval_ = thresholds.interval;
  storage_.set_hung_after(thresholds.hung_after);
}

void StorageWatch::Suspect() {
  const MonoTime now = loop_->Now();
  if (std::exchange(suspect_until_, now + health::Storage::kWindow) <= now) Write();
}

// A stalled primary stays until a write that began here after its own has proved to be quick.
void StorageWatch::OnPeer(const election::PeerReport& report) {
  if (!report.leads || !report.storage.has_value() || report.storage->longest < storage_.stall_threshold())
    return;
  const MonoTime now = loop_->Now();
  suspect_until_ = now + health::Storage::kWindow;
  if (std::exchange(asked_until_, now + kRoutineWriteInterval) <= now) Write();
}

void StorageWatch::Write() {
  if (!running_ || storage_.pending()) return;
  const bool queued = worker_->Run([this, write = write_] {
    absl::Status outcome;
    const Duration took = write(&outcome);
    loop_->Post([this, took, outcome] { Written(took, outcome); });
  });
  if (!queued) return WriteIn(interval_);
  storage_.Begin(loop_->Now());
  loop_->Cancel(timer_);
  timer_ = loop_->At(loop_->Now() + storage_.stall_threshold(), notify_);
}

void StorageWatch::Written(Duration took, const absl::Status& outcome) {
  if (!running_) return;
  const MonoTime now = loop_->Now();
  storage_.End(now, took, outcome.ok());
  if (uint64_t held = 0; !outcome.ok() && failures_.Allow(now, &held))
    Log(LogLevel::kWarn, "agent", "a test write failed: check the data volume", {{"error", outcome}});
  if (took >= kSuspiciousWrite) suspect_until_ = now + health::Storage::kWindow;
  WriteIn(now < suspect_until_ ? interval_ : kRoutineWriteInterval);
  if (now < asked_until_) notify_();
}

void StorageWatch::WriteIn(Duration wait) {
  loop_->Cancel(timer_);
  timer_ = loop_->At(loop_->Now() + wait, [this] { Write(); });
}

std::optional<election::StorageStall> StorageWatch::Stall(Duration silence) const {
  return storage_.Stall(loop_->Now(), silence);
}

std::optional<election::StorageReport> StorageWatch::Report() const {
  return running_ ? std::optional(storage_.Report(loop_->Now())) : std::nullopt;
}

std::string StorageWatch::Warning() const {
  const MonoTime now = loop_->Now();
  if (!storage_.IsSlow(now)) return "";
  return absl::StrFormat(
      "The storage is slow: a small write to this member's volume took up to %.1f s in the last 30 s. Check "
      "the "
      "volume's limits of IOPS and throughput, its burst credits, and what else uses the disk.",
      std::chrono::duration<double>(storage_.Report(now).longest).count());
}

}  // namespace mainstay::agent
