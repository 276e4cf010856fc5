// A worker thread that runs blocking jobs in order, so that the event loop never blocks.
//
//   ThreadWorker store("store", 4);
//   if (!store.Run([] { ...blocks, with a deadline of its own... })) answer "busy" now;
//
// The queue is bounded: Run returns false instead of waiting. Stop drops queued jobs and joins the thread; if
// a job still runs after `patience`, the thread is detached (the process is about to exit anyway).
//
// Thread rules: Run from any thread; Stop once.
#ifndef MAINSTAY_AGENT_RUNTIME_BASE_WORKER_H_
#define MAINSTAY_AGENT_RUNTIME_BASE_WORKER_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "agent/runtime/base/part.h"
#include "lib/base/thread.h"
#include "lib/base/time.h"

namespace mainstay::agent {

class Worker {
 public:
  virtual ~Worker() = default;
  // False: the queue is full (or it was stopped), `job` will not run.
  virtual bool Run(std::function<void()> job) = 0;
};

class ThreadWorker : public Worker, public Part {
 public:
  // `name` (at most 15 characters) is the thread's name in top and gdb.
  ThreadWorker(std::string name, size_t queue);
  ~ThreadWorker() override;
  ThreadWorker(const ThreadWorker&) = delete;
  ThreadWorker& operator=(const ThreadWorker&) = delete;

  bool Run(std::function<void()> job) override;
  // False: a job did not return in time and its thread was left behind.
  bool Stop(Duration patience) final;

 private:
  struct Shared;  // outlives a thread that was left behind
  std::shared_ptr<Shared> shared_;
  BoundedThread thread_;
};

// For rare jobs: the thread starts with the first one. Run and Stop from one thread.
class LazyWorker : public Worker, public Part {
 public:
  LazyWorker(std::string name, size_t queue) : name_(std::move(name)), queue_(queue) {}
  bool Run(std::function<void()> job) override;
  bool Stop(Duration patience) final;

 private:
  const std::string name_;
  const size_t queue_;
  std::unique_ptr<ThreadWorker> worker_;
  bool stopped_ = false;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RUNTIME_BASE_WORKER_H_
