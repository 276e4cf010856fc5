// Base class for the agent's background threads (backups, WAL archiving, log relay). A thread that does not
// stop in time is detached, so it holds a shared pointer to its own object.
//
// Thread rules: Start and Stop once, on the loop; Wake from any thread; the protected members from Run.
#ifndef MAINSTAY_AGENT_RUNTIME_BASE_BACKGROUND_THREAD_H_
#define MAINSTAY_AGENT_RUNTIME_BASE_BACKGROUND_THREAD_H_

#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>

#include "lib/base/thread.h"
#include "lib/base/time.h"

namespace mainstay::agent {

class BackgroundThread {
 public:
  BackgroundThread() = default;
  virtual ~BackgroundThread() = default;
  BackgroundThread(const BackgroundThread&) = delete;
  BackgroundThread& operator=(const BackgroundThread&) = delete;

  // `nice`: how much lower its priority is than the process's.
  static void Start(const std::shared_ptr<BackgroundThread>& self, const char* name, int nice = 10);
  // False: it did not end in time and was left behind.
  bool Stop(Duration patience);
  void Wake();  // ends a pause

 protected:
  virtual void Run() = 0;      // until `stopping`
  virtual void Interrupt() {}  // called by Stop to unblock Run
  bool Pause(Duration most);   // false: Stop was called

  std::atomic<bool> stopping{false};

 private:
  std::mutex mutex_;
  std::condition_variable wake_;
  bool woken_ = false;
  BoundedThread thread_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_RUNTIME_BASE_BACKGROUND_THREAD_H_
