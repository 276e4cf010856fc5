#include "agent/backup/backup_parts.h"

#include <utility>

#include "agent/backup/archive_view.h"

namespace mainstay::agent {
namespace {

// Fits into what the chart's grace period leaves for the agent's own end.
constexpr Duration kLastUploadTimeout = std::chrono::seconds(10);

WalArchive::StatusSource SnapshotsOf(AgentApi* api) {
  return [api] { return api->Snapshot(); };
}

}  // namespace

BackupParts::BackupParts(const Config* config, std::shared_ptr<rpc::TlsFiles> tls, Driver* driver,
                         AgentApi* api)
    : config_(config),
      driver_(driver),
      archive_(*config, SnapshotsOf(api)),
      schedule_(*config, std::move(tls), SnapshotsOf(api),
                {[this] { return archive_.status(); }, [this] { archive_.CheckSoon(); }}),
      dumps_(*config, SnapshotsOf(api)),
      jobs_(*config, {SnapshotsOf(api), [this] { return archive_.status(); }, &schedule_}) {
  driver->SetBackups(&jobs_);
  api->SetBackups(&jobs_);
}

void BackupParts::Start() {
  if (config_->backup.url.empty()) return;
  if (!std::exchange(started_, true)) {
    driver_->SetArchive([this] { return MakeArchiveView(*config_, archive_.status(), schedule_.status()); });
    archive_.Start();
    schedule_.Start();
    jobs_.Start();
  }
  if (config_->backup.dump_interval != Duration::zero() && !std::exchange(dumps_started_, true)) {
    driver_->SetDumps([this] { return dumps_.view(); });
    dumps_.Start();
  }
}

void BackupParts::Reconfigure() {
  archive_.Configure(*config_);
  schedule_.Configure(*config_);
  dumps_.Configure(*config_);
  jobs_.Configure(*config_);
  Start();
}

bool BackupParts::Stop(Duration timeout) {
  bool all = jobs_.Stop(timeout);
  all = dumps_.Stop(timeout) && all;
  all = schedule_.Stop(timeout) && all;
  if (last_upload_ && started_) archive_.StoreRest(kLastUploadTimeout);
  return archive_.Stop(timeout) && all;
}

}  // namespace mainstay::agent
