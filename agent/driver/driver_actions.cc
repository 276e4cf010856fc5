// Executes the election core's actions: lock requests, fence deadlines, database operations, peer messages
// and role changes.
#include "agent/driver/driver.h"

#include <utility>
#include <variant>

namespace mainstay::agent {

void Driver::Execute(std::vector<election::Action> actions) {
  for (election::Action& action : actions) {
    std::visit([this](auto& a) { Do(a); }, action);
  }
}

void Driver::Do(election::ReadLock& a) { store_.Read(a.id); }
void Driver::Do(election::CreateLock& a) {
  journal_.LockSent(state_, a.record);
  store_.Create(a.id, a.record);
}
void Driver::Do(election::UpdateLock& a) {
  journal_.LockSent(state_, a.record);
  store_.Update(a.id, a.record, a.if_version);
}

void Driver::Do(election::ArmFence& a) {
  armed_until_ = a.until;
  armed_epoch_ = a.epoch;
  parts_.fence->Arm(a.until, a.epoch);
}

// Moves the Service while PostgreSQL opens, but only after Redis has: that takes milliseconds, and a client that
// came early would get READONLY.
void Driver::AnnounceOpening(election::EngineOp op) {
  if (op == election::EngineOp::kPromote || op == election::EngineOp::kReopen)
    parts_.publisher->Opening(Others(), state_.attempt.cause == election::Cause::kReleased);
}

void Driver::Do(election::EngineRequest& a) {
  journal_.EngineBegun(state_, a);
  if (!state_.set->volatile_data) AnnounceOpening(a.op);
  // A shutdown's grace period has begun with its request.
  if (a.op == election::EngineOp::kStop && !state_.shutdown) UpdateGracePeriod();
  const std::string cluster_id = state_.view != nullptr && !state_.view->cluster_id.empty()
                                     ? state_.view->cluster_id
                                     : state_.memory.cluster_id;
  engine_.Do(std::move(a), cluster_id);
}

void Driver::Do(election::SendFreeze& a) { peers_.SendFreeze(a); }
void Driver::Do(election::AnswerFreeze& a) { freezes_.Answer(a.to, std::move(a.answer)); }
void Driver::Do(election::SendPromise& a) { peers_.SendPromise(a); }
void Driver::Do(election::AnswerPromise& a) { promises_.Answer(a.to, a.answer); }
void Driver::Do(election::Notify& a) { peers_.Notify(a); }

void Driver::Do(election::Publish& a) {
  extras_.role = a.role;
  journal_.Role(a.role, a.epoch);
  news_ = {a.role,
           a.epoch,
           Others(),
           why_,
           parts_.engine->LastDetails().former_primary,
           election::HasFormerData(state_)};
  parts_.publisher->Publish(news_);
}

void Driver::Do(election::Decision& a) {
  why_ = a.sentence;
  journal_.Decide(a, EpochNow());
}
void Driver::Do(election::AnswerAdmin& a) {
  NoteUpgradeAnswer(a);
  admin_.Answer(a.id, a.status, std::move(a.message));
}

}  // namespace mainstay::agent
