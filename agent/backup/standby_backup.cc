#include "agent/backup/standby_backup.h"

#include "absl/strings/str_cat.h"
#include "lib/base/random.h"
#include "lib/rpc/admin_client.h"

namespace mainstay::agent {
namespace {

constexpr Duration kStandbyAnswers = std::chrono::seconds(3);
constexpr Duration kStandbySilent = std::chrono::seconds(30);

}  // namespace

StandbyBackup::StandbyBackup(std::shared_ptr<rpc::TlsFiles> tls) : tls_(std::move(tls)) {}
StandbyBackup::~StandbyBackup() = default;

absl::Status StandbyBackup::Start(const std::string& member, const std::string& address,
                                  const rpc::BackupJobRequest& order) {
  client_ = std::make_unique<rpc::AdminClient>(address, tls_);
  member_ = member;
  job_ = "backup-" + RandomHex(8);
  doing_.clear();
  heard_at_ = BootClock().Now();
  const auto reply = client_->Call(
      {.id = job_, .verb = rpc::AdminVerb::kBackup, .target = member, .order = order}, {}, kStandbyAnswers);
  if (reply.ok() && reply->status() == v1::ADMIN_STATUS_ACCEPTED) return absl::OkStatus();
  if (!reply.ok()) Cancel();  // it may have begun all the same
  client_.reset();
  return reply.ok() ? absl::FailedPreconditionError(reply->message()) : reply.status();
}

std::optional<WorkerResult> StandbyBackup::Ended() {
  if (!running()) return std::nullopt;
  const absl::StatusOr<v1::Status> status = client_->GetStatus(false, kStandbyAnswers);
  for (int i = 0; status.ok() && i < status->backup_jobs_size(); ++i) {
    const v1::BackupJob& job = status->backup_jobs(i);
    if (job.id() != job_) continue;
    heard_at_ = BootClock().Now();
    doing_ = job.message();
    if (!job.ended()) return std::nullopt;
    client_.reset();
    return WorkerResult::Of(job.ok(), job.message());
  }
  if (BootClock().Now() - heard_at_ < kStandbySilent) return std::nullopt;
  Cancel();
  return WorkerResult::Of(
      false, absl::StrCat("the agent of ", member_, status.ok() ? " restarted" : " stopped answering",
                          " during the backup"));
}

void StandbyBackup::Cancel() {
  if (!running()) return;
  // If this is lost, the standby completes one backup more than needed.
  client_
      ->Call({.id = job_ + "-end", .verb = rpc::AdminVerb::kEndBackupJob, .target = member_, .job = job_}, {},
             std::chrono::milliseconds(500))
      .IgnoreError();
  client_.reset();
}

}  // namespace mainstay::agent
