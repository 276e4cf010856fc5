#include "agent/driver/role_publisher.h"

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <optional>
#include <utility>

#include "agent/driver/pod_labels.h"
#include "agent/driver/role_event.h"
#include "lib/base/backoff.h"
#include "lib/base/log.h"
#include "lib/base/strings.h"
#include "lib/base/thread.h"

namespace mainstay::agent {
namespace {

constexpr size_t kMaxEvents = 16;
constexpr int kEventTries = 3;
constexpr int kFailedChecksToWarn = 3;
// A deletion changes the endpoints itself, and in a rolling update so did the pod before it, a moment ago.
// kube-proxy rests for a second after each. A short grace period is needed for the handover.
constexpr Duration kHandoverDelay = std::chrono::seconds(2);
constexpr Duration kLeastGraceForDelay = std::chrono::seconds(15);

}  // namespace

struct LabelPublisher::Shared {
  struct Pending {
    RoleEvent event;
    int tries = 0;
  };

  std::unique_ptr<PodApi> api;
  Options options;
  std::mutex mutex;
  std::condition_variable wake;
  // The desired state, guarded by `mutex`.
  std::vector<PodLabel> off;             // a holder's labels that other pods must not have
  std::vector<std::string> others;       // all other members, for the recheck
  std::optional<election::Role> role;    // published
  std::optional<election::Role> rest;    // its label; none for a former primary
  std::optional<election::Role> label;   // desired label: `role`, or kPrimary while opening
  bool own_first = false;                // set the own label before clearing those of `off`
  bool said = true;                      // the own label is believed to be current
  MonoTime undo_at = MonoTime::Never();  // when to reset `label` to `rest`
  std::deque<Pending> events;
  MonoTime next_check = MonoTime::Never();
  MonoTime next_full_check = MonoTime::Never();
  std::vector<PodLabel> wrong;  // what the last recheck found
  int failed_checks = 0;        // of the own label, in a row
  std::string check_problem;
  MonoTime repair_at = MonoTime::Never();
  uint64_t updates = 0;                    // calls of Opening and Publish
  bool pin = false, unpin = false;         // due now
  bool pinned = false;                     // an own pin may be in force
  MonoTime unpin_at = MonoTime::Never();   // the end of an own pin
  MonoTime pin_check = MonoTime::Never();  // when to look for one that was left behind, or came late
  std::function<void(Duration)> delay;     // AskHandoverDelay's callback; empty: none
  bool touch = false;                      // RefreshMountedFiles was called
  std::vector<std::string> maybe_leaving;  // AskLeaving's question
  std::function<void(std::vector<election::Name>)> leaving;  // its callback; empty: none
  std::string problem;                                       // why the labels could not be updated
  bool stopping = false;
  bool done = false;

  bool Idle() const {
    return off.empty() && said && events.empty() && !touch && !leaving && !delay && !pin && !unpin;
  }
  MonoTime Deadline() const { return BootClock().Now() + options.call_timeout; }

  void Periodic(MonoTime now) {
    if (now >= undo_at) {
      label = rest;
      said = !label.has_value();
      unpin = options.pins_service;
      undo_at = MonoTime::Never();
    }
    for (MonoTime* at : {&unpin_at, &pin_check}) {
      if (now < *at) continue;
      unpin = options.pins_service;
      *at = MonoTime::Never();
    }
    if (now < repair_at) return;
    repair_at = MonoTime::Never();
    off = wrong;
    if (std::erase_if(off, [this](const PodLabel& l) { return l.pod == options.self; }) > 0) said = false;
  }

  void RestartChecks(MonoTime now) {
    ++updates;
    failed_checks = 0;
    repair_at = MonoTime::Never();
    next_check = next_full_check = now + options.recheck_after;
  }

  void Recheck(std::unique_lock<std::mutex>& lock, MonoTime now) {
    const std::string own = HolderLabel(LabelOf(role.value_or(election::Role::kUnknown)));
    const bool holds = !own.empty();
    next_check = now + options.recheck_after;
    if (!said || !label || label != rest || repair_at != MonoTime::Never()) return;
    const bool full = now >= next_full_check;
    const std::optional<std::string> mounted = api->MountedRole();  // in memory, so it does not block
    if (!full && failed_checks == 0 && (!mounted || HolderLabel(*mounted) == own)) return;
    std::vector<std::string> pods = full && holds ? others : std::vector<std::string>();
    pods.insert(pods.begin(), options.self);
    wrong.clear();
    for (const uint64_t before = updates; const std::string& pod : pods) {
      lock.unlock();
      const absl::StatusOr<std::string> found = api->GetRole(pod, Deadline());
      lock.lock();
      if (updates != before) return;
      const bool gone = absl::IsNotFound(found.status());
      if (pod == options.self) failed_checks = found.ok() || gone ? 0 : failed_checks + 1;
      if (gone) continue;
      if (!found.ok()) {
        check_problem = "the pod's label cannot be read back (" + std::string(found.status().message()) + ")";
        Log(LogLevel::kWarn, "kubernetes", "a pod's role label could not be checked",
            {{"error", found.status()}});
        return;
      }
      const std::string has = HolderLabel(*found);
      if (has == (pod == options.self ? own : "")) continue;
      wrong.push_back({pod, has});
      repair_at = BootClock().Now() + options.repair_after;
      problem =
          "the pod " + pod + (has.empty() ? " has lost the label " + own : " wrongly has the label " + has);
      Log(LogLevel::kWarn, "kubernetes", "a pod's role label is wrong", {{"pod", pod}, {"label", *found}});
    }
    if (!full) return;
    next_full_check = now + options.recheck_all;
    if (holds) unpin = options.pins_service;
  }

  absl::Status RemoveRoleLabel(std::unique_lock<std::mutex>& lock, const PodLabel& stale) {
    // This member may have been deposed during the call before, and that pod be its successor.
    if (std::ranges::find(off, stale) == off.end()) return absl::OkStatus();
    lock.unlock();
    const absl::Status status = api->RemoveRoleLabel(stale.pod, stale.value, Deadline());
    lock.lock();
    if (status.ok()) std::erase(off, stale);
    return status;
  }
  absl::Status SetOwnLabel(std::unique_lock<std::mutex>& lock) {
    if (said || !label.has_value()) return absl::OkStatus();
    const election::Role wanted = *label;
    lock.unlock();
    const absl::Status status = api->SetRole(options.self, LabelOf(wanted), Deadline());
    lock.lock();
    if (status.ok() && label == wanted) said = true;
    return status;
  }

  // Tried once: if it fails, the labels move the Service. Returns whether the pin may have been set. After a
  // timeout it may, and ending it at once could bring the former primary back into the Service.
  bool PinService(std::unique_lock<std::mutex>& lock) {
    if (!std::exchange(pin, false) || label != election::Role::kPrimary) return false;
    lock.unlock();
    const MonoTime deadline = BootClock().Now() + options.pin_timeout;
    const absl::Status status = api->PinService(deadline);
    const bool refused = !status.ok() && BootClock().Now() < deadline;
    lock.lock();
    pinned = pinned || !absl::IsPermissionDenied(status);
    if (status.ok()) {
      wake.wait_for(lock, options.pin_lead, [this] { return stopping; });
    } else {
      Log(LogLevel::kWarn, "kubernetes",
          "the primary's Service could not be moved in one step: clients may wait a second longer",
          {{"error", status}});
    }
    unpin = refused;  // the former primary's pin may be in the way
    return !refused;
  }
  absl::Status UnpinService(std::unique_lock<std::mutex>& lock) {
    if (!std::exchange(unpin, false)) return absl::OkStatus();
    lock.unlock();
    absl::Status status = api->UnpinService(Deadline());
    lock.lock();
    // Without the right no member has pinned it, as while a release is rolled back.
    if (absl::IsPermissionDenied(status) && !pinned) return absl::OkStatus();
    unpin = !status.ok();
    pinned = pinned && unpin;
    return status;
  }

  void AnswerDelay(std::unique_lock<std::mutex>& lock) {
    const auto answer = std::exchange(delay, nullptr);
    lock.unlock();
    const absl::StatusOr<Duration> grace = api->GracePeriod(Deadline());
    answer(grace.value_or(Duration::zero()) >= kLeastGraceForDelay ? kHandoverDelay : Duration::zero());
    lock.lock();
  }

  void AnswerLeaving(std::unique_lock<std::mutex>& lock) {
    const auto answer = std::exchange(leaving, nullptr);
    const std::vector<std::string> pods = std::exchange(maybe_leaving, {});
    lock.unlock();
    std::vector<election::Name> out;
    for (const std::string& pod : pods) {
      const absl::StatusOr<bool> gone = api->IsLeaving(pod, Deadline());
      if (gone.ok() && *gone) out.push_back(pod);
    }
    answer(std::move(out));
    lock.lock();
  }

  // One round of API calls; `lock` is released during each call. Returns OK if none failed. Without a
  // pin, kube-proxy may see the first change of a label alone and then wait a second. Meanwhile the Service has no member, or two. Two are better if the former primary
  // rejects clients at once: every other attempt succeeds. An unresponsive one would make them wait.
  absl::Status Round(std::unique_lock<std::mutex>& lock) {
    absl::Status worst;
    const bool hold_pin = PinService(lock);
    if (own_first) worst.Update(SetOwnLabel(lock));
    const std::vector<PodLabel> taken = off;
    for (size_t i = 0; i < std::max<size_t>(taken.size(), 1); ++i) {
      if (i < taken.size()) worst.Update(RemoveRoleLabel(lock, taken[i]));
      if (i == 0) worst.Update(SetOwnLabel(lock));
    }
    if (hold_pin) unpin_at = BootClock().Now() + options.pin_hold;
    worst.Update(UnpinService(lock));
    if (repair_at == MonoTime::Never()) problem = std::string(worst.message());
    if (std::exchange(touch, false)) {
      lock.unlock();
      const absl::Status status = api->Touch(options.self, Deadline());
      lock.lock();
      if (!status.ok())
        Log(LogLevel::kInfo, "kubernetes",
            "cannot annotate the pod: a changed ConfigMap may take a minute or two to arrive",
            {{"error", status}});
    }
    if (delay) AnswerDelay(lock);
    if (leaving) AnswerLeaving(lock);
    while (!events.empty()) {
      Pending pending = std::move(events.front());
      events.pop_front();
      lock.unlock();
      const absl::Status status = api->PostEvent(pending.event, Deadline());
      lock.lock();
      if (status.ok()) continue;
      if (absl::IsPermissionDenied(status)) {  // the backoff of a retry would delay the next label
        Log(LogLevel::kWarn, "kubernetes", "the Kubernetes Event could not be posted", {{"error", status}});
        continue;
      }
      worst = status;
      if (++pending.tries < kEventTries) events.push_front(std::move(pending));
      break;
    }
    return worst;
  }

  void Run() {
    LogLimiter limiter(std::chrono::seconds(10));
    Backoff backoff(options.retry_least, options.retry_most);
    std::unique_lock<std::mutex> lock(mutex);
    while (!stopping || !Idle() || pinned) {
      const MonoTime now = BootClock().Now();
      unpin = unpin || (stopping && pinned);
      Periodic(now);
      if (now >= next_check && !stopping) Recheck(lock, now);
      if (Idle()) {
        const MonoTime next =
            std::min({undo_at, next_check, repair_at, unpin_at, pin_check, now + std::chrono::minutes(1)});
        wake.wait_for(lock, next - now,
                      [this, seen = updates] { return stopping || !Idle() || updates != seen; });
        continue;
      }
      const absl::Status status = Round(lock);
      if (status.ok()) {
        backoff.Reset();
        continue;
      }
      if (done) break;  // Stop timed out
      uint64_t held = 0;
      if (limiter.Allow(now, &held)) {
        Log(LogLevel::kWarn, "kubernetes", "the pod's role label could not be updated; trying again",
            {{"error", status}, {"held_back", held}});
      }
      wake.wait_for(lock, backoff.NextDelay(), [this] { return done; });
    }
    done = true;
    wake.notify_all();
  }
};

LabelPublisher::LabelPublisher(std::unique_ptr<PodApi> api, Options options)
    : shared_(std::make_shared<Shared>()) {
  shared_->api = std::move(api);
  shared_->options = std::move(options);
  thread_ = StartThread("role-label", [shared = shared_] { shared->Run(); });
}

LabelPublisher::~LabelPublisher() { Stop(Duration::zero()); }

void LabelPublisher::Opening(const std::vector<election::Name>& others, bool released) {
  std::lock_guard<std::mutex> lock(shared_->mutex);
  Shared& s = *shared_;
  s.off = LabelsToRemove(s.options.self, election::Role::kPrimary, others);
  s.label = election::Role::kPrimary;
  s.said = false;
  s.own_first = released;
  s.RestartChecks(BootClock().Now());
  s.pin = s.options.pins_service;
  s.undo_at = BootClock().Now() + s.options.undo;
  s.wake.notify_all();
}

void LabelPublisher::Publish(const RoleUpdate& news) {
  const MonoTime now = BootClock().Now();
  std::lock_guard<std::mutex> lock(shared_->mutex);
  Shared& s = *shared_;
  const bool same = s.role == news.role;
  const bool former = news.role == election::Role::kReplica && news.former_primary;
  s.role = news.role;
  const bool stale = news.role == election::Role::kReplica && news.former_data;
  s.rest = former || stale ? election::Role::kUnknown : news.role;
  if (former && s.label == election::Role::kPrimary) {
    // Let the next primary remove this label while it sets its own. The Service then changes once instead of
    // twice, and kube-proxy waits a second between two changes.
    s.said = true;
    s.undo_at = std::min(s.undo_at, now + s.options.leave);
  } else {
    // Do not set a label again that Opening has already set.
    s.said = s.said && s.label == s.rest;
    s.label = s.rest;
    s.undo_at = MonoTime::Never();
  }
  s.others = Without(s.options.self, news.others);
  s.off = LabelsToRemove(s.options.self, news.role, news.others);
  s.problem.clear();
  s.RestartChecks(now);
  s.pin_check = now + s.options.recheck_after;
  // No next primary will move the Service, and a pin would keep this pod in it whatever its label.
  if (news.role == election::Role::kStandbyLeader) s.unpin = s.options.pins_service;
  if (!same && s.options.events) {
    if (s.events.size() >= kMaxEvents) s.events.pop_front();
    s.events.push_back({EventOf(s.options.self, news), 0});
  }
  s.wake.notify_all();
}

void LabelPublisher::Warn(const std::string& reason, const std::string& note) {
  std::lock_guard<std::mutex> lock(shared_->mutex);
  Shared& s = *shared_;
  if (!s.options.events) return;
  if (s.events.size() >= kMaxEvents) s.events.pop_front();
  s.events.push_back({{reason, Cut(note, 1000), true}, 0});
  s.wake.notify_all();
}

void LabelPublisher::AskLeaving(std::vector<election::Name> members,
                                std::function<void(std::vector<election::Name>)> done) {
  std::lock_guard<std::mutex> lock(shared_->mutex);
  shared_->maybe_leaving = std::move(members);
  shared_->leaving = std::move(done);
  shared_->wake.notify_all();
}

void LabelPublisher::AskHandoverDelay(std::function<void(Duration)> done) {
  if (!shared_->options.pins_service) return RolePublisher::AskHandoverDelay(std::move(done));
  std::lock_guard<std::mutex> lock(shared_->mutex);
  shared_->delay = std::move(done);
  shared_->wake.notify_all();
}

std::string LabelPublisher::Problem() const {
  std::lock_guard<std::mutex> lock(shared_->mutex);
  const Shared& s = *shared_;
  return s.problem.empty() && s.failed_checks >= kFailedChecksToWarn ? s.check_problem : s.problem;
}

void LabelPublisher::RefreshMountedFiles() {
  std::lock_guard<std::mutex> lock(shared_->mutex);
  shared_->touch = true;
  shared_->wake.notify_all();
}

bool LabelPublisher::Stop(Duration patience) {
  if (!thread_.joinable()) return true;
  {
    std::unique_lock<std::mutex> lock(shared_->mutex);
    shared_->stopping = true;
    shared_->wake.notify_all();
    shared_->wake.wait_for(lock, patience, [this] { return shared_->done; });
    shared_->done = true;
    shared_->wake.notify_all();
  }
  shared_->api->Interrupt();
  thread_.join();
  return true;
}

}  // namespace mainstay::agent
