// Graceful shutdown: on pod termination or SIGTERM, a primary hands over (switchover) first.
#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "agent/driver/driver.h"
#include "lib/base/log.h"

namespace mainstay::agent {

using election::Phase;

// The database's container is terminating, usually with its pod. This is known seconds before the database
// stops, because the shim leaves time for a handover (--term-wait). If a new shim connects, only the
// container was restarted, and this member rejoins.
void Driver::OnPodEnding(const ShimFacts& facts, bool other_shim) {
  if (facts.ending && !pod_ending_) {
    pod_ending_ = true;
    // Reserve time for the handover before the shim stops the database.
    const Duration handover = options_.settings->handover + std::chrono::seconds(2);
    pod_end_.Begin(facts.stop_at.is_past() ? MonoTime() : facts.stop_at - handover, state_.lead);
    if (leaving_) UpdateGracePeriod();
  } else if (pod_ending_ && !facts.ending && other_shim) {
    pod_end_.Withdraw();
    pod_ending_ = pod_waited_ = pod_end_reported_ = shut_down_ = false;
    if (!leaving_) Handle(election::ShutdownAsked{true});
  }
}

void Driver::ReportPodWaits(const std::vector<election::Name>& whom) {
  pod_waited_ = true;
  journal_.Lifecycle("pod.end", audit::Stage::kStarted,
                     "the database's container is terminating: it waits for " + absl::StrJoin(whom, ", ") +
                         " to be healthy first");
}

void Driver::EndPod() {
  const char* const next = state_.lead ? "the database's container is terminating: hand over first"
                                       : "the database's container is terminating: stop the database";
  // The wait began the audit event; a second start would end it as abandoned.
  if (pod_waited_) {
    Log(LogLevel::kInfo, "agent", next);
  } else {
    journal_.Lifecycle("pod.end", audit::Stage::kStarted, next);
  }
  Handle(election::ShutdownAsked{});
  UpdateGracePeriod();
}

// A primary that leaves may have the only copy of its last writes, so it waits for a replica as long as it can.
// In a terminating pod that is until the shim stops the database. A shim that leaves no time is doing so already.
void Driver::UpdateGracePeriod() {
  constexpr Duration kToRelease = std::chrono::seconds(1);
  const MonoTime now = parts_.loop->Now(), stop_at = extras_.shim.stop_at;
  const election::Settings& set = *options_.settings;
  if (!state_.shutdown && !state_.memory.fenced) {
    grace_end_ = MonoTime();
  } else if (pod_ending_ && stop_at > now + 2 * kToRelease) {
    grace_end_ = stop_at - kToRelease;
  } else {
    const Duration stop_timeout = options_.engine.deadlines.stop - set.fence;
    grace_end_ = now + set.handover + stop_timeout - kToRelease;
  }
  parts_.engine->SetGracePeriod(grace_end_);
}

std::vector<election::Name> Driver::UnhealthyMembers() const {
  const MonoTime now = parts_.loop->Now();
  std::vector<election::Name> out;
  for (const election::Name& name : state_.set->expected) {
    const auto peer = std::find_if(state_.peers.begin(), state_.peers.end(),
                                   [&](const election::Peer& p) { return p.report.name == name; });
    const bool heard = peer != state_.peers.end() && now - peer->at < state_.set->suspicion;
    const bool well = heard && peer->report.db_running &&
                      (peer->report.leads || peer->report.can_vote || peer->report.self.no_failover);
    // It stays stopped however long anybody waits.
    const bool held = heard && state_.view != nullptr && name == state_.view->upgrade.held &&
                      peer->report.system_id == state_.view->upgrade.former_id;
    if (!well && !held) out.push_back(name);
  }
  return out;
}

// Once this member is not the primary, stop the database; the shim exits when it has stopped. The pod's end
// is also logged as complete if the handover already stopped the database, or the shim is gone.
void Driver::ShutDownWhenHandedOver() {
  if (!pod_ending_ || !HandedOver()) return;
  if (!std::exchange(pod_end_reported_, true))
    journal_.Lifecycle("pod.end", audit::Stage::kCompleted,
                       "this member is not the primary now: stopping the database");
  if (shut_down_ || !extras_.shim.connected || state_.db.state == election::DbState::kStopped) return;
  shut_down_ = true;
  parts_.fence->Shutdown();
}

void Driver::Leave() {
  leaving_ = true;
  Handle(election::ShutdownAsked{});
  UpdateGracePeriod();
}

bool Driver::HandedOver() const {
  if (!state_.shutdown) return false;
  if (state_.lead || state_.store.id != 0) return false;
  switch (state_.phase) {
    case Phase::kOpening:
    case Phase::kPrimary:
    case Phase::kHandover:
    case Phase::kStepdown:
    case Phase::kReleasing:
    case Phase::kProbation:
      return false;
    case Phase::kJoining:
    case Phase::kReplica:
    case Phase::kFreezing:
    case Phase::kAcquiring:
    case Phase::kFenced:
      return true;
  }
  return true;
}

}  // namespace mainstay::agent
