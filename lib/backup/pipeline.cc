#include "lib/backup/pipeline.h"

#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

#include "lib/base/thread.h"

namespace mainstay::backup {

struct Pipeline::Worker {
  void Run() {
    std::unique_lock lock(mutex);
    for (;;) {
      changed.wait(lock, [this] { return busy || ending; });
      if (!busy) return;
      lock.unlock();
      absl::Status status = job();
      lock.lock();
      result = std::move(status);
      busy = false;
      changed.notify_all();
    }
  }

  std::mutex mutex;
  std::condition_variable changed;
  std::function<absl::Status()> job;
  absl::Status result;
  bool busy = false, ending = false;
  std::thread thread;
};

Pipeline::Pipeline(std::string name, size_t lanes) : name_(std::move(name)), lanes_(lanes) {}

Pipeline::~Pipeline() {
  for (const std::unique_ptr<Worker>& worker : lanes_) {
    if (worker == nullptr) continue;
    {
      const std::lock_guard lock(worker->mutex);
      worker->ending = true;
    }
    worker->changed.notify_all();
    worker->thread.join();
  }
}

bool Pipeline::ready() const {
  if (empty()) return false;
  Worker& worker = *lanes_[oldest()];
  const std::lock_guard lock(worker.mutex);
  return !worker.busy;
}

void Pipeline::Start(std::function<absl::Status()> job) {
  std::unique_ptr<Worker>& worker = lanes_[next()];
  ++started_;
  if (worker == nullptr) {
    worker = std::make_unique<Worker>();
    worker->thread = StartThread(name_, [own = worker.get()] { own->Run(); });
  }
  {
    const std::lock_guard lock(worker->mutex);
    worker->job = std::move(job);
    worker->busy = true;
  }
  worker->changed.notify_all();
}

absl::Status Pipeline::Await() {
  Worker& worker = *lanes_[oldest()];
  ++awaited_;
  std::unique_lock lock(worker.mutex);
  worker.changed.wait(lock, [&worker] { return !worker.busy; });
  return worker.result;
}

}  // namespace mainstay::backup
