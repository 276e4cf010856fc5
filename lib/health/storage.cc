#include "lib/health/storage.h"

#include <algorithm>
#include <array>

namespace mainstay::health {
namespace {

// A server needs several writes for one answer, but not this many. Without the limit, a slow volume would excuse
// a stuck process for ever.
constexpr int kWritesPerSilence = 20;

// The storage is slow once writes of at least kNoticeable have taken kSlowTotal within the window.
constexpr Duration kNoticeable = std::chrono::milliseconds(100);
constexpr Duration kSlowTotal = std::chrono::seconds(5);

// A tenth of the least that clouds grant a volume, and more than slow test writes cause.
constexpr int64_t kBusyOperationsPerSecond = 10;
// Another tenant may be the one that keeps the device busy, so that excuses a silence for only this long. One
// sync can wait for gigabytes of the page cache, as after a promotion, so a minute is too short.
constexpr Duration kLongestBacklog = std::chrono::minutes(5);

}  // namespace

void Storage::End(MonoTime now, Duration took, bool ok) {
  pending_.reset();
  writes_.push_back({now - took, now});
  if (ok) proven_at_ = now - took;
  while (writes_.front().ended < now - kWindow) writes_.pop_front();
}

void Storage::CountOperations(MonoTime now, uint64_t total) {
  counts_.push_back({now, total});
  while (counts_.size() > 1 && counts_[1].at <= now - hung_after_ / 2) counts_.pop_front();
  if (counts_.front().at < now - hung_after_ * 2) return;  // from before a pause in the counting
  const auto done = static_cast<int64_t>(total - counts_.front().total);
  const Duration span = std::max(now - counts_.front().at, hung_after_ / 2);
  if (done >= span * kBusyOperationsPerSecond / std::chrono::seconds(1) &&
      NoticeableTime(now - hung_after_, now) >= stall_threshold())
    overloaded_at_ = now;
}

std::deque<Storage::Write> Storage::Since(MonoTime since, MonoTime now) const {
  std::deque<Write> out;
  for (const Write& write : writes_)
    if (write.ended >= since) out.push_back(write);
  if (pending_.has_value()) out.push_back({*pending_, now});
  return out;
}

Duration Storage::NoticeableTime(MonoTime since, MonoTime now) const {
  Duration total{};
  for (const Write& write : Since(since, now))
    if (write.took() >= kNoticeable) total += write.took();
  return total;
}

// Throttled work comes in bursts, and the server needs time to answer after the last one.
bool Storage::IsOverloaded(MonoTime now) const {
  return overloaded_at_.has_value() && now < *overloaded_at_ + hung_after_;
}

// After a slow write has ended, the server has `hung_after` to answer again.
std::optional<election::StorageStall> Storage::Stall(MonoTime now, Duration silence) const {
  const bool busy = silence < hung_after_ + kLongestBacklog && IsOverloaded(now);
  const Duration least = busy ? kNoticeable : std::max(stall_threshold(), silence / kWritesPerSilence);
  std::optional<election::StorageStall> stall;
  for (const Write& write : Since(now - hung_after_, now)) {
    if (write.took() < least) continue;
    if (!stall.has_value()) stall = election::StorageStall{.since = write.began, .busy = busy};
    stall->longest = std::max(stall->longest, write.took());
  }
  return stall;
}

election::StorageReport Storage::Report(MonoTime now) const {
  election::StorageReport report;
  for (const Write& write : Since(now - kWindow, now))
    report.longest = std::max(report.longest, write.took());
  report.age = proven_at_.has_value() ? now - *proven_at_ : Duration::max();
  return report;
}

bool Storage::IsSlow(MonoTime now) const { return NoticeableTime(now - kWindow, now) >= kSlowTotal; }

// By the median of the last three writes, which a hiccup does not move. A promotion of PostgreSQL copies a WAL
// segment, which takes some hundred operations of a volume.
Duration Storage::OperationTime(MonoTime now) const {
  constexpr int kWritesPerOperation = 200;
  constexpr Duration kLongestOperation = std::chrono::minutes(2);
  const std::deque<Write> writes = Since(now - kWindow, now);
  if (writes.size() < 3) return {};
  std::array<Duration, 3> last{};
  std::transform(writes.end() - 3, writes.end(), last.begin(), [](const Write& w) { return w.took(); });
  std::sort(last.begin(), last.end());
  return last[1] < kNoticeable ? Duration() : std::min(last[1] * kWritesPerOperation, kLongestOperation);
}

}  // namespace mainstay::health
