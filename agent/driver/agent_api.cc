#include "agent/driver/agent_api.h"

#include <utility>

// A peer's call that is dropped here gets no answer; the caller times out.
namespace mainstay::agent {

void AgentApi::ReadBackups(rpc::BackupQuery question, MonoTime deadline,
                           std::function<void(absl::StatusOr<rpc::BackupAnswer>)> done) {
  if (backups_ != nullptr) return backups_->Read(std::move(question), deadline, std::move(done));
  done(absl::FailedPreconditionError(kNoBackups));
}

void AgentApi::OnReport(election::PeerReport report, std::function<void(election::PeerReport)> done) {
  Enter([this, report = std::move(report), done = std::move(done)] { driver_->OnReport(report, done); });
}

void AgentApi::OnFreeze(election::FreezeAsked asked, std::function<void(election::FreezeAnswered)> done) {
  Enter([this, asked = std::move(asked), done = std::move(done)]() mutable {
    driver_->OnFreeze(asked, std::move(done));
  });
}

void AgentApi::OnPromise(election::PromiseAsked asked, std::function<void(election::PromiseAnswered)> done) {
  Enter([this, asked = std::move(asked), done = std::move(done)]() mutable {
    driver_->OnPromise(asked, std::move(done));
  });
}

}  // namespace mainstay::agent
