// The maintenance leader's part of Maintainer: runs for election, gathers facts about members and queues, and
// executes the planned step, retrying with backoff.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "lib/base/random.h"
#include "lib/base/result.h"
#include "lib/rabbitmq/cluster/maintainer.h"

namespace mainstay::rabbitmq::cluster {
namespace {

constexpr size_t kAskedQueues = 32;  // in one tick
constexpr Duration kOnlyCopiesFresh = std::chrono::seconds(10);

}  // namespace

void Maintainer::EnsureElector() {
  // A failed elector has logged its error and never leads again. The status shows it until the next one starts.
  if (const absl::Status error = elector_ == nullptr ? absl::OkStatus() : elector_->Status().error;
      !error.ok()) {
    lead_trouble_ = std::string(error.message());
    Yield(options_.stand_again);
  }
  if (elector_ != nullptr || BootClock().Now() < stand_at_) return;
  lease::ElectorOptions options = options_.elector;
  options.min_epoch = highest_epoch_;
  lease::ElectorCallbacks callbacks;
  callbacks.on_decision = [](const char*, const char*, const std::string&) {};
  auto elector = lease::Elector::Create(ports_.lock, std::move(options), std::move(callbacks));
  if (!elector.ok()) {
    stand_at_ = BootClock().Now() + options_.stand_again;
    lead_trouble_ = std::string(elector.status().message());
    LogDecision("lead.trouble", lead_trouble_);
    return;
  }
  elector_ = *std::move(elector);
  elector_->Start();
}

void Maintainer::Yield(Duration pause) {
  elector_->Stop(std::chrono::seconds(2));
  elector_.reset();
  stand_at_ = BootClock().Now() + pause;
}

void Maintainer::TakeMembers() {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (new_members_) members_ = *std::exchange(new_members_, std::nullopt);
}

View Maintainer::Gather(const MemberFacts& own) {
  View view;
  view.self = options_.name;
  view.epoch = elector_->CurrentPermission().epoch();
  view.nonce = RandomHex(8);
  std::vector<MaintainerOptions::Peer> all = members_;
  if (cell_.cluster_plan)  // recorded but no longer configured: treated as unreachable
    for (const MemberEntry& e : cell_.cluster_plan->members)
      if (std::none_of(all.begin(), all.end(), [&](const auto& p) { return p.name == e.name; }))
        all.push_back({e.name, e.node});
  std::vector<std::string> names;
  for (const auto& p : members_)
    if (p.name != options_.name) names.push_back(p.name);
  const std::vector<absl::StatusOr<std::string>> answers = ports_.peers->AskFacts(names, options_.ask);
  std::string shape;
  for (const auto& p : all) {
    MemberFacts f{.name = p.name, .node = p.node};
    const auto at = std::find(names.begin(), names.end(), p.name) - names.begin();
    f.named = p.name == options_.name || static_cast<size_t>(at) < names.size();
    if (p.name == options_.name) {
      f = own;
    } else if (static_cast<size_t>(at) < std::min(names.size(), answers.size()) && answers[at].ok()) {
      absl::StatusOr<MemberFacts> read = DecodeFacts(*answers[at]);
      // A different name means that another member's agent answers at this address.
      if (read.ok() && read->name == p.name && read->node == p.node) {
        f = *std::move(read);
        f.heard = true;
      } else {
        LogDecision(
            "peer.trouble",
            absl::StrCat(p.name, ": ",
                         read.ok()
                             ? "its address answers with a different member or node name; check `members`"
                             : read.status().message()));
      }
    }
    absl::StrAppend(&shape, f.name, f.ready() ? f.start : "-", ";");
    view.members.push_back(std::move(f));
  }
  const MonoTime now = BootClock().Now();
  if (shape != shape_) shape_since_ = now;
  shape_ = shape;
  view.calm = now - shape_since_;
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (asked_) view.request = asked_->request;
  }
  if (own.ready()) {
    AddQueues(&view);
    AddOnlyCopies(&view);
  }
  return view;
}

// Finds the queues that exist only on departing members. The result is cached, because a member may wait long
// and the query lists all classic queues.
void Maintainer::AddOnlyCopies(View* view) {
  const std::vector<std::string> nodes = LeavingNodes(*view, cell_.cluster_plan);
  const MonoTime now = BootClock().Now();
  if (!view->request && nodes == only_copies_of_ && now - only_copies_at_ < kOnlyCopiesFresh) {
    view->only_copies = only_copies_;
    return;
  }
  for (const std::string& node : nodes) {
    auto queues = control_.QueuesOnlyOn(node);
    OnlyCopies& copies = view->only_copies.emplace_back();
    copies.node = node;
    if (queues.ok())
      copies.queues = *std::move(queues);
    else
      copies.problem = std::string(queues.status().message());
  }
  only_copies_ = view->only_copies;
  only_copies_of_ = nodes;
  only_copies_at_ = now;
}

void Maintainer::AddQueues(View* view) {
  const auto queues = control_.ReplicatedQueues();
  if (!queues.ok()) {
    view->queues_problem = std::string(queues.status().message());
    return;
  }
  // Progress from an earlier term as leader is stale.
  if (view->epoch != progress_epoch_) progress_ = Progress();
  progress_epoch_ = view->epoch;
  progress_.Update(*queues, shape_);
  for (const auto& q : progress_.ToAsk(kAskedQueues)) {
    const auto replicas = control_.Progress(q);
    absl::Status status = replicas.status();
    if (replicas.ok()) {
      progress_.Answer(q.vhost, q.name, *replicas);
      // A broker that crashes just after a declaration forgets its replica, and starts an empty one. The leader of an idle queue never notices.
      for (const rabbitmq::ReplicaProgress& r : *replicas)
        if (r.blank && r.votes) status.Update(control_.WakeReplica(q, r.node));
    }
    if (status.ok()) continue;
    // Retry next tick. If the broker does not answer, skip the remaining queues.
    progress_.Unanswered(q.vhost, q.name, std::string(status.message()));
    if (absl::IsDeadlineExceeded(status) || absl::IsUnavailable(status)) break;
  }
  view->queues = progress_.Facts();
  view->queues_known = true;
}

// Failed steps are retried with backoff, so that a struggling broker is not called every second.
bool Maintainer::HoldOff(const Step& step, MonoTime now) const {
  return failing_ == absl::StrCat(step.row, step.node, step.vhost, step.queue) && !backoff_.Due(now);
}

absl::Status Maintainer::Call(const Step& step) {
  switch (step.kind) {
    case Step::Kind::kForget:
      return control_.Forget(step.node);
    case Step::Kind::kAddReplica:
      return step.stream ? control_.AddStreamReplica(step.vhost, step.queue, step.node)
                         : control_.AddMember(step.vhost, step.queue, step.node);
    case Step::Kind::kDeleteReplica:
      return step.stream ? control_.DeleteStreamReplica(step.vhost, step.queue, step.node)
                         : control_.DeleteMember(step.vhost, step.queue, step.node);
    case Step::Kind::kLeaveStreams:
      return control_.LeaveStreamCoordinator(step.node);
    case Step::Kind::kRebalance: {
      // The broker continues after our timeout, and nothing depends on the result. With mixed versions, as in
      // a rolling update, it gives up on each queue after 5 s.
      const absl::Status done = control_.Rebalance();
      return absl::IsDeadlineExceeded(done) || absl::IsAborted(done) ? absl::OkStatus() : done;
    }
    default:
      return absl::OkStatus();
  }
}

absl::Status Maintainer::ExecuteLeaderStep(const Step& step) {
  if (step.kind == Step::Kind::kWait) return absl::OkStatus();
  if (step.kind == Step::Kind::kRefuse) {
    Answer(absl::FailedPreconditionError(step.sentence));
    return absl::OkStatus();
  }
  if (step.kind == Step::Kind::kYield) {
    // Superseded: only the epoch was too low.
    Yield(step.row == std::string("superseded") ? Duration::zero() : options_.stand_again);
    return absl::OkStatus();
  }
  // If MayAct holds, enough of the lease is left for one call.
  if (!elector_->MayAct()) return absl::UnavailableError("this member lost the maintenance lease");
  MAINSTAY_RETURN_IF_ERROR(Call(step));
  if (step.next) {
    MAINSTAY_RETURN_IF_ERROR(WriteClusterPlan(*step.next));
  }
  if (step.answers) Answer(absl::OkStatus());
  return absl::OkStatus();
}

void Maintainer::Lead(const MemberFacts& own) {
  const bool leading = elector_ != nullptr && elector_->MayAct();
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    status_.leading = leading;
    status_.leader = elector_ == nullptr ? "" : elector_->Status().leader;
    if (!leading) {
      status_.row = status_.sentence = status_.queue_doubt = status_.stop_obstacle = "";
      status_.examined_at = MonoTime();
      status_.findings.clear();
      status_.unusable_queues.clear();
    }
  }
  if (!leading) {
    if (elector_ != nullptr) lead_trouble_.clear();
    Answer(absl::UnavailableError("this member is no longer the maintenance leader; try again"));
    return;
  }
  if (!cell_.known) ReadClusterPlan();
  if (!cell_.known) return;  // do nothing while the plan cannot be read
  TakeMembers();
  const MonoTime examined_at = BootClock().Now();
  const View view = Gather(own);
  const Step step = Plan(view, cell_.cluster_plan, options_.settings);
  LogDecision(step.row, step.sentence);
  const MonoTime now = BootClock().Now();
  if (!HoldOff(step, now)) {
    const absl::Status done = ExecuteLeaderStep(step);
    lead_trouble_ = done.ok() ? "" : absl::StrCat(step.sentence, ": ", done.message());
    if (done.ok()) {
      failing_.clear();
      backoff_.Reset();
    } else {
      failing_ = absl::StrCat(step.row, step.node, step.vhost, step.queue);
      backoff_.Failed(now);
      LogDecision(step.row, absl::StrCat("failed, will retry: ", done.message()));
    }
  }
  std::vector<std::string> unusable_queues;
  std::vector<std::string> findings = Findings(view, cell_.cluster_plan, &unusable_queues);
  std::string doubt = QueueDoubt(view, cell_.cluster_plan);
  std::string obstacle = StopObstacle(view, cell_.cluster_plan);
  const std::lock_guard<std::mutex> lock(mutex_);
  status_.row = step.row;
  status_.sentence = step.sentence;
  status_.findings = std::move(findings);
  status_.unusable_queues = std::move(unusable_queues);
  status_.queue_doubt = std::move(doubt);
  status_.stop_obstacle = std::move(obstacle);
  status_.examined_at = examined_at;
}

}  // namespace mainstay::rabbitmq::cluster
