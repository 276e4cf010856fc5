#include "lib/rpc/agent_watch.h"

#include <grpcpp/client_context.h>

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "google/protobuf/util/time_util.h"
#include "lib/base/backoff.h"
#include "lib/base/random.h"
#include "lib/rpc/channel.h"
#include "lib/rpc/credentials.h"
#include "lib/rpc/status.h"
#include "mainstay/v1/agent.grpc.pb.h"

namespace mainstay::rpc {
namespace {

constexpr int kTakenAtOnce = 64;  // statuses handled before yielding to the loop's other tasks

}  // namespace

class AgentWatch::Impl : public std::enable_shared_from_this<AgentWatch::Impl> {
 public:
  explicit Impl(Options options) : options_(std::move(options)) { RouteGrpcLog(true); }

  void Watch(const std::string& address);
  void Drop(const std::string& address);
  void Close();

 private:
  class Stream;
  // One agent that is watched. `run` tells its streams apart.
  struct Agent {
    Backoff backoff;
    uint64_t run = 0;
    std::shared_ptr<Stream> stream;
    bool opening = false;
    bool heard = false;  // by this stream
    uint64_t timer = 0;
  };

  struct PendingStatus {
    std::string address;
    std::shared_ptr<const v1::Status> status;
  };

  void OnStatus(uint64_t run, const std::string& address, v1::Status status);
  std::optional<PendingStatus> TakePending(uint64_t run);
  void DrainPending();
  // The interval grows with the number of agents, to bound the statuses per second.
  Duration Interval() const {
    const auto agents = static_cast<int64_t>(agents_.size());
    return std::max(options_.interval, Duration(std::chrono::seconds(1)) * agents / options_.most_a_second);
  }
  void Open(const std::string& address, Agent* agent);
  void OpenWaiting();
  void HandleStatus(const std::string& address, uint64_t run, std::shared_ptr<const v1::Status> status);
  void Ended(const std::string& address, uint64_t run, const absl::Status& why);
  void EndOpening(Agent* agent);
  void SetTimer(Agent* agent, Duration wait, std::function<void()> task);
  // Runs `task` on the loop, unless this object is closed or destroyed by then.
  void Post(std::function<void()> task) {
    options_.post([weak = weak_from_this(), task = std::move(task)] {
      if (const auto self = weak.lock(); self != nullptr && !self->closed_) task();
    });
  }

  const Options options_;
  std::map<std::string, Agent> agents_;
  std::deque<std::string> waiting_;  // for a free slot; may include dropped agents
  size_t opening_ = 0;
  uint64_t runs_ = 0;
  bool closed_ = false;

  std::mutex mu_;
  std::condition_variable idle_;
  std::unordered_set<Stream*> streams_;  // not done yet

  // The newest unprocessed status of each stream, by run. Older ones are replaced, so a loop that cannot keep
  // up with ten thousand agents is at most one round behind for each.
  std::mutex news_mu_;
  std::unordered_map<uint64_t, PendingStatus> news_;
  std::deque<uint64_t> news_order_;  // may include runs that were already handled
  bool news_told_ = false;           // the loop has been notified
};

// Lives until gRPC is done with it.
class AgentWatch::Impl::Stream : public grpc::ClientReadReactor<v1::Status> {
 public:
  Stream(std::shared_ptr<Impl> owner, std::string address, uint64_t run)
      : owner_(std::move(owner)), address_(std::move(address)), run_(run) {}

  void Begin(std::shared_ptr<Stream> self) {
    self_ = std::move(self);
    const Options& o = owner_->options_;
    v1::WatchRequest request;
    *request.mutable_interval() =
        google::protobuf::util::TimeUtil::NanosecondsToDuration(owner_->Interval().count());
    request_ = std::move(request);
    stub_ = v1::Agent::NewStub(MakeChannel(address_, o.tls));
    // Spread, so that streams that began together do not end together.
    const auto spread = static_cast<int64_t>(RandomUint64() % 1000);
    context_.set_deadline(DeadlineIn(o.stream_age + o.stream_age * spread / 1000));
    stub_->async()->Watch(&context_, &request_, this);
    StartRead(&status_);
    StartCall();
  }
  void Cancel() { context_.TryCancel(); }

  void OnReadDone(bool ok) override {
    if (!ok) return;
    owner_->OnStatus(run_, address_, std::exchange(status_, v1::Status()));
    StartRead(&status_);
  }
  void OnDone(const grpc::Status& status) override {
    const std::shared_ptr<Impl> owner = owner_;
    // Destroy the stream on the loop: releasing the process's last channel on a gRPC thread would make that
    // thread join itself.
    owner->Post([raw = owner.get(), address = address_, run = run_, why = FromGrpc(status),
                 last = std::move(self_)] { raw->Ended(address, run, why); });
    std::lock_guard lock(owner->mu_);
    owner->streams_.erase(this);
    owner->idle_.notify_all();
  }

 private:
  const std::shared_ptr<Impl> owner_;
  const std::string address_;
  const uint64_t run_;
  std::unique_ptr<v1::Agent::Stub> stub_;
  grpc::ClientContext context_;
  v1::WatchRequest request_;
  v1::Status status_;
  std::shared_ptr<Stream> self_;
};

void AgentWatch::Impl::SetTimer(Agent* agent, Duration wait, std::function<void()> task) {
  if (agent->timer != 0) options_.cancel(agent->timer);
  agent->timer = options_.at(BootClock().Now() + wait, [weak = weak_from_this(), task = std::move(task)] {
    if (const auto self = weak.lock(); self != nullptr && !self->closed_) task();
  });
}

void AgentWatch::Impl::Watch(const std::string& address) {
  const Backoff backoff(options_.first_pause, options_.max_pause);
  if (!agents_.try_emplace(address, Agent{.backoff = backoff}).second) return;
  waiting_.push_back(address);
  OpenWaiting();
}

void AgentWatch::Impl::Drop(const std::string& address) {
  const auto it = agents_.find(address);
  if (it == agents_.end()) return;
  Agent gone = std::move(it->second);
  agents_.erase(it);
  if (gone.timer != 0) options_.cancel(gone.timer);
  if (gone.stream != nullptr) {
    gone.stream->Cancel();
  }
  EndOpening(&gone);
  OpenWaiting();
}

void AgentWatch::Impl::OpenWaiting() {
  while (opening_ < options_.max_opening && !waiting_.empty()) {
    const std::string address = std::move(waiting_.front());
    waiting_.pop_front();
    const auto it = agents_.find(address);
    if (it != agents_.end() && it->second.stream == nullptr) Open(address, &it->second);
  }
}

void AgentWatch::Impl::Open(const std::string& address, Agent* agent) {
  agent->run = ++runs_;
  agent->opening = true;
  agent->heard = false;
  ++opening_;
  agent->stream = std::make_shared<Stream>(shared_from_this(), address, agent->run);
  {
    std::lock_guard lock(mu_);
    streams_.insert(agent->stream.get());
  }
  SetTimer(agent, options_.first_status, [this, address, run = agent->run] {
    const auto it = agents_.find(address);
    if (it == agents_.end() || it->second.run != run || it->second.heard || it->second.stream == nullptr)
      return;
    it->second.timer = 0;
    it->second.stream->Cancel();
  });
  agent->stream->Begin(agent->stream);
}

void AgentWatch::Impl::EndOpening(Agent* agent) {
  if (!std::exchange(agent->opening, false)) return;
  --opening_;
}

void AgentWatch::Impl::HandleStatus(const std::string& address, uint64_t run,
                                    std::shared_ptr<const v1::Status> status) {
  const auto it = agents_.find(address);
  if (it == agents_.end() || it->second.run != run || it->second.stream == nullptr) return;
  Agent& agent = it->second;
  if (!std::exchange(agent.heard, true)) {
    if (agent.timer != 0) options_.cancel(std::exchange(agent.timer, 0));
    agent.backoff.Reset();
    EndOpening(&agent);
    OpenWaiting();
  }
  options_.heard(address, std::move(status));
}

// On a thread of gRPC.
void AgentWatch::Impl::OnStatus(uint64_t run, const std::string& address, v1::Status status) {
  auto next = std::make_shared<const v1::Status>(std::move(status));
  {
    std::lock_guard lock(news_mu_);
    const auto [it, fresh] = news_.try_emplace(run);
    it->second.status.swap(next);  // the old status is freed outside the lock
    if (fresh) {
      it->second.address = address;
      news_order_.push_back(run);
    }
    if (std::exchange(news_told_, true)) return;
  }
  Post([this] { DrainPending(); });
}

std::optional<AgentWatch::Impl::PendingStatus> AgentWatch::Impl::TakePending(uint64_t run) {
  std::lock_guard lock(news_mu_);
  auto node = news_.extract(run);
  if (node.empty()) return std::nullopt;
  return std::move(node.mapped());
}

void AgentWatch::Impl::DrainPending() {
  for (int i = 0; i < kTakenAtOnce; ++i) {
    uint64_t run = 0;
    {
      std::lock_guard lock(news_mu_);
      news_told_ = !news_order_.empty();
      if (!news_told_) return;
      run = news_order_.front();
      news_order_.pop_front();
    }
    if (const auto news = TakePending(run)) HandleStatus(news->address, run, news->status);
  }
  Post([this] { DrainPending(); });
}

void AgentWatch::Impl::Ended(const std::string& address, uint64_t run, const absl::Status& why) {
  if (const auto last = TakePending(run)) HandleStatus(address, run, last->status);
  const auto it = agents_.find(address);
  if (it == agents_.end() || it->second.run != run) return;
  Agent& agent = it->second;
  agent.stream.reset();
  EndOpening(&agent);
  const bool of_age = agent.heard && absl::IsDeadlineExceeded(why);
  const Duration delay = agent.backoff.NextJitteredDelay();
  SetTimer(&agent, of_age ? Duration() : delay, [this, address] {
    const auto again = agents_.find(address);
    if (again == agents_.end()) return;
    again->second.timer = 0;
    waiting_.push_back(address);
    OpenWaiting();
  });
  OpenWaiting();
  if (of_age) return;
  const bool mute = !agent.heard && absl::IsCancelled(why);
  options_.failed(
      address, mute ? absl::DeadlineExceededError("the agent sent no status in time; check whether it hangs")
               : why.ok() ? absl::UnavailableError("the agent closed the stream")
                          : why);
}

void AgentWatch::Impl::Close() {
  closed_ = true;
  for (auto& [address, agent] : agents_) {
    if (agent.timer != 0) options_.cancel(agent.timer);
    if (agent.stream == nullptr) continue;
    agent.stream->Cancel();
  }
  agents_.clear();
  std::unique_lock lock(mu_);
  idle_.wait_for(lock, std::chrono::seconds(5), [this] { return streams_.empty(); });
}

AgentWatch::AgentWatch(Options options) : impl_(std::make_shared<Impl>(std::move(options))) {}
AgentWatch::~AgentWatch() { impl_->Close(); }
void AgentWatch::Watch(const std::string& address) { impl_->Watch(address); }
void AgentWatch::Drop(const std::string& address) { impl_->Drop(address); }

}  // namespace mainstay::rpc
