#include "lib/rabbitmq/cluster/maintainer.h"

#include "absl/strings/str_cat.h"
#include "lib/base/random.h"
#include "lib/base/result.h"
#include "lib/base/thread.h"

namespace mainstay::rabbitmq::cluster {
namespace {

// Older facts are not sent to peers.
constexpr Duration kFresh = std::chrono::seconds(8);
// A watch can miss changes, so the plan is also reread at this interval.
constexpr Duration kReread = std::chrono::seconds(10);

absl::Status CheckMembers(const std::vector<MaintainerOptions::Peer>& members) {
  if (members.size() <= kMaxMembers) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("maintenance: ", members.size(), " members are too many: at most ", kMaxMembers));
}

}  // namespace

Maintainer::Maintainer(MaintainerOptions options, Ports ports)
    : options_(std::move(options)),
      ports_(ports),
      control_(ports.caller, options_.node),
      disk_(options_.data_dir, options_.metadata_path),
      observer_(options_.name, options_.node, ports.broker, &control_, &disk_),
      members_(options_.members) {}

Maintainer::~Maintainer() { Stop(); }

absl::Status Maintainer::Start() {
  MAINSTAY_RETURN_IF_ERROR(CheckMembers(options_.members));
  MAINSTAY_RETURN_IF_ERROR(disk_.Open());
  thread_ = StartThread("maintenance", [this] { Run(); });
  return absl::OkStatus();
}

void Maintainer::Stop() {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    stop_ = true;
  }
  wake_.notify_all();
  ports_.plan_store->Interrupt();
  if (thread_.joinable()) thread_.join();
}

void Maintainer::Run() {
  while (true) {
    const MonoTime next = BootClock().Now() + options_.tick;
    Tick();
    // Sleep for the rest of the tick, or until the cluster plan changes.
    if (BootClock().Now() < next) {
      if (const auto change = ports_.plan_store->Await(watched_, next, options_.store))
        OnStoreChange(*change);
    }
    std::unique_lock<std::mutex> lock(mutex_);
    const Duration left = next - BootClock().Now();
    if (!stop_ && left > Duration::zero())
      wake_.wait_for(lock, std::min<Duration>(left, std::chrono::milliseconds(200)),
                     [this] { return stop_; });
    if (stop_) break;
  }
  if (elector_ != nullptr) elector_->Stop(std::chrono::seconds(2));
  elector_.reset();
  Answer(absl::UnavailableError("the agent is shutting down"));
}

void Maintainer::Tick() {
  if (BootClock().Now() - read_at_ > kReread || !cell_.known) ReadClusterPlan();
  MemberFacts facts;
  const absl::Status own = StepLocal(&facts);
  if (!facts.name.empty()) {
    EnsureElector();
    Lead(facts);
  }
  // Set once a tick, so that a lasting trouble never seems to have ended.
  const std::lock_guard<std::mutex> lock(mutex_);
  status_.trouble = !own.ok()                ? std::string(own.message())
                    : !lead_trouble_.empty() ? lead_trouble_
                                             : cell_.problem;
  status_.broker_problem = observer_.problem();
}

// ---- the cluster plan ----

void Maintainer::Take(const lease::StoreAnswer& answer) {
  read_at_ = BootClock().Now();
  cell_.known = false;
  cell_.problem = answer.detail;
  switch (answer.outcome) {
    case lease::StoreOutcome::kNotFound:
      cell_ = Cell{.known = true};
      return;
    case lease::StoreOutcome::kUnreadable:
      // Treat the plan as missing: the leader rebuilds it from the members' facts.
      cell_ = Cell{.known = true, .version = answer.version, .problem = answer.detail};
      return;
    case lease::StoreOutcome::kOk:
      break;
    default:
      return;
  }
  cell_ = Cell{.known = true, .version = answer.version};
  absl::StatusOr<ClusterPlan> cluster_plan = DecodeClusterPlan(answer.document.state);
  if (cluster_plan.ok()) {
    highest_epoch_ = std::max(highest_epoch_, cluster_plan->epoch);
    if (cluster_plan->bootstrap) seen_bootstrap_ = cluster_plan->bootstrap->nonce;
    cell_.cluster_plan = *std::move(cluster_plan);
  } else {
    cell_.problem = std::string(cluster_plan.status().message());
  }
}

// A watch event only invalidates the cached plan. It may predate our own last write, and caching it would
// make the next write fail.
void Maintainer::OnStoreChange(const lease::StoreAnswer& change) {
  if (change.outcome != lease::StoreOutcome::kUnknown) watched_ = change.version;
  if (change.outcome == lease::StoreOutcome::kUnknown || change.version != cell_.version) cell_.known = false;
}

void Maintainer::ReadClusterPlan() { Take(ports_.plan_store->Read(BootClock().Now() + options_.store)); }

absl::Status Maintainer::WriteClusterPlan(const ClusterPlan& next) {
  lease::Document document;
  document.state = EncodeClusterPlan(next);
  const MonoTime deadline = BootClock().Now() + options_.store;
  const lease::StoreAnswer answer = cell_.version.empty()
                                        ? ports_.plan_store->Create(document, deadline)
                                        : ports_.plan_store->Update(document, cell_.version, deadline);
  if (answer.outcome == lease::StoreOutcome::kOk) {
    cell_ = Cell{.known = true, .version = answer.version, .cluster_plan = next};
    if (next.bootstrap) seen_bootstrap_ = next.bootstrap->nonce;
    return absl::OkStatus();
  }
  cell_.known = false;  // read again before anything else is done
  return absl::AbortedError(
      absl::StrCat("the cluster plan could not be saved: ",
                   answer.detail.empty() ? "it was changed concurrently" : answer.detail));
}

// ---- the member's part ----

MemberInput Maintainer::MakeMemberInput(const MemberFacts& facts) const {
  MemberInput own;
  own.facts = facts;
  own.cluster_plan_known = cell_.known;
  // Never act on a cached plan that can no longer be read.
  if (cell_.known) own.cluster_plan = cell_.cluster_plan;
  own.drained_here = disk_.metadata().drained;
  own.draining_for = BootClock().Now() - drain_began_;
  own.forced = forced_ || (marked_ && !(facts.khepri && facts.broker != Broker::kStopped));
  own.queues_alone = queues_alone_;
  own.unknown_data = observer_.unknown_data();
  const std::lock_guard<std::mutex> lock(mutex_);
  own.ending = ending_;
  return own;
}

// Cancels the request. False if it is too late: the member has left the cluster, so its data are useless.
bool Maintainer::TakeBack(const MemberFacts& facts) {
  const std::optional<ClusterPlan>& plan = cell_.cluster_plan;
  if (plan && facts.wants(RestartKind::kReinitialize) &&
      (plan->Forgotten(facts.name, facts.disk) || plan->Find(facts.name) == nullptr))
    return false;
  // This makes the leader cancel the removal, including one that it is just starting for the same request.
  const bool removed = plan && plan->removal && plan->removal->name == facts.name;
  declined_ = removed ? plan->removal->id : facts.request_id;
  return true;
}

absl::Status Maintainer::TakeRequests(MemberFacts* facts) {
  std::optional<RestartKind> asked;
  bool cancelled, accept_loss;
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (cancelled_ && !cell_.known) return absl::OkStatus();  // cannot tell yet whether it is too late
    asked = std::exchange(requested_, std::nullopt);
    cancelled = std::exchange(cancelled_, false);
    accept_loss = accept_loss_;
  }
  if (!asked && !cancelled) return absl::OkStatus();
  if (!asked && !TakeBack(*facts)) return absl::OkStatus();
  if (asked && *asked != RestartKind::kReinitialize && facts->wants(RestartKind::kReinitialize))
    return absl::OkStatus();
  // A broker that is down has nothing to restart, and a blank one nothing to throw away.
  if (asked && (*asked == RestartKind::kReinitialize ? facts->blank : facts->start.empty()))
    return absl::OkStatus();
  DiskMetadata metadata = disk_.metadata();
  // A new request inherits the previous one's token, so a drained member may restart. A cancelled request
  // passes nothing on.
  const bool keeps = !facts->request_id.empty() && facts->request_id != declined_;
  metadata.request_id = !asked ? "" : keeps ? facts->request_id : RandomHex(8);
  metadata.restart_kind = asked.value_or(RestartKind::kRestart);
  metadata.accept_loss = asked && accept_loss;
  metadata.request_run = facts->start;
  if (absl::Status saved = disk_.Write(metadata); !saved.ok()) {
    // Retry next tick, unless a newer request has arrived.
    const std::lock_guard<std::mutex> lock(mutex_);
    if (!requested_ && !cancelled_) requested_ = asked, cancelled_ = cancelled;
    return saved;
  }
  facts->request_id = metadata.request_id;
  facts->restart_kind = metadata.restart_kind;
  facts->accept_loss = metadata.accept_loss;
  return absl::OkStatus();
}

absl::Status Maintainer::StepLocal(MemberFacts* facts) {
  MAINSTAY_ASSIGN_OR_RETURN(*facts, observer_.Observe());
  absl::Status requests = TakeRequests(facts);
  facts->declined = declined_;
  facts->seen_bootstrap = seen_bootstrap_;
  // The forced boot finished or was cancelled: reset for the next one.
  if (cell_.known && !(cell_.cluster_plan && cell_.cluster_plan->force_boot))
    marked_ = forced_ = queues_alone_ = false;
  MemberAction action = Decide(MakeMemberInput(*facts));
  if (action.kind != MemberAction::Kind::kNothing) {
    // Reread the plan before acting on it.
    ReadClusterPlan();
    facts->seen_bootstrap = seen_bootstrap_;
    action = Decide(MakeMemberInput(*facts));
  }
  Publish(*facts, action);
  if (action.kind == MemberAction::Kind::kNothing) return requests;
  // Log a repeated failure only once, and again when it succeeds.
  const std::string what = absl::StrCat(action.row, action.sentence);
  const bool again = failed_action_ == what;
  if (!again) LogDecision(action.row, action.sentence);
  const absl::Status done = ExecuteLocalAction(action, *facts);
  if (!done.ok() && !again) LogDecision(action.row, absl::StrCat("failed, will retry: ", done.message()));
  if (done.ok() && again) LogDecision(action.row, action.sentence);
  failed_action_ = done.ok() ? "" : what;
  return done;
}

void Maintainer::Publish(const MemberFacts& facts, const MemberAction& action) {
  std::string text = EncodeFacts(facts);
  const std::lock_guard<std::mutex> lock(mutex_);
  published_ = std::move(text);
  published_at_ = BootClock().Now();
  status_.facts = facts;
  ShowRequestLocked();
  status_.cluster_plan = cell_.cluster_plan;
  status_.own_row = action.row;
  status_.own_sentence = action.sentence;
  status_.in_service = action.in_service;
}

absl::Status Maintainer::ExecuteLocalAction(const MemberAction& action, const MemberFacts& facts) {
  DiskMetadata metadata = disk_.metadata();
  switch (action.kind) {
    case MemberAction::Kind::kNothing:
      return absl::OkStatus();
    case MemberAction::Kind::kStart:
      metadata.begun = action.begun;
      metadata.drained = false;
      if (metadata.restart_kind != RestartKind::kReinitialize) metadata.request_id.clear();
      MAINSTAY_RETURN_IF_ERROR(disk_.Write(metadata));
      return ports_.broker->Start({.join = action.join, .tls = action.tls});
    case MemberAction::Kind::kStop:
      return ports_.broker->Stop(/*planned=*/absl::string_view(action.row) == "token.stop" ||
                                 absl::string_view(action.row) == "tls.stop");
    case MemberAction::Kind::kStopApp:
      return control_.StopApp();
    case MemberAction::Kind::kDrain:
      metadata.drained = true;
      MAINSTAY_RETURN_IF_ERROR(disk_.Write(metadata));
      drain_began_ = BootClock().Now();
      // With many queues the drain outlasts the call; later facts show its progress.
      if (const absl::Status drained = control_.Drain(); !absl::IsDeadlineExceeded(drained)) return drained;
      return absl::OkStatus();
    case MemberAction::Kind::kRevive:
      MAINSTAY_RETURN_IF_ERROR(control_.Revive());
      metadata.drained = false;
      return disk_.Write(metadata);
    case MemberAction::Kind::kWipe:
      return disk_.Wipe();
    case MemberAction::Kind::kMark:
      metadata.marker = action.marker;
      return disk_.Write(metadata);
    case MemberAction::Kind::kRetryRequest:
      metadata.request_id = RandomHex(8);
      return disk_.Write(metadata);
    case MemberAction::Kind::kForceBoot:
      return ForceBoot(facts);
    case MemberAction::Kind::kQueuesAlone:
      MAINSTAY_RETURN_IF_ERROR(control_.QueuesAlone());
      queues_alone_ = true;
      return absl::OkStatus();
    case MemberAction::Kind::kSetIdentity:
      return control_.SetIdentity(cell_.cluster_plan ? cell_.cluster_plan->cluster_id : "",
                                  options_.elector.cluster);
  }
  return absl::OkStatus();
}

// Mnesia waits for the last node to stop, unless it finds the force_load file at startup. Khepri waits for a
// majority, until the running node is forced into a cluster of its own.
absl::Status Maintainer::ForceBoot(const MemberFacts& facts) {
  if (facts.broker != Broker::kStopped) {
    if (!facts.khepri) return ports_.broker->Stop(/*planned=*/true);
    MAINSTAY_RETURN_IF_ERROR(control_.StandAlone());
    forced_ = true;
    return absl::OkStatus();
  }
  MAINSTAY_RETURN_IF_ERROR(disk_.MarkForceBoot());
  marked_ = true;
  return absl::OkStatus();
}

void Maintainer::LogDecision(const char* row, const std::string& sentence) {
  const std::string line = absl::StrCat(row, "\n", sentence);
  if (line == last_logged_ || !options_.log) return;
  last_logged_ = line;
  options_.log(row, sentence);
}

// ---- any thread ----

absl::StatusOr<std::string> Maintainer::Facts() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (published_.empty() || BootClock().Now() - published_at_ > kFresh)
    return absl::UnavailableError("the local broker's status is out of date");
  return published_;
}

MaintainerStatus Maintainer::Status() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return status_;
}

absl::Status Maintainer::SetMembers(std::vector<MaintainerOptions::Peer> members) {
  MAINSTAY_RETURN_IF_ERROR(CheckMembers(members));
  const std::lock_guard<std::mutex> lock(mutex_);
  new_members_ = std::move(members);
  return absl::OkStatus();
}

// Shows the request in the status at once, not only after the next poll, and until the broker has restarted.
void Maintainer::ShowRequestLocked() {
  const bool saved = !status_.facts.request_id.empty() && !cancelled_;
  status_.requested = requested_ ? kRestartKindNames[static_cast<size_t>(*requested_)]
                      : saved    ? kRestartKindNames[static_cast<size_t>(status_.facts.restart_kind)]
                                 : "";
}

void Maintainer::RequestRestart(RestartKind kind, bool accept_loss) {
  const std::lock_guard<std::mutex> lock(mutex_);
  requested_ = kind;
  accept_loss_ = accept_loss;
  cancelled_ = false;
  ShowRequestLocked();
}

void Maintainer::CancelRequest() {
  const std::lock_guard<std::mutex> lock(mutex_);
  requested_.reset();
  cancelled_ = true;
  ShowRequestLocked();
}

void Maintainer::Ending() {
  const std::lock_guard<std::mutex> lock(mutex_);
  ending_ = true;
}

void Maintainer::Ask(Request request, std::function<void(absl::Status)> done) {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (!stop_ && status_.leading && !asked_) {
      asked_ = PendingRequest{std::move(request), std::move(done)};
      return;
    }
  }
  done(
      absl::UnavailableError("this member is not the maintenance leader, or is busy with another request: "
                             "ask the leader, or try again"));
}

void Maintainer::Answer(const absl::Status& status) {
  std::optional<PendingRequest> asked;
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    asked = std::exchange(asked_, std::nullopt);
  }
  if (asked) asked->done(status);
}

}  // namespace mainstay::rabbitmq::cluster
