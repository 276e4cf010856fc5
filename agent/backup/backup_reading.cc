#include "agent/backup/backup_reading.h"

#include <optional>
#include <utility>

namespace mainstay::agent {
namespace {

constexpr Duration kLongReading = std::chrono::minutes(1);  // a shorter one starts over, and so is not stale
constexpr Duration kKeepReading = std::chrono::minutes(2);  // after its caller's deadline

}  // namespace

void BackupReading::Answer(absl::StatusOr<rpc::BackupAnswer> answer) {
  std::exchange(asked_.done, nullptr)(std::move(answer));
}

void BackupReading::Begin(Question asked, WorkerJob job, const std::string& url) {
  asked_ = std::move(asked);
  if (running() && job == job_) return;
  Stop();
  job_ = std::move(job);
  where_ = url.substr(0, url.find('?'));
  began_ = BootClock().Now();
  if (const absl::Status started = process_.Start(job_); !started.ok()) Answer(started);
}

void BackupReading::Poll() {
  const MonoTime now = BootClock().Now();
  if (!caller_waits()) {
    if (now >= asked_.deadline + kKeepReading) Stop();
    return;
  }
  if (now >= asked_.deadline) {
    if (now < began_ + kLongReading) Stop();
    return Answer(absl::DeadlineExceededError(
        running() ? "the storage did not answer in time; the agent goes on reading, so ask again at once"
                  : "the storage did not answer in time; allow more with --timeout"));
  }
  std::optional<WorkerResult> end = process_.Ended();
  if (!end) return;
  if (!end->ok) return Answer(absl::FailedPreconditionError(end->text));
  rpc::BackupAnswer answer;
  answer.where = where_;
  (asked_.question.restore_ms == 0 ? answer.catalog : answer.plan) = std::move(end->output);
  Answer(std::move(answer));
}

}  // namespace mainstay::agent
