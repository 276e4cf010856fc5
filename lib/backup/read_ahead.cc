#include "lib/backup/read_ahead.h"

#include <algorithm>
#include <array>
#include <condition_variable>
#include <cstring>
#include <memory>
#include <mutex>
#include <utility>

#include "lib/base/result.h"

namespace mainstay::backup {
namespace {

// The threads wake each other only for so many bytes: TLS delivers a few kilobytes at a time.
constexpr size_t kHandOver = 256 << 10;

}  // namespace

// One object on its way through a ring buffer. Run and Put are on the lane's thread, the rest on the reader's.
class ReadAhead::Download {
 public:
  // False: the store has no further connections.
  absl::StatusOr<bool> Prepare(store::ObjectStore* store) {
    if (connection_ == nullptr || dropped_) {
      MAINSTAY_ASSIGN_OR_RETURN(connection_, store->Connect());
      if (connection_ == nullptr) return false;
    }
    if (ring_ == nullptr) ring_ = std::make_unique_for_overwrite<Ring>();  // untouched pages cost nothing
    written_ = taken_ = 0;
    ended_ = dropped_ = false;
    return true;
  }

  absl::Status Run(const std::string& name, const Options& options) {
    absl::Status status;
    // Time that a slow reader took is not the storage's fault. Such a try has made progress, so this ends.
    do {
      waited_ = {};
      uint64_t skip = written_;
      const store::Sink sink = [&](absl::string_view piece) {
        const auto known = static_cast<size_t>(std::min<uint64_t>(skip, piece.size()));
        skip -= known;
        return Put(piece.substr(known));
      };
      status =
          connection_->Get(name, {.checksum = options.checksum}, sink, BootClock().Now() + options.timeout);
    } while ((absl::IsDeadlineExceeded(status) || absl::IsUnavailable(status)) &&
             waited_ > options.timeout / 2);
    const std::lock_guard lock(mutex_);
    ended_ = true;
    changed_.notify_all();
    return status;
  }

  // The next bytes, which stay valid until Release; none: the download has ended.
  absl::string_view Peek(const Options& options) {
    std::unique_lock lock(mutex_);
    while (!changed_.wait_for(lock, kProgressInterval, [this] { return ended_ || held() >= kHandOver; }) &&
           held() == 0) {
      lock.unlock();
      if (options.on_wait) options.on_wait();
      lock.lock();
    }
    const size_t at = taken_ % kDownloadBuffer;
    return {ring_->data() + at, std::min({held(), kHandOver, kDownloadBuffer - at})};
  }

  void Release(size_t bytes) {
    const std::lock_guard lock(mutex_);
    taken_ += bytes;
    changed_.notify_all();
  }

  void Drop() {
    if (connection_ != nullptr) connection_->Interrupt();
    const std::lock_guard lock(mutex_);
    dropped_ = true;
    changed_.notify_all();
  }

 private:
  using Ring = std::array<char, kDownloadBuffer>;
  size_t held() const { return static_cast<size_t>(written_ - taken_); }

  absl::Status Put(absl::string_view piece) {
    std::unique_lock lock(mutex_);
    while (!piece.empty()) {
      if (held() == kDownloadBuffer) {
        const MonoTime since = BootClock().Now();
        changed_.wait(lock, [this] { return dropped_ || held() < kDownloadBuffer; });
        waited_ += BootClock().Now() - since;
      }
      if (dropped_) return absl::CancelledError("interrupted");
      const size_t at = written_ % kDownloadBuffer;
      const size_t fits = std::min({piece.size(), kDownloadBuffer - held(), kDownloadBuffer - at});
      std::memcpy(ring_->data() + at, piece.data(), fits);
      written_ += fits;
      piece.remove_prefix(fits);
      if (held() >= kHandOver) changed_.notify_all();
    }
    return absl::OkStatus();
  }

  std::shared_ptr<store::ObjectStore> connection_;
  std::unique_ptr<Ring> ring_;
  Duration waited_{};  // for room, in this try
  std::mutex mutex_;
  std::condition_variable changed_;
  uint64_t written_ = 0, taken_ = 0;
  bool ended_ = false, dropped_ = false;
};

ReadAhead::ReadAhead(store::ObjectStore* store, size_t count, Names name_of, Options options)
    : store_(store),
      count_(count),
      name_of_(std::move(name_of)),
      options_(std::move(options)),
      lanes_(kDownloads),
      pipeline_("download", kDownloads) {}

ReadAhead::~ReadAhead() {
  if (pipeline_.empty()) return;  // the connections can serve the next reader
  for (Download& lane : lanes_) lane.Drop();
}

absl::Status ReadAhead::StartMore() {
  while (started_ < count_ && !pipeline_.full()) {
    Download* const lane = &lanes_[pipeline_.next()];
    MAINSTAY_ASSIGN_OR_RETURN(const bool connected, lane->Prepare(store_));
    if (!connected) break;
    pipeline_.Start([this, lane, name = name_of_(started_++)] { return lane->Run(name, options_); });
  }
  return absl::OkStatus();
}

absl::Status ReadAhead::Next(const store::Sink& sink) {
  MAINSTAY_RETURN_IF_ERROR(StartMore());
  if (pipeline_.empty()) {
    return store_->Get(name_of_(started_++), {.checksum = options_.checksum}, sink,
                       BootClock().Now() + options_.timeout);
  }
  Download& lane = lanes_[pipeline_.oldest()];
  for (absl::string_view piece = lane.Peek(options_); !piece.empty(); piece = lane.Peek(options_)) {
    // What is buffered may unpack to gigabytes.
    absl::Status status = store_->interrupted() ? absl::CancelledError("interrupted") : sink(piece);
    if (!status.ok()) {
      lane.Drop();
      pipeline_.Await().IgnoreError();  // the earlier error counts
      return status;
    }
    lane.Release(piece.size());
  }
  return pipeline_.Await();
}

}  // namespace mainstay::backup
