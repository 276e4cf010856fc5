// The progress line of slow verbs, and the handling of ^C.
//
//   Progress progress(program, "restart");
//   progress.SetActivity("waiting for b");  // after 2 s, on a terminal: one line that counts the seconds
//   progress.Clear();                       // before other output
//
// Thread rules: used from one thread. On a terminal it starts another one, which draws.
#ifndef MAINSTAY_AGENT_CTL_PROGRESS_H_
#define MAINSTAY_AGENT_CTL_PROGRESS_H_

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "agent/ctl/ctl.h"
#include "lib/base/time.h"

namespace mainstay::ctl {

class Progress {
 public:
  Progress(const Program& program, std::string verb);
  ~Progress();
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;
  void SetActivity(const std::string& what);
  // For work that may take hours: also shows the bytes done and the time left (`of`: the total, 0 if
  // unknown). Without a terminal, as in `kubectl exec` or a job, it prints a line every 10 s.
  void SetByteProgress(const std::string& what, uint64_t bytes, uint64_t of);
  void Clear();

 private:
  void Draw();
  void WipeLocked();

  const Program& program_;
  const std::string verb_;
  std::mutex mu_;
  std::condition_variable changed_;
  std::string what_;
  MonoTime since_;
  uint64_t last_bytes_ = 0;
  MonoTime moved_at_;  // when `last_bytes_` changed
  // For SetByteProgress: the speed is measured since `first_at_`, when `first_bytes_` of `of_` were done.
  MonoTime first_at_, line_at_ = BootClock().Now();
  uint64_t first_bytes_ = 0, of_ = 0;
  bool shown_ = false;
  bool ended_ = false;
  std::thread drawer_;
};

// While this object exists, ^C prints `text` and exits with code 130; a request that was sent continues.
class OnInterrupt {
 public:
  // With `cancel`, the first ^C calls it on another thread instead of exiting, to undo the work.
  explicit OnInterrupt(const std::string& text, std::function<void()> cancel = nullptr);
  ~OnInterrupt();
  OnInterrupt(const OnInterrupt&) = delete;
  OnInterrupt& operator=(const OnInterrupt&) = delete;

 private:
  struct Saved;
  std::unique_ptr<Saved> saved_;
};

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_PROGRESS_H_
