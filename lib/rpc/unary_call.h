// One unary call that may be answered later, from any thread, or never. Only for lib/rpc: includes gRPC.
//
// gRPC waits for Finish for ever, even after the client is gone. This class finishes a cancelled call
// (deadline, lost connection, shutdown) itself and drops a late answer.
#ifndef MAINSTAY_LIB_RPC_UNARY_CALL_H_
#define MAINSTAY_LIB_RPC_UNARY_CALL_H_

#include <grpcpp/alarm.h>
#include <grpcpp/support/server_callback.h>

#include <functional>
#include <memory>
#include <mutex>
#include <utility>

namespace mainstay::rpc {

class UnaryCall : public grpc::ServerUnaryReactor, public std::enable_shared_from_this<UnaryCall> {
 public:
  static std::shared_ptr<UnaryCall> Make() {
    auto call = std::shared_ptr<UnaryCall>(new UnaryCall);
    call->self_ = call;
    return call;
  }
  // If the call has not ended yet, runs `fill` to write the reply, finishes the call and returns true.
  bool End(const grpc::Status& status, const std::function<void()>& fill = {}) {
    std::lock_guard lock(mu_);
    if (ended_) return false;
    ended_ = true;
    if (fill) fill();
    Finish(status);
    return true;
  }
  // Ends the call then, unless it has ended. Only before the call is handed to gRPC.
  void EndAt(gpr_timespec when, grpc::Status status) {
    alarm_ = std::make_unique<grpc::Alarm>();
    alarm_->Set(when, [weak = weak_from_this(), status = std::move(status)](bool ok) {
      if (const auto self = weak.lock(); ok && self != nullptr) self->End(status);
    });
  }
  void OnCancel() override { End(grpc::Status::CANCELLED); }
  void OnDone() override {
    if (alarm_ != nullptr) alarm_->Cancel();
    const auto last = std::move(self_);  // may destroy this
  }

 private:
  UnaryCall() = default;
  std::mutex mu_;
  bool ended_ = false;
  std::unique_ptr<grpc::Alarm> alarm_;
  std::shared_ptr<UnaryCall> self_;  // until OnDone
};

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_UNARY_CALL_H_
