#include "lib/rpc/admin_forward.h"

#include <grpcpp/client_context.h>

#include <condition_variable>
#include <mutex>
#include <unordered_set>

#include "lib/rpc/channel.h"
#include "lib/rpc/status.h"
#include "lib/rpc/verb_requests.h"
#include "mainstay/v1/agent.grpc.pb.h"

namespace mainstay::rpc {
namespace {

using Done = std::function<void(absl::StatusOr<AdminAnswer>)>;

absl::StatusOr<AdminAnswer> ToAnswer(const v1::AdminReply& reply) {
  if (reply.unknown()) return absl::DeadlineExceededError(reply.message());
  switch (reply.status()) {
    case v1::ADMIN_STATUS_DONE:
      return AdminAnswer{election::AdminStatus::kDone, reply.message()};
    case v1::ADMIN_STATUS_ACCEPTED:
      return AdminAnswer{election::AdminStatus::kAccepted, reply.message()};
    case v1::ADMIN_STATUS_REFUSED:
      return AdminAnswer{election::AdminStatus::kRefused, reply.message()};
    default:
      return AdminAnswer{election::AdminStatus::kFailed, reply.message()};
  }
}

struct CallBase {
  virtual ~CallBase() = default;
  grpc::ClientContext context;
  std::unique_ptr<v1::Agent::Stub> stub;
};
template <typename Request, typename Reply>
struct OneCall : CallBase {
  Request request;
  Reply reply;
};

}  // namespace

struct ForwardCalls {
  TlsFor tls;
  std::mutex mu;
  std::condition_variable idle;
  std::unordered_set<CallBase*> running;
  size_t at_once = kMaxForwards;
  bool closed = false;

  void Ended(CallBase* call) {
    std::lock_guard lock(mu);
    running.erase(call);
    idle.notify_all();
  }
};

namespace {

// `done` takes an absl::StatusOr of what `convert` makes of the reply.
template <typename Call, typename Start, typename Convert, typename Finished>
void Run(const std::shared_ptr<ForwardCalls>& calls, std::shared_ptr<Call> call, Start start, Convert convert,
         const Finished& done) {
  {
    std::lock_guard lock(calls->mu);
    if (!calls->closed && calls->running.size() < calls->at_once) {
      calls->running.insert(call.get());
    } else {
      call.reset();
    }
  }
  if (call == nullptr)
    return done(absl::ResourceExhaustedError("too many requests are being forwarded; try again later"));
  start(call->stub->async(), &call->context, &call->request, &call->reply,
        [calls, call, convert, done](const grpc::Status& status) {
          if (status.ok()) {
            done(convert(call->reply));
          } else {
            done(FromGrpc(status));
          }
          calls->Ended(call.get());
        });
}

template <typename Reply, typename Request>
auto Make(const ForwardCalls& calls, const std::string& address, Request request, Duration timeout) {
  auto call = std::make_shared<OneCall<Request, Reply>>();
  call->request = std::move(request);
  call->stub = v1::Agent::NewStub(MakeChannel(address, calls.tls));
  call->context.set_deadline(DeadlineIn(timeout));
  return call;
}

}  // namespace

AdminForward::AdminForward(TlsFor tls, size_t at_once) : calls_(std::make_shared<ForwardCalls>()) {
  calls_->tls = std::move(tls);
  calls_->at_once = at_once;
}

AdminForward::~AdminForward() {
  std::unique_lock lock(calls_->mu);
  calls_->closed = true;
  for (CallBase* call : calls_->running) call->context.TryCancel();
  calls_->idle.wait(lock, [this] { return calls_->running.empty(); });  // cancelled calls end at once
}

void AdminForward::Why(const std::string& address, int limit, Duration timeout,
                       const std::function<void(absl::StatusOr<v1::WhyReply>)>& done) {
  v1::WhyRequest request;
  request.set_limit(limit);
  Run(
      calls_, Make<v1::WhyReply>(*calls_, address, std::move(request), timeout),
      [](auto* async, grpc::ClientContext* context, const auto* asked, v1::WhyReply* reply, auto end) {
        async->Why(context, asked, reply, std::move(end));
      },
      [](const v1::WhyReply& reply) { return absl::StatusOr<v1::WhyReply>(reply); }, done);
}

void AdminForward::TailLog(const std::string& address, const v1::TailLogRequest& request, Duration timeout,
                           const std::function<void(absl::StatusOr<v1::TailLogReply>)>& done) {
  Run(
      calls_, Make<v1::TailLogReply>(*calls_, address, request, timeout),
      [](auto* async, grpc::ClientContext* context, const auto* asked, v1::TailLogReply* reply, auto end) {
        async->TailLog(context, asked, reply, std::move(end));
      },
      [](const v1::TailLogReply& reply) { return absl::StatusOr<v1::TailLogReply>(reply); }, done);
}

void AdminForward::GetSettings(const std::string& address, const v1::SettingsRequest& request,
                               Duration timeout,
                               const std::function<void(absl::StatusOr<v1::SettingsReply>)>& done) {
  Run(
      calls_, Make<v1::SettingsReply>(*calls_, address, request, timeout),
      [](auto* async, grpc::ClientContext* context, const auto* asked, v1::SettingsReply* reply, auto end) {
        async->GetSettings(context, asked, reply, std::move(end));
      },
      [](const v1::SettingsReply& reply) { return absl::StatusOr<v1::SettingsReply>(reply); }, done);
}

void AdminForward::ReadBackups(const std::string& address, const v1::ReadBackupsRequest& request,
                               Duration timeout,
                               const std::function<void(absl::StatusOr<v1::ReadBackupsReply>)>& done) {
  Run(
      calls_, Make<v1::ReadBackupsReply>(*calls_, address, request, timeout),
      [](auto* async, grpc::ClientContext* context, const auto* asked, v1::ReadBackupsReply* reply,
         auto end) { async->ReadBackups(context, asked, reply, std::move(end)); },
      [](const v1::ReadBackupsReply& reply) { return absl::StatusOr<v1::ReadBackupsReply>(reply); }, done);
}

void AdminForward::Call(const std::string& address, const AdminCommand& command, const Expectation& expected,
                        Duration timeout, Done done) {
  v1::RequestMeta meta;
  meta.set_reason(command.reason);
  meta.set_expected_leader(expected.leader);
  meta.set_expected_epoch(expected.epoch);
  const auto run = [&](auto request, auto start) {
    Run(calls_, Make<v1::AdminReply>(*calls_, address, std::move(request), timeout), start, ToAnswer, done);
  };
#define MAINSTAY_CALL(Method, Request)                     \
  if (command.verb == AdminVerb::k##Method)                \
    return run(ToAgentRequest<v1::Request>(command, meta), \
               [](auto* async, auto... arguments) { async->Method(std::move(arguments)...); });
  MAINSTAY_AGENT_VERBS(MAINSTAY_CALL)
#undef MAINSTAY_CALL
  done(absl::InternalError("unknown verb"));
}

}  // namespace mainstay::rpc
