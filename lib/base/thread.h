// Starts threads with a name (shown by top and gdb) and with all signals blocked: the main loop handles
// signals, and one delivered here would interrupt a disk or database call. Use it for every thread outside
// tests.
//
//   BoundedThread thread("store", [shared] { shared->Run(); });  // may outlive its owner: share its state
//   ... ask it to stop; then
//   thread.Join(std::chrono::seconds(1));                        // detaches it if it hangs
#ifndef MAINSTAY_LIB_BASE_THREAD_H_
#define MAINSTAY_LIB_BASE_THREAD_H_

#include <functional>
#include <memory>
#include <string>
#include <thread>

#include "lib/base/time.h"

namespace mainstay {

// Runs `run` in a thread called `name` (the first 15 bytes of it: the kernel keeps no more).
std::thread StartThread(std::string name, std::function<void()> run);

// A thread that may hang forever in a system call or a library. Its owner waits only a bounded time for it.
class BoundedThread {
 public:
  BoundedThread() = default;  // none
  BoundedThread(std::string name, std::function<void()> run);

  bool joinable() const { return thread_.joinable(); }
  bool current() const { return thread_.get_id() == std::this_thread::get_id(); }
  // True if the thread has ended or there is none. False if it did not end in time and was detached.
  bool Join(Duration patience);
  // Waits without a limit. Called from the thread itself, it detaches instead.
  void Join();

 private:
  struct End;
  std::shared_ptr<End> end_;
  std::thread thread_;
};

}  // namespace mainstay

#endif  // MAINSTAY_LIB_BASE_THREAD_H_
