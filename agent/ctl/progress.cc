#include "agent/ctl/progress.h"

#include <errno.h>
#include <semaphore.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstring>
#include <ostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "agent/ctl/table.h"
#include "lib/base/strings.h"

namespace mainstay::ctl {
namespace {

constexpr Duration kQuick = std::chrono::seconds(2);  // faster work shows no progress
constexpr auto kRedraw = std::chrono::seconds(1);
constexpr Duration kLineEvery = std::chrono::seconds(10);
constexpr Duration kStalled = std::chrono::seconds(5);
constexpr char kWipe[] = "\r\033[K";

// State for the signal handler, which must not touch a std::string.
std::array<char, 1024> interrupted_text;
size_t interrupted_size = 0;
std::atomic<sem_t*> interrupted_wakes = nullptr;  // wakes the canceller; the first ^C takes it

// Identifies the activity: "copying: 5 MB" continues "copying: 4 MB".
absl::string_view BeforeNumbers(absl::string_view what) {
  return what.substr(0, what.find_first_of("0123456789"));
}

void Interrupted(int /*signal*/) {
  (void)!write(STDERR_FILENO, interrupted_text.data(), interrupted_size);
  sem_t* const wake = interrupted_wakes.exchange(nullptr);
  if (wake == nullptr) _exit(kExitInterrupted);
  sem_post(wake);
}

}  // namespace

Progress::Progress(const Program& program, std::string verb) : program_(program), verb_(std::move(verb)) {
  if (program_.out_is_terminal) drawer_ = std::thread([this] { Draw(); });
}

Progress::~Progress() {
  {
    std::lock_guard lock(mu_);
    ended_ = true;
    WipeLocked();
  }
  changed_.notify_all();
  if (drawer_.joinable()) drawer_.join();
}

void Progress::SetActivity(const std::string& what) {
  std::lock_guard lock(mu_);
  if (what == what_) return;
  if (program_.on_progress) program_.on_progress(what);
  if (what_.empty() || BeforeNumbers(what) != BeforeNumbers(what_)) {
    WipeLocked();
    since_ = BootClock().Now();
  }
  what_ = what;
}

void Progress::SetByteProgress(const std::string& what, uint64_t bytes, uint64_t of) {
  const MonoTime now = BootClock().Now();
  if (std::exchange(of_, of) != of || bytes < first_bytes_) {
    first_at_ = now;
    first_bytes_ = bytes;
  }
  std::string text = absl::StrCat(what, ": ", Bytes(bytes), of == 0 || bytes > of ? "" : " of " + Bytes(of));
  if (std::exchange(last_bytes_, bytes) != bytes || first_at_ == now) moved_at_ = now;
  if (bytes < of && now - moved_at_ >= kStalled) {
    absl::StrAppend(&text, " (stalled for ",
                    FormatSeconds(std::chrono::duration<double>(now - moved_at_).count()), ")");
  } else if (bytes > first_bytes_ && bytes < of && now - first_at_ >= kQuick) {
    const double left = static_cast<double>(of - bytes) / static_cast<double>(bytes - first_bytes_);
    absl::StrAppend(&text, " (", FormatSeconds(std::chrono::duration<double>(now - first_at_).count() * left),
                    " left)");
  }
  SetActivity(text);
  if (program_.out_is_terminal || program_.on_progress || now - line_at_ < kLineEvery) return;
  line_at_ = now;
  *program_.err << verb_ << ": " << text << "\n" << std::flush;
}

void Progress::Clear() {
  std::lock_guard lock(mu_);
  WipeLocked();
  if (program_.on_progress) program_.on_progress("");
  what_.clear();
}

void Progress::WipeLocked() {
  if (std::exchange(shown_, false)) *program_.err << kWipe << std::flush;
}

void Progress::Draw() {
  std::unique_lock lock(mu_);
  while (!ended_) {
    changed_.wait_for(lock, kRedraw);
    const Duration spent = BootClock().Now() - since_;
    if (ended_ || what_.empty() || spent < kQuick) continue;
    const std::string time = FormatSeconds(std::chrono::duration<double>(spent).count());
    const size_t room = 78 - std::min<size_t>(60, verb_.size() + time.size());
    *program_.err << kWipe << verb_ << ": " << Cut(what_, room) << " " << time << std::flush;
    shown_ = true;
  }
}

struct OnInterrupt::Saved {
  struct sigaction action;
  sem_t wake;
  std::atomic<bool> unneeded = false;
  std::thread canceller;
};

OnInterrupt::OnInterrupt(const std::string& text, std::function<void()> cancel)
    : saved_(std::make_unique<Saved>()) {
  if (cancel) {
    sem_init(&saved_->wake, 0, 0);
    interrupted_wakes = &saved_->wake;
    saved_->canceller = std::thread([this, cancel = std::move(cancel)] {
      while (sem_wait(&saved_->wake) != 0 && errno == EINTR) continue;
      if (!saved_->unneeded) cancel();
    });
  }
  interrupted_size = std::min(text.size(), interrupted_text.size());
  std::memcpy(interrupted_text.data(), text.data(), interrupted_size);
  struct sigaction action = {};
  action.sa_handler = Interrupted;
  action.sa_flags = SA_RESTART;
  sigaction(SIGINT, &action, &saved_->action);
}

OnInterrupt::~OnInterrupt() {
  sigaction(SIGINT, &saved_->action, nullptr);
  if (!saved_->canceller.joinable()) return;
  if (interrupted_wakes.exchange(nullptr) != nullptr) {
    saved_->unneeded = true;
    sem_post(&saved_->wake);
  }
  saved_->canceller.join();
  sem_destroy(&saved_->wake);
}

}  // namespace mainstay::ctl
