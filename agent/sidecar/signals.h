// Delivers SIGTERM, SIGINT (shutdown) and SIGHUP (reload) as callbacks on the event loop.
//
//   Signals signals(io, [this](int signal) { ... });   // SIGTERM, SIGINT, SIGHUP
//
// Thread rules: the loop's thread.
#ifndef MAINSTAY_AGENT_SIDECAR_SIGNALS_H_
#define MAINSTAY_AGENT_SIDECAR_SIGNALS_H_

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <csignal>
#include <functional>
#include <utility>

namespace mainstay::agent {

class Signals {
 public:
  Signals(boost::asio::io_context& io, std::function<void(int signal)> took)
      : set_(io, SIGTERM, SIGINT, SIGHUP), took_(std::move(took)) {
    Await();
  }

 private:
  void Await() {
    set_.async_wait([this](boost::system::error_code error, int signal) {
      if (error) return;  // destroyed
      Await();
      took_(signal);
    });
  }

  boost::asio::signal_set set_;
  const std::function<void(int)> took_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_SIGNALS_H_
