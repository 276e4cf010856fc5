// A gRPC server stream that polls for its next batch of messages. It polls only after the previous batch was
// sent, so nothing queues up for a slow reader. Only for lib/rpc: includes gRPC.
#ifndef MAINSTAY_LIB_RPC_FEED_CALL_H_
#define MAINSTAY_LIB_RPC_FEED_CALL_H_

#include <grpcpp/alarm.h>
#include <grpcpp/support/server_callback.h>

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/rpc/channel.h"
#include "lib/rpc/status.h"

namespace mainstay::rpc {

template <typename Message>
class FeedCall : public grpc::ServerWriteReactor<Message>,
                 public std::enable_shared_from_this<FeedCall<Message>> {
 public:
  struct Batch {
    std::vector<Message> messages;
    bool last = false;
  };
  using Done = std::function<void(absl::StatusOr<Batch>)>;
  // Fetches the next batch: at once, then `pause` after the one before was sent. Calls `done` once, on any
  // thread. An error ends the stream.
  using Ask = std::function<void(Done done)>;

  // The caller has incremented `streams`; it is decremented when the call ends.
  static FeedCall* Start(Ask ask, Duration pause, std::shared_ptr<std::atomic<int>> streams) {
    auto call = std::shared_ptr<FeedCall>(new FeedCall(std::move(ask), pause, std::move(streams)));
    call->self_ = call;
    call->AskNext();
    return call.get();
  }

  void OnWriteDone(bool ok) override {
    std::lock_guard lock(mu_);
    if (!ok) return EndLocked(grpc::Status::CANCELLED);
    if (!waiting_.empty()) waiting_.pop_front();
    SendLocked();
  }
  void OnCancel() override {
    std::lock_guard lock(mu_);
    EndLocked(grpc::Status::CANCELLED);
  }
  void OnDone() override {
    streams_->fetch_sub(1);
    alarm_.Cancel();
    const auto last = std::move(self_);  // may destroy this
  }

 private:
  FeedCall(Ask ask, Duration pause, std::shared_ptr<std::atomic<int>> streams)
      : ask_(std::move(ask)), pause_(pause), streams_(std::move(streams)) {}

  void AskNext() {
    ask_([weak = this->weak_from_this()](absl::StatusOr<Batch> batch) {
      if (auto self = weak.lock()) self->Take(std::move(batch));
    });
  }

  void Take(absl::StatusOr<Batch> batch) {
    std::lock_guard lock(mu_);
    if (ended_) return;
    if (!batch.ok()) return EndLocked(ToGrpc(batch.status()));
    last_ = batch->last;
    for (Message& m : batch->messages) waiting_.push_back(std::move(m));
    SendLocked();
  }

  void SendLocked() {
    if (ended_) return;
    if (!waiting_.empty()) return this->StartWrite(&waiting_.front());
    if (last_) return EndLocked(grpc::Status::OK);
    // Weak: the alarm is a part of this object and must not keep it.
    alarm_.Set(DeadlineIn(pause_), [weak = this->weak_from_this()](bool ok) {
      if (auto self = weak.lock(); ok && self != nullptr) self->AskNext();
    });
  }

  void EndLocked(const grpc::Status& status) {
    if (std::exchange(ended_, true)) return;
    this->Finish(status);
  }

  const Ask ask_;
  const Duration pause_;
  const std::shared_ptr<std::atomic<int>> streams_;
  std::mutex mu_;
  bool ended_ = false;
  bool last_ = false;
  std::deque<Message> waiting_;
  grpc::Alarm alarm_;
  std::shared_ptr<FeedCall> self_;  // until OnDone
};

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_FEED_CALL_H_
