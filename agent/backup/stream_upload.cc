#include "agent/backup/stream_upload.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/strip.h"
#include "lib/backup/patient_store.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"

namespace mainstay::agent {

StreamUpload::StreamUpload(const Config& initial, StatusSource status_source)
    : ScheduledJob("an upload", std::chrono::seconds(1), initial, std::move(status_source)),
      spool_(SpoolDir(initial)) {}

void StreamUpload::Follow(const std::string& archive) {
  const std::lock_guard<std::mutex> lock(mutex_);
  stored_.archive = archive;
  stored_.started_ms = UnixMillis();
  stored_.described = false;
  stored_.run = {};
  ++stored_.runs;
}

StreamUpload::Stored StreamUpload::stored() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return stored_;
}

void StreamUpload::Reconfigured(const Config& /*before*/, bool other_storage) {
  if (other_storage) retry_.Reset();
}

void StreamUpload::OnStored(absl::string_view name, Duration took) {
  retry_.Reset();
  const std::lock_guard<std::mutex> lock(mutex_);
  stored_.problem.clear();
  stored_.failing_ms = 0;
  stored_.took = took;
  if (!absl::ConsumePrefix(&name, stored_.archive + "/")) return;
  stored_.described = stored_.described || name == backup::redis::kArchiveJson;
  const std::optional<backup::redis::Piece> piece =
      backup::redis::ParsePieceName(absl::StripPrefix(name, "stream/"));
  if (!piece) return;
  if (piece->from > stored_.run.to) ++stored_.runs;
  stored_.run.to = std::max(stored_.run.to, piece->to);
  stored_.run.complete_ms = std::max(stored_.run.complete_ms, piece->complete_ms);
}

absl::Status StreamUpload::UploadAll() {
  MAINSTAY_ASSIGN_OR_RETURN(const std::vector<std::string> names, spool_.Waiting());
  for (const std::string& name : names) {
    MAINSTAY_ASSIGN_OR_RETURN(store::ObjectStore* const storage, OpenStorage());
    const MonoTime began = BootClock().Now();
    // A slow storage gets more time with each try.
    const Duration timeout =
        std::min(backup::kRequestTimeout * (1 + retry_.failures() / 2), backup::kPartPatience);
    MAINSTAY_RETURN_IF_ERROR(
        spool_.Upload(storage, backup::redis::RootOf(config().cluster), name, began + timeout));
    OnStored(name, BootClock().Now() - began);
  }
  return absl::OkStatus();
}

void StreamUpload::RunOnce() {
  if (config().backup.url.empty() || !retry_.Due(BootClock().Now())) return;
  const absl::Status status = UploadAll();
  if (status.ok() || absl::IsCancelled(status)) return;
  retry_.Failed(BootClock().Now());
  static LogLimiter limiter(std::chrono::minutes(1));
  if (uint64_t held = 0; limiter.Allow(BootClock().Now(), &held))
    Log(mainstay::LogLevel::kError, "backup",
        "the stream could not be archived: it waits on disk and the agent will retry", {{"error", status}});
  const std::lock_guard<std::mutex> lock(mutex_);
  stored_.problem = std::string(status.message());
  if (stored_.failing_ms == 0) stored_.failing_ms = UnixMillis();
}

}  // namespace mainstay::agent
