#include "agent/driver/storage_watch.h"

#include <utility>

#include "absl/strings/str_format.h"

namespace mainstay::agent {
namespace {

constexpr Duration kRoutineWriteInterval = std::chrono::seconds(10);
constexpr Duration kSuspiciousWrite = std::chrono::milliseconds(50);

}  // namespace

StorageWatch::StorageWatch(Loop* loop, Worker* worker, VolumeProbe probe,
                           const health::Thresholds& thresholds, std::function<void()> notify,
                           std::function<void()> backlog)
    : loop_(loop),
      worker_(worker),
      probe_(std::move(probe)),
      notify_(std::move(notify)),
      backlog_(std::move(backlog)),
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
  const bool queued = worker_->Run([this, write = probe_.write] {
    absl::Status outcome;
    const Duration took = write(&outcome);
    loop_->Post([this, took, outcome] { Written(took, outcome); });
  });
  if (!queued) return WriteIn(interval_);
  storage_.Begin(loop_->Now());
  CountOperations();
  AwaitWrite();
}

void StorageWatch::AwaitWrite() {
  loop_->Cancel(timer_);
  timer_ = loop_->At(loop_->Now() + storage_.stall_threshold(), [this] {
    suspect_until_ = loop_->Now() + health::Storage::kWindow;
    CountOperations();
    AwaitWrite();
    notify_();
  });
}

void StorageWatch::CountOperations() {
  const MonoTime now = loop_->Now();
  if (now >= suspect_until_ || !probe_.operations) return;
  storage_.CountOperations(now, probe_.operations());
  if (storage_.IsOverloaded(now)) backlog_();
}

void StorageWatch::Written(Duration took, const absl::Status& outcome) {
  if (!running_) return;
  const MonoTime now = loop_->Now();
  storage_.End(now, took, outcome.ok());
  if (uint64_t held = 0; !outcome.ok() && failures_.Allow(now, &held))
    Log(LogLevel::kWarn, "agent", "a test write failed: check the data volume", {{"error", outcome}});
  if (took >= kSuspiciousWrite) suspect_until_ = now + health::Storage::kWindow;
  CountOperations();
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
