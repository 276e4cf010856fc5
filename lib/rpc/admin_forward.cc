#include "lib/rpc/admin_forward.h"

#include <grpcpp/client_context.h>

#include <condition_variable>
#include <mutex>
#include <unordered_set>

#include "absl/strings/str_cat.h"
#include "google/protobuf/util/time_util.h"
#include "lib/rpc/channel.h"
#include "lib/rpc/status.h"
#include "lib/rpc/wire/convert.h"
#include "mainstay/v1/agent.grpc.pb.h"

namespace mainstay::rpc {
namespace {

using Done = std::function<void(absl::StatusOr<AdminAnswer>)>;

AdminAnswer ToAnswer(const v1::AdminReply& reply) {
  switch (reply.status()) {
    case v1::ADMIN_STATUS_DONE:
      return {election::AdminStatus::kDone, reply.message()};
    case v1::ADMIN_STATUS_ACCEPTED:
      return {election::AdminStatus::kAccepted, reply.message()};
    case v1::ADMIN_STATUS_REFUSED:
      return {election::AdminStatus::kRefused, reply.message()};
    default:
      return {election::AdminStatus::kFailed, reply.message()};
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
  const auto run = [&](auto request, auto start) {
    v1::RequestMeta* meta = request.mutable_meta();
    meta->set_id(command.id);
    meta->set_reason(command.reason);
    meta->set_expected_leader(expected.leader);
    meta->set_expected_epoch(expected.epoch);
    Run(calls_, Make<v1::AdminReply>(*calls_, address, std::move(request), timeout), start, ToAnswer, done);
  };
  const auto targeted = [&](auto request, auto start) {
    request.set_target(command.target);
    if constexpr (requires { request.set_accept_loss(true); }) request.set_accept_loss(command.accept_loss);
    run(std::move(request), start);
  };
#define MAINSTAY_FORWARD(METHOD)                                                                      \
  [](auto* async, grpc::ClientContext* context, const auto* asked, v1::AdminReply* reply, auto end) { \
    async->METHOD(context, asked, reply, std::move(end));                                             \
  }
  switch (command.verb) {
    case AdminVerb::kSwitchover:
      return targeted(v1::SwitchoverRequest(), MAINSTAY_FORWARD(Switchover));
    case AdminVerb::kFailover:
      return targeted(v1::FailoverRequest(), MAINSTAY_FORWARD(Failover));
    case AdminVerb::kPause:
      return run(v1::PauseRequest(), MAINSTAY_FORWARD(Pause));
    case AdminVerb::kResume:
      return run(v1::ResumeRequest(), MAINSTAY_FORWARD(Resume));
    case AdminVerb::kSetDurability: {
      v1::SetDurabilityRequest request;
      request.set_durability(ToProto(command.durability));
      return run(std::move(request), MAINSTAY_FORWARD(SetDurability));
    }
    case AdminVerb::kForget:
      return targeted(v1::ForgetRequest(), MAINSTAY_FORWARD(Forget));
    case AdminVerb::kFence:
      return targeted(v1::FenceRequest(), MAINSTAY_FORWARD(Fence));
    case AdminVerb::kUnfence:
      return targeted(v1::UnfenceRequest(), MAINSTAY_FORWARD(Unfence));
    case AdminVerb::kRestart:
      return targeted(v1::RestartRequest(), MAINSTAY_FORWARD(Restart));
    case AdminVerb::kReload:
      return targeted(v1::ReloadRequest(), MAINSTAY_FORWARD(Reload));
    case AdminVerb::kReinit:
      return targeted(v1::ReinitRequest(), MAINSTAY_FORWARD(Reinit));
    case AdminVerb::kRestoreData: {
      v1::RestoreDataRequest request;
      request.set_prepared_by(command.job);
      return targeted(std::move(request), MAINSTAY_FORWARD(RestoreData));
    }
    case AdminVerb::kBackup:
      return targeted(v1::MakeBackupRequest(), MAINSTAY_FORWARD(Backup));
    case AdminVerb::kPrepareRestore: {
      v1::PrepareRestoreRequest request;
      *request.mutable_time() = google::protobuf::util::TimeUtil::MillisecondsToTimestamp(command.time_ms);
      request.set_backup(command.backup);
      return targeted(std::move(request), MAINSTAY_FORWARD(PrepareRestore));
    }
    case AdminVerb::kEndBackupJob: {
      v1::EndBackupJobRequest request;
      request.set_job(command.job);
      return targeted(std::move(request), MAINSTAY_FORWARD(EndBackupJob));
    }
    case AdminVerb::kBroker:  // never forwarded
      break;
  }
  done(absl::InternalError("unknown verb"));
#undef MAINSTAY_FORWARD
}

}  // namespace mainstay::rpc
