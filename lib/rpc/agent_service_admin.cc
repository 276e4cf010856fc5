// The agent's gRPC methods that change something (switchover, failover, restart, backup, ...): each request
// is validated, audited and executed once per idempotency id.
#include "absl/strings/str_cat.h"
#include "google/protobuf/util/time_util.h"
#include "lib/base/strings.h"
#include "lib/engine/description.h"
#include "lib/rpc/agent_service.h"
#include "lib/rpc/api/rights.h"
#include "lib/rpc/call_parts.h"
#include "lib/rpc/status.h"
#include "lib/rpc/unary_call.h"
#include "lib/rpc/wire/convert.h"

namespace mainstay::rpc {
namespace {

std::string Content(const AdminCommand& c) {
  return absl::StrCat(ToString(c.verb), "|", c.target, "|", c.accept_loss, "|",
                      static_cast<int>(c.durability), "|", ToString(c.task), "|", Fnv1a64(c.definitions), "|",
                      c.time_ms, "|", c.backup, "|", c.job, "|", c.order.archive, "|", c.order.full);
}

// Compares the leader and epoch that the caller expects with the actual ones. Returns the mismatch, or "".
std::string CheckExpected(const v1::RequestMeta& meta, const StatusView& now) {
  if (!meta.expected_leader().empty() && meta.expected_leader() != now.leader) {
    return absl::StrCat(
        "you expected ", meta.expected_leader(), " to be the ", engine::Describe(now.engine).leader, ", but ",
        now.leader.empty() ? "no member" : now.leader, " is; check `mainstay status` and try again");
  }
  if (meta.expected_epoch() != 0 && meta.expected_epoch() != now.epoch) {
    return absl::StrCat("you expected epoch ", meta.expected_epoch(), ", but it is ", now.epoch,
                        "; check `mainstay status` and try again");
  }
  return "";
}

}  // namespace

void AgentService::Submit(const AdminCommand& command, const std::string& method) {
  const MonoTime began = BootClock().Now();
  CallRecord record;
  record.method = method;
  record.command = command;
  shared_->Audit(record);
  options_.api->Submit(command, [shared = shared_, record, began](const AdminAnswer& answer) mutable {
    record.started = false;
    record.answer = answer;
    record.took = BootClock().Now() - began;
    shared->Audit(record);
    shared->answers.Finish(record.command.id, answer);
  });
}

template <typename Request>
AgentService::Reactor* AgentService::Admin(Context* context, const Request* request, v1::AdminReply* reply,
                                           AdminCommand command) {
  CallRecord record;
  record.method = MethodOf(command.verb);
  command.id = request->meta().id();
  command.reason = request->meta().reason();
  command.actor = Actor(*context, options_.cluster);
  command.peer = context->peer();
  record.command = command;
  absl::Status status = CheckMeta(request->meta());
  if (status.ok()) status = CheckName(command.target, "target", true);
  if (status.ok()) {
    auto deadline = CallDeadline(context);
    status = deadline.status();
    if (deadline.ok()) command.deadline = *deadline;
  }
  const auto refuse = [&](const absl::Status& why) {
    record.started = false;
    record.refused = why.ToString();
    shared_->Audit(record);
    return EndNow(why);
  };
  if (!status.ok()) return refuse(status);

  auto call = UnaryCall::Make();
  const auto deliver = [call, reply, id = command.id, member = options_.member](const AdminAnswer& answer) {
    call->End(grpc::Status::OK, [&] {
      reply->set_id(id);
      reply->set_status(ToProto(answer.status));
      reply->set_message(answer.message);
      reply->set_member(member);
      for (const std::string& sentence : answer.left) reply->add_left(sentence);
    });
  };
  IdempotencyCache::Verdict verdict = IdempotencyCache::Verdict::kRepeated;
  status = shared_->answers.Begin(command.id, Content(command), BootClock().Now(), deliver, &verdict);
  if (!status.ok()) {
    call->End(ToGrpc(status));
    record.started = false;
    record.refused = status.ToString();
    shared_->Audit(record);
    return call.get();
  }
  if (verdict == IdempotencyCache::Verdict::kNew) {
    const std::string unexpected = CheckExpected(request->meta(), *options_.api->Snapshot());
    if (unexpected.empty()) {
      Submit(command, record.method);
    } else {
      record.started = false;
      record.answer = {election::AdminStatus::kRefused, unexpected};
      shared_->Audit(record);
      shared_->answers.Finish(command.id, record.answer);
    }
  }
  return call.get();
}

template <typename Request>
AgentService::Reactor* AgentService::AdminOfMember(Context* context, const Request* request,
                                                   v1::AdminReply* reply, AdminVerb verb,
                                                   AdminCommand command) {
  command.verb = verb;
  command.target = request->target().empty() ? options_.member : request->target();
  if (command.target != options_.member && CheckName(command.target, "target").ok()) {
    return EndNow(absl::InvalidArgumentError(absl::StrCat("target: this is ", options_.member, ", not ",
                                                          command.target, "; ask that member's agent")));
  }
  return Admin(context, request, reply, std::move(command));
}

AgentService::Reactor* AgentService::Switchover(Context* context, const v1::SwitchoverRequest* request,
                                                v1::AdminReply* reply) {
  AdminCommand command;
  command.verb = AdminVerb::kSwitchover;
  command.target = request->target();
  return Admin(context, request, reply, std::move(command));
}

AgentService::Reactor* AgentService::Failover(Context* context, const v1::FailoverRequest* request,
                                              v1::AdminReply* reply) {
  AdminCommand command;
  command.verb = AdminVerb::kFailover;
  command.target = request->target();
  command.accept_loss = request->accept_loss();
  return Admin(context, request, reply, std::move(command));
}

AgentService::Reactor* AgentService::Pause(Context* context, const v1::PauseRequest* request,
                                           v1::AdminReply* reply) {
  AdminCommand command;
  command.verb = AdminVerb::kPause;
  return Admin(context, request, reply, std::move(command));
}

AgentService::Reactor* AgentService::Resume(Context* context, const v1::ResumeRequest* request,
                                            v1::AdminReply* reply) {
  AdminCommand command;
  command.verb = AdminVerb::kResume;
  return Admin(context, request, reply, std::move(command));
}

AgentService::Reactor* AgentService::SetDurability(Context* context, const v1::SetDurabilityRequest* request,
                                                   v1::AdminReply* reply) {
  AdminCommand command;
  command.verb = AdminVerb::kSetDurability;
  auto durability = FromProto(request->durability());
  if (!durability.ok()) return EndNow(durability.status());
  command.durability = *durability;
  return Admin(context, request, reply, std::move(command));
}

AgentService::Reactor* AgentService::Forget(Context* context, const v1::ForgetRequest* request,
                                            v1::AdminReply* reply) {
  AdminCommand command;
  command.verb = AdminVerb::kForget;
  command.target = request->target();
  if (auto status = CheckName(command.target, "target"); !status.ok()) return EndNow(status);
  command.accept_loss = request->accept_loss();
  return Admin(context, request, reply, std::move(command));
}

AgentService::Reactor* AgentService::Fence(Context* context, const v1::FenceRequest* request,
                                           v1::AdminReply* reply) {
  return AdminOfMember(context, request, reply, AdminVerb::kFence);
}
AgentService::Reactor* AgentService::Unfence(Context* context, const v1::UnfenceRequest* request,
                                             v1::AdminReply* reply) {
  return AdminOfMember(context, request, reply, AdminVerb::kUnfence);
}
AgentService::Reactor* AgentService::Restart(Context* context, const v1::RestartRequest* request,
                                             v1::AdminReply* reply) {
  return AdminOfMember(context, request, reply, AdminVerb::kRestart);
}
AgentService::Reactor* AgentService::Reload(Context* context, const v1::ReloadRequest* request,
                                            v1::AdminReply* reply) {
  return AdminOfMember(context, request, reply, AdminVerb::kReload);
}
AgentService::Reactor* AgentService::Reinit(Context* context, const v1::ReinitRequest* request,
                                            v1::AdminReply* reply) {
  AdminCommand command;
  command.accept_loss = request->accept_loss();
  return AdminOfMember(context, request, reply, AdminVerb::kReinit, std::move(command));
}

AgentService::Reactor* AgentService::RestoreData(Context* context, const v1::RestoreDataRequest* request,
                                                 v1::AdminReply* reply) {
  AdminCommand command;
  command.job = request->prepared_by();
  return AdminOfMember(context, request, reply, AdminVerb::kRestoreData, std::move(command));
}

AgentService::Reactor* AgentService::Backup(Context* context, const v1::MakeBackupRequest* request,
                                            v1::AdminReply* reply) {
  return AdminOfMember(context, request, reply, AdminVerb::kBackup,
                       {.order = {request->archive(), request->full(), request->storage()}});
}

AgentService::Reactor* AgentService::PrepareRestore(Context* context,
                                                    const v1::PrepareRestoreRequest* request,
                                                    v1::AdminReply* reply) {
  AdminCommand command;
  command.time_ms = google::protobuf::util::TimeUtil::TimestampToMilliseconds(request->time());
  command.backup = request->backup();
  if (command.time_ms <= 0) return EndNow(absl::InvalidArgumentError("time: is missing; name a time"));
  return AdminOfMember(context, request, reply, AdminVerb::kPrepareRestore, std::move(command));
}

AgentService::Reactor* AgentService::EndBackupJob(Context* context, const v1::EndBackupJobRequest* request,
                                                  v1::AdminReply* reply) {
  AdminCommand command;
  command.job = request->job();
  if (command.job.empty()) return EndNow(absl::InvalidArgumentError("job: is missing; name one"));
  return AdminOfMember(context, request, reply, AdminVerb::kEndBackupJob, std::move(command));
}

AgentService::Reactor* AgentService::Broker(Context* context, const v1::BrokerRequest* request,
                                            v1::AdminReply* reply) {
  AdminCommand command;
  command.verb = AdminVerb::kBroker;
  auto task = FromProto(request->task());
  if (!task.ok()) return EndNow(task.status());
  command.task = *task;
  command.definitions = request->definitions();
  return Admin(context, request, reply, std::move(command));
}

}  // namespace mainstay::rpc
