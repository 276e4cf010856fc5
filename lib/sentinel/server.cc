#include "lib/sentinel/server.h"

#include <unistd.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <deque>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "lib/sentinel/connection.h"

namespace mainstay::sentinel {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

constexpr auto kRetry = std::chrono::milliseconds(100);
constexpr auto kSweep = std::chrono::seconds(1);
constexpr size_t kDeliveriesAtOnce = 256;
constexpr size_t kMaxUpdates = 16;
constexpr size_t kMostKeptForAskers = 256;

class ServerImpl : public Server {
 public:
  ServerImpl(asio::io_context& loop, std::shared_ptr<Shared> shared, http::Listener listening)
      : loop_(loop),
        shared_(std::move(shared)),
        acceptor_(std::move(listening.acceptor)),
        retry_(loop),
        sweep_(loop),
        address_(std::move(listening.address)),
        unlink_(std::move(listening.unix_path)) {
    uint32_t port = 0;
    if (absl::SimpleAtoi(address_.substr(address_.rfind(':') + 1), &port) && port <= UINT16_MAX)
      shared_->answers.set_port(static_cast<uint16_t>(port));
    error_code ignored;                                                    // then the shorter queue stays
    acceptor_.listen(asio::socket_base::max_listen_connections, ignored);  // after a restart all come at once
    Accept();
  }
  ~ServerImpl() override {
    shared_->stopped = true;
    error_code ignored;
    acceptor_.close(ignored);
    retry_.cancel();
    sweep_.cancel();
    while (!shared_->open.empty()) shared_->open.begin()->second->shared_from_this()->Close();
    if (!unlink_.empty()) ::unlink(unlink_.c_str());
  }

  void Publish(View view) override {
    const bool found = view.primary.has_value() && !shared_->answers.view().primary.has_value();
    std::vector<Message> messages = shared_->answers.Update(std::move(view));
    if (messages.empty() && !found) return;
    for (const Message& message : messages)
      if (message.channel == "+switch-master") ++shared_->counters.switches;
    while (updates_.size() >= kMaxUpdates) DeliverSome();
    updates_.push_back({std::move(messages)});
    if (!delivering_) DeliverInTurns();
  }
  std::string address() const override { return address_; }
  Counters counters() const override { return shared_->counters; }
  size_t connections() const override { return shared_->open.size(); }
  size_t subscribers() const override { return shared_->subscribers(); }

 private:
  struct Update {
    std::vector<Message> messages;
    uint64_t done_to = 0;  // the id of the last connection that got them
  };

  void Accept() {
    acceptor_.async_accept(loop_, [this, shared = shared_](error_code e, http::Generic::socket socket) {
      if (shared->stopped) return;
      if (e) {  // probably out of descriptors: retry later instead of spinning
        retry_.expires_after(kRetry);
        retry_.async_wait([this, shared](error_code cancelled) {
          if (!cancelled && !shared->stopped) Accept();
        });
        return;
      }
      Welcome(std::move(socket));
      Accept();
    });
  }

  void Welcome(http::Generic::socket socket) {
    if (shared_->open.size() >= shared_->options.max_connections) {  // not all of them are subscribers
      ++shared_->counters.evicted;
      shared_->askers.front()->shared_from_this()->Close();
    }
    const uint64_t id = ++next_id_;
    const auto c = std::make_shared<Connection>(std::move(socket), shared_, id);
    shared_->open.emplace(id, c);
    ++shared_->counters.connections;
    c->Start();
    if (!sweeping_) Sweep();
  }

  // Delivers the oldest update to the next connections.
  void DeliverSome() {
    Update& update = updates_.front();
    auto next = shared_->open.upper_bound(update.done_to);
    for (size_t n = 0; n < kDeliveriesAtOnce && next != shared_->open.end(); ++n) {
      update.done_to = next->first;
      const std::shared_ptr<Connection> c = (next++)->second;  // it may leave the map
      c->Deliver(update.messages);
    }
    if (next == shared_->open.end()) updates_.pop_front();
  }

  // The loop also renews the lease, so it gets a turn between the writes to thousands of subscribers.
  void DeliverInTurns() {
    if (!updates_.empty()) DeliverSome();
    delivering_ = !updates_.empty();
    if (!delivering_) return;
    asio::post(loop_, [this, shared = shared_] {
      if (!shared->stopped) DeliverInTurns();
    });
  }

  // Closes overdue connections. The timer runs only while there are connections.
  void Sweep() {
    sweeping_ = true;
    sweep_.expires_after(kSweep);
    sweep_.async_wait([this, shared = shared_](error_code cancelled) {
      if (cancelled || shared->stopped) return;
      const MonoTime now = BootClock().Now();
      for (auto next = shared->open.begin(); next != shared->open.end();) {
        Connection& c = *(next++)->second;  // it may leave the map
        if (!c.Overdue(now)) continue;
        ++shared->counters.cut;
        c.shared_from_this()->Close();
      }
      sweeping_ = false;
      if (!shared->open.empty()) Sweep();
    });
  }

  asio::io_context& loop_;
  std::shared_ptr<Shared> shared_;
  http::Acceptor acceptor_;
  asio::steady_timer retry_;
  asio::steady_timer sweep_;
  bool sweeping_ = false;
  std::deque<Update> updates_;  // not yet delivered to all
  bool delivering_ = false;
  uint64_t next_id_ = 0;
  std::string address_;
  std::string unlink_;
};

}  // namespace

size_t MaxSubscribers(size_t max_connections) {
  return max_connections - std::clamp<size_t>(max_connections / 8, 1, kMostKeptForAskers);
}

absl::StatusOr<std::unique_ptr<Server>> Server::Start(asio::io_context& loop, Options options) {
  if (options.max_connections < 2)
    return absl::InvalidArgumentError("sentinel: expected room for 2 connections");
  if (options.identity.names.empty() || options.identity.id.size() != 40)
    return absl::InvalidArgumentError("sentinel: expected a cluster name and an id of 40 digits");
  absl::StatusOr<http::Listener> listening = http::Listen(loop, options.address);
  if (!listening.ok()) return listening.status();
  auto shared = std::make_shared<Shared>(std::move(options));
  return std::unique_ptr<Server>(new ServerImpl(loop, std::move(shared), *std::move(listening)));
}

}  // namespace mainstay::sentinel
