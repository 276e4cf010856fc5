#include "lib/rpc/coordinator_service.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "google/protobuf/util/time_util.h"
#include "lib/rpc/call_parts.h"
#include "lib/rpc/feed_call.h"
#include "lib/rpc/unary_call.h"

namespace mainstay::rpc {
namespace {

using coordinator::PlanRequest;
using coordinator::PlanStatus;

constexpr Duration kPlanPause = std::chrono::milliseconds(100);
constexpr Duration kShortestPause = std::chrono::milliseconds(100);
constexpr Duration kUsualPause = std::chrono::seconds(1);
constexpr size_t kEventsAtATime = 100;

using PlanFeed = FeedCall<v1::Progress>;
using ClusterFeed = FeedCall<v1::ClusterEvent>;

// The state of a plan as last sent to one client.
struct SentProgress {
  bool begun = false;
  v1::Plan plan;
};

PlanFeed::Batch NextPortion(SentProgress* told, PlanStatus seen) {
  PlanFeed::Batch out;
  out.messages = coordinator::Events(told->begun ? &told->plan : nullptr, seen);
  out.last =
      seen.dry_run || coordinator::HasEnded(seen.plan.state()) || coordinator::WaitsForItsTime(seen.plan);
  told->begun = true;
  told->plan = std::move(seen.plan);
  return out;
}

absl::Status TooManyStreams() {
  return absl::ResourceExhaustedError(
      absl::StrCat("there are ", kMaxStreams, " streams already; end some, or try again later"));
}

}  // namespace

bool CoordinatorService::TakeStream() {
  if (streams_->fetch_add(1) < kMaxStreams) return true;
  streams_->fetch_sub(1);
  return false;
}

template <typename Reply, typename Call>
CoordinatorService::Reactor* CoordinatorService::Answer(Context* context, Reply* reply, Call call) {
  const PendingCall pending = BeginCall(*context, longest_call_);
  call(pending.deadline, [unary = pending.call, reply](absl::StatusOr<Reply> answer) {
    unary->End(ToGrpc(answer.status()), [&] {
      if (answer.ok()) *reply = *std::move(answer);
    });
  });
  return pending.call.get();
}

// ---- reading ----

CoordinatorService::Reactor* CoordinatorService::ListClusters(Context* context,
                                                              const v1::ListClustersRequest* request,
                                                              v1::ListClustersReply* reply) {
  return Answer(context, reply, [&](MonoTime, auto done) { api_->List(*request, std::move(done)); });
}

CoordinatorService::Reactor* CoordinatorService::GetCluster(Context* context,
                                                            const v1::GetClusterRequest* request,
                                                            v1::GetClusterReply* reply) {
  return Answer(context, reply, [&](MonoTime, auto done) { api_->Get(*request, std::move(done)); });
}

CoordinatorService::Reactor* CoordinatorService::History(Context* context, const v1::HistoryRequest* request,
                                                         v1::HistoryReply* reply) {
  return Answer(context, reply, [&](MonoTime, auto done) { api_->History(*request, std::move(done)); });
}

CoordinatorService::Reactor* CoordinatorService::Why(Context* context,
                                                     const v1::CoordinatorWhyRequest* request,
                                                     v1::CoordinatorWhyReply* reply) {
  return Answer(context, reply,
                [&](MonoTime deadline, auto done) { api_->Why(*request, deadline, std::move(done)); });
}

CoordinatorService::Reactor* CoordinatorService::ListPlans(Context* context,
                                                           const v1::ListPlansRequest* request,
                                                           v1::ListPlansReply* reply) {
  return Answer(context, reply, [&](MonoTime, auto done) { api_->ListPlans(*request, std::move(done)); });
}

CoordinatorService::Reactor* CoordinatorService::CancelPlan(Context* context,
                                                            const v1::CancelPlanRequest* request,
                                                            v1::CancelPlanReply* reply) {
  return Answer(context, reply, [&](MonoTime, auto done) {
    api_->Cancel(*request, Actor(*context, "", tokens_), std::move(done));
  });
}

grpc::ServerWriteReactor<v1::ClusterEvent>* CoordinatorService::WatchClusters(
    Context*, const v1::WatchClustersRequest* request) {
  if (!TakeStream()) return RefuseStream<v1::ClusterEvent>(ToGrpc(TooManyStreams()));
  const Duration asked(google::protobuf::util::TimeUtil::DurationToNanoseconds(request->interval()));
  auto cursor = std::make_shared<coordinator::Cursor>(*request);
  const auto ask = [api = api_, cursor](ClusterFeed::Done done) {
    api->Events(cursor, kEventsAtATime, [done = std::move(done)](auto events) {
      if (!events.ok()) return done(events.status());
      ClusterFeed::Batch batch;
      batch.messages = *std::move(events);
      done(std::move(batch));
    });
  };
  return ClusterFeed::Start(ask, request->has_interval() ? std::max(asked, kShortestPause) : kUsualPause,
                            streams_);
}

CoordinatorService::Progress* CoordinatorService::FollowPlan(Context*, const v1::FollowPlanRequest* request) {
  if (!TakeStream()) return RefuseStream<v1::Progress>(ToGrpc(TooManyStreams()));
  const auto ask = [api = api_, request = *request,
                    told = std::make_shared<SentProgress>()](PlanFeed::Done done) {
    api->Plan(request, [told, done = std::move(done)](absl::StatusOr<PlanStatus> seen) {
      done(seen.ok() ? NextPortion(told.get(), *std::move(seen))
                     : absl::StatusOr<PlanFeed::Batch>(seen.status()));
    });
  };
  return PlanFeed::Start(ask, kPlanPause, streams_);
}

// ---- changing ----

CoordinatorService::Progress* CoordinatorService::Change(Context* context, const v1::ClusterRef& cluster,
                                                         PlanRequest ask) {
  if (ask.verb == AdminVerb::kBackup && !ask.members.empty())
    return RefuseStream<v1::Progress>(ToGrpc(absl::UnimplementedError(
        "member: the primary's agent chooses from which member a backup is made; leave it out")));
  if (!TakeStream()) return RefuseStream<v1::Progress>(ToGrpc(TooManyStreams()));
  ask.meta.set_id(RequestId(context, ask.meta.id()));
  ask.actor = Actor(*context, "", tokens_);
  // The first answer is the plan as it began; from then on it is followed.
  const auto next = [api = api_, cluster, ask = std::move(ask),
                     told = std::make_shared<SentProgress>()](PlanFeed::Done done) {
    auto take = [told, done = std::move(done)](absl::StatusOr<PlanStatus> seen) {
      done(seen.ok() ? NextPortion(told.get(), *std::move(seen))
                     : absl::StatusOr<PlanFeed::Batch>(seen.status()));
    };
    if (!told->begun) return api->Change(cluster, ask, std::move(take));
    v1::FollowPlanRequest follow;
    follow.set_id(told->plan.id());
    *follow.mutable_cluster() = told->plan.cluster();
    api->Plan(std::move(follow), std::move(take));
  };
  return PlanFeed::Start(next, kPlanPause, streams_);
}

// ---- logs and configuration ----

grpc::ServerWriteReactor<v1::LogLine>* CoordinatorService::Logs(Context*, const v1::LogsRequest* request) {
  using LogFeed = FeedCall<v1::LogLine>;
  if (!TakeStream()) return RefuseStream<v1::LogLine>(ToGrpc(TooManyStreams()));
  auto cursor = std::make_shared<LogCursor>();
  cursor->request = *request;
  const auto ask = [api = api_, cursor](LogFeed::Done done) {
    api->Logs(cursor, [cursor, done = std::move(done)](auto lines) {
      if (!lines.ok()) return done(lines.status());
      done(LogFeed::Batch{.messages = *std::move(lines), .last = !cursor->request.follow()});
    });
  };
  return LogFeed::Start(ask, kUsualPause, streams_);
}

CoordinatorService::Reactor* CoordinatorService::GetConfig(Context* context,
                                                           const v1::GetConfigRequest* request,
                                                           v1::GetConfigReply* reply) {
  return Answer(context, reply,
                [&](MonoTime deadline, auto done) { api_->GetConfig(*request, deadline, std::move(done)); });
}

CoordinatorService::Reactor* CoordinatorService::EditConfig(Context* context,
                                                            const v1::EditConfigRequest* request,
                                                            v1::EditConfigReply* reply) {
  v1::EditConfigRequest edit = *request;
  edit.mutable_meta()->set_id(RequestId(context, request->meta().id()));
  return Answer(context, reply, [&](MonoTime deadline, auto done) {
    api_->EditConfig(std::move(edit), Actor(*context, "", tokens_), deadline, std::move(done));
  });
}

// ---- backups ----

CoordinatorService::Reactor* CoordinatorService::ListBackups(Context* context,
                                                             const v1::ListBackupsRequest* request,
                                                             v1::ListBackupsReply* reply) {
  return Answer(context, reply, [&](MonoTime deadline, auto done) {
    api_->ListBackups(*request, deadline, std::move(done));
  });
}

}  // namespace mainstay::rpc
