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

}  // namespace

void Storage::End(MonoTime now, Duration took, bool ok) {
  pending_.reset();
  writes_.push_back({now - took, now});
  if (ok) proven_at_ = now - took;
  while (writes_.front().ended < now - kWindow) writes_.pop_front();
}

std::deque<Storage::Write> Storage::Since(MonoTime since, MonoTime now) const {
  std::deque<Write> out;
  for (const Write& write : writes_)
    if (write.ended >= since) out.push_back(write);
  if (pending_.has_value()) out.push_back({*pending_, now});
  return out;
}

// After a slow write has ended, the server has `hung_after` to answer again.
std::optional<election::StorageStall> Storage::Stall(MonoTime now, Duration silence) const {
  const Duration least = std::max(stall_threshold(), silence / kWritesPerSilence);
  std::optional<election::StorageStall> stall;
  for (const Write& write : Since(now - hung_after_, now)) {
    if (write.took() < least) continue;
    if (!stall.has_value()) stall = election::StorageStall{.since = write.began};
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

bool Storage::IsSlow(MonoTime now) const {
  Duration total{};
  for (const Write& write : Since(now - kWindow, now))
    if (write.took() >= kNoticeable) total += write.took();
  return total >= kSlowTotal;
}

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
