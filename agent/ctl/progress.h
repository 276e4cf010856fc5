// What a person sees while a verb takes its time, and when it is ended by ^C.
//
//   Progress progress(program, "restart");
//   progress.Doing("waiting for b");          after 2 s, on a terminal: one line that counts the seconds
//   progress.Clear();                         before anything else is printed; nothing is drawn until the next Doing
//
// Thread rules: one thread; it has one of its own that draws, and only on a terminal.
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
  // `worker`: for the agent that started this process. What is done is the only line of its output until Clear.
  Progress(const Program& program, std::string verb, bool worker = false);
  ~Progress();
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;
  void Doing(const std::string& what);
  // Doing, of work that may take hours: adds how far it is and the time left (`of`: 0 if nobody knows). Without a
  // terminal, as in `kubectl exec` or a job, it prints a line now and then.
  void Counting(const std::string& what, uint64_t bytes, uint64_t of);
  void Clear();

 private:
  void Draw();
  void WipeLocked();

  const Program& program_;
  const std::string verb_;
  const bool worker_;
  std::mutex mu_;
  std::condition_variable changed_;
  std::string what_;
  MonoTime since_;
  // Of Counting: the speed is that since `first_at_`, when `first_bytes_` of `of_` were done.
  MonoTime first_at_, line_at_ = BootClock().Now();
  uint64_t first_bytes_ = 0, of_ = 0;
  bool shown_ = false;
  bool ended_ = false;
  std::thread drawer_;
};

// While it lives, ^C prints `text` and ends the program with code 130: what was asked for goes on elsewhere.
class OnInterrupt {
 public:
  // With `cancel`, the first ^C calls that in another thread instead, so that the work can be undone.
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
