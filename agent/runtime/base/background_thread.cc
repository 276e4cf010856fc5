#include "agent/runtime/base/background_thread.h"

#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace mainstay::agent {

void BackgroundThread::Start(const std::shared_ptr<BackgroundThread>& self, const char* name, int nice) {
  self->thread_ = BoundedThread(name, [self, nice] {
    if (nice != 0)
      setpriority(PRIO_PROCESS, static_cast<id_t>(syscall(SYS_gettid)), nice);  // of this thread alone
    self->Run();
  });
}

bool BackgroundThread::Stop(Duration patience) {
  if (!thread_.joinable()) return true;
  stopping = true;
  Interrupt();
  {
    std::lock_guard lock(mutex_);
    wake_.notify_all();
  }
  return thread_.Join(patience);
}

void BackgroundThread::Wake() {
  {
    std::lock_guard lock(mutex_);
    woken_ = true;
  }
  wake_.notify_all();
}

bool BackgroundThread::Pause(Duration most) {
  std::unique_lock lock(mutex_);
  wake_.wait_for(lock, most, [this] { return woken_ || stopping; });
  woken_ = false;
  return !stopping;
}

}  // namespace mainstay::agent
