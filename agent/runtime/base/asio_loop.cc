#include "agent/runtime/base/asio_loop.h"

#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/signal_set.hpp>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <optional>
#include <vector>

#include "lib/base/log.h"

namespace mainstay::agent {
namespace {

int MakeTimerFd() {
  const int fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
  if (fd < 0) {
    Log(LogLevel::kError, "loop", "no timerfd on CLOCK_BOOTTIME: without it no deadline can be kept",
        {{"error", std::strerror(errno)}});
    std::abort();
  }
  return fd;
}

}  // namespace

struct AsioLoop::Asio {
  boost::asio::io_context io{1};
  boost::asio::posix::stream_descriptor timerfd{io, MakeTimerFd()};
  std::optional<boost::asio::signal_set> signals;
};

AsioLoop::AsioLoop() : asio_(std::make_unique<Asio>()), turned_at_(BootClock().Now().nanos()) { Wait(); }

AsioLoop::~AsioLoop() = default;

boost::asio::io_context& AsioLoop::io() { return asio_->io; }

void AsioLoop::Run() { asio_->io.run(); }

void AsioLoop::RunFor(Duration duration) {
  asio_->io.run_for(duration);
  asio_->io.restart();
}

void AsioLoop::Stop() { asio_->io.stop(); }

void AsioLoop::HandleSignals(std::function<void(int)> handler) {
  on_signal_ = std::move(handler);
  asio_->signals.emplace(asio_->io, SIGTERM, SIGINT, SIGHUP);
  AwaitSignal();
}

void AsioLoop::AwaitSignal() {
  asio_->signals->async_wait([this](boost::system::error_code error, int signal) {
    if (error) return;  // destroyed
    AwaitSignal();
    on_signal_(signal);
  });
}

MonoTime AsioLoop::Now() const { return BootClock().Now(); }

void AsioLoop::Post(std::function<void()> task) { boost::asio::post(asio_->io, std::move(task)); }

TimerId AsioLoop::At(MonoTime when, std::function<void()> task) {
  if (when.is_never()) return 0;
  const TimerId id = next_id_++;
  timers_.emplace(Key(when, id), std::move(task));
  when_.emplace(id, when);
  if (!firing_ && when < armed_) Rearm();
  return id;
}

void AsioLoop::Cancel(TimerId id) {
  const auto found = when_.find(id);
  if (found == when_.end()) return;
  const MonoTime when = found->second;
  timers_.erase(Key(when, id));
  when_.erase(found);
  // Nearly every call is answered before its time-out: rearming the timerfd costs a hundredth of the turn
  // of the loop that it would ring for.
  if (!firing_ && when == armed_) Rearm();
}

void AsioLoop::Wait() {
  asio_->timerfd.async_wait(boost::asio::posix::stream_descriptor::wait_read,
                            [this](boost::system::error_code error) {
                              if (error) return;
                              uint64_t expirations = 0;
                              // Drained so that the descriptor is quiet again; EAGAIN (it was re-armed meanwhile) is fine.
                              [[maybe_unused]] const ssize_t n =
                                  ::read(asio_->timerfd.native_handle(), &expirations, sizeof expirations);
                              Fire();
                              Wait();
                            });
}

void AsioLoop::Fire() {
  const MonoTime now = Now();
  turned_at_.store(now.nanos(), std::memory_order_relaxed);
  armed_ = MonoTime::Never();
  firing_ = true;
  // Only those due now: a task that sets a timer for "at once"
  // gets it in the next turn, so sockets are not starved.
  std::vector<std::function<void()>> due;
  while (!timers_.empty() && timers_.begin()->first.first <= now) {
    auto node = timers_.extract(timers_.begin());
    when_.erase(node.key().second);
    due.push_back(std::move(node.mapped()));
  }
  for (auto& task : due) task();
  firing_ = false;
  Rearm();
}

void AsioLoop::Rearm() {
  armed_ = timers_.empty() ? MonoTime::Never() : timers_.begin()->first.first;
  itimerspec spec{};  // all zeros: never
  if (!timers_.empty()) {
    const int64_t ns = std::max<int64_t>(1, armed_.nanos());
    spec.it_value.tv_sec = ns / 1'000'000'000;
    spec.it_value.tv_nsec = ns % 1'000'000'000;
  }
  timerfd_settime(asio_->timerfd.native_handle(), TFD_TIMER_ABSTIME, &spec, nullptr);
}

}  // namespace mainstay::agent
