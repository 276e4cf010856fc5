#include "lib/engine/common/background_file.h"

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <utility>

#include "lib/base/thread.h"

namespace mainstay::engine {

struct BackgroundFile::Shared {
  Replace replace;
  std::mutex mutex;
  std::condition_variable idle;
  std::optional<std::string> next;
  bool writing = false;  // the thread runs
  absl::Status error;

  void Drain() {
    std::unique_lock lock(mutex);
    while (next.has_value()) {
      const std::string text = *std::exchange(next, std::nullopt);
      lock.unlock();
      absl::Status written = replace(text);
      lock.lock();
      error = std::move(written);
    }
    writing = false;
    idle.notify_all();
  }
};

BackgroundFile::BackgroundFile(Replace replace) : shared_(std::make_shared<Shared>()) {
  shared_->replace = std::move(replace);
}

BackgroundFile::~BackgroundFile() {
  std::unique_lock lock(shared_->mutex);
  shared_->idle.wait_for(lock, std::chrono::seconds(5), [this] { return !shared_->writing; });
}

absl::Status BackgroundFile::Write(const std::string& text) {
  Flush();
  return shared_->replace(text);
}

void BackgroundFile::Post(std::string text) {
  std::unique_lock lock(shared_->mutex);
  shared_->next = std::move(text);
  if (std::exchange(shared_->writing, true)) return;
  StartThread("state-file", [shared = shared_] { shared->Drain(); }).detach();
  shared_->idle.wait_for(lock, std::chrono::milliseconds(50), [this] { return !shared_->writing; });
}

// No deadline, like the write itself: the engine's runner bounds the operation.
void BackgroundFile::Flush() {
  std::unique_lock lock(shared_->mutex);
  shared_->idle.wait(lock, [this] { return !shared_->writing; });
}

absl::Status BackgroundFile::TakeError() {
  const std::lock_guard lock(shared_->mutex);
  return std::exchange(shared_->error, absl::OkStatus());
}

}  // namespace mainstay::engine
