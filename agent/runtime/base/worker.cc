#include "agent/runtime/base/worker.h"

#include <condition_variable>
#include <deque>
#include <mutex>
#include <utility>

#include "lib/base/log.h"

namespace mainstay::agent {

struct ThreadWorker::Shared {
  explicit Shared(size_t queue) : bound(queue) {}
  const size_t bound;
  std::mutex mutex;
  std::condition_variable wake;
  std::deque<std::function<void()>> jobs;
  bool stopping = false;

  void Loop() {
    std::unique_lock<std::mutex> lock(mutex);
    for (;;) {
      wake.wait(lock, [this] { return stopping || !jobs.empty(); });
      if (stopping) break;
      std::function<void()> job = std::move(jobs.front());
      jobs.pop_front();
      lock.unlock();
      job();
      job = nullptr;  // what it holds is freed outside the lock
      lock.lock();
    }
  }
};

ThreadWorker::ThreadWorker(std::string name, size_t queue) : shared_(std::make_shared<Shared>(queue)) {
  thread_ = BoundedThread(std::move(name), [shared = shared_] { shared->Loop(); });
}

ThreadWorker::~ThreadWorker() { Stop(std::chrono::seconds(5)); }

bool ThreadWorker::Run(std::function<void()> job) {
  {
    std::lock_guard<std::mutex> lock(shared_->mutex);
    if (shared_->stopping || shared_->jobs.size() >= shared_->bound) return false;
    shared_->jobs.push_back(std::move(job));
  }
  shared_->wake.notify_one();
  return true;
}

bool ThreadWorker::Stop(Duration patience) {
  if (!thread_.joinable()) return true;
  std::deque<std::function<void()>> dropped;
  {
    std::lock_guard<std::mutex> lock(shared_->mutex);
    shared_->stopping = true;
    dropped.swap(shared_->jobs);
    shared_->wake.notify_all();
  }
  if (thread_.Join(patience)) return true;
  Log(LogLevel::kWarn, "worker", "a job did not return at its deadline; its thread is left behind");
  return false;
}

bool LazyWorker::Run(std::function<void()> job) {
  if (stopped_) return false;
  if (worker_ == nullptr) worker_ = std::make_unique<ThreadWorker>(name_, queue_);
  return worker_->Run(std::move(job));
}

bool LazyWorker::Stop(Duration patience) {
  stopped_ = true;
  return worker_ == nullptr || worker_->Stop(patience);
}

}  // namespace mainstay::agent
