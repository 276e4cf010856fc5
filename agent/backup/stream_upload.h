// Empties the spool of Redis' recorder into backup.url. It goes on after this member's term: the spool may hold
// what no server's backlog has any more.
//
// Thread rules: as ScheduledJob; the public methods here from any thread.
#ifndef MAINSTAY_AGENT_BACKUP_STREAM_UPLOAD_H_
#define MAINSTAY_AGENT_BACKUP_STREAM_UPLOAD_H_

#include <chrono>
#include <cstdint>
#include <mutex>
#include <string>

#include "absl/status/statusor.h"
#include "agent/backup/scheduled_job.h"
#include "lib/backup/redis/spool.h"
#include "lib/base/backoff.h"

namespace mainstay::agent {

inline std::string SpoolDir(const Config& config) { return config.redis.data_dir + ".spool"; }

class StreamUpload : public ScheduledJob {
 public:
  struct Stored {
    std::string archive;
    int64_t started_ms = 0;
    bool described = false;    // archive.json is stored
    backup::redis::Piece run;  // the newest pieces without a hole
    uint64_t runs = 0;         // that began since the agent started
    std::string problem;
    int64_t failing_ms = 0;
    Duration took{};  // the last upload
  };

  StreamUpload(const Config& initial, StatusSource status_source);
  void Follow(const std::string& archive);  // stored() is of that one from now on
  Stored stored() const;

 private:
  void RunOnce() override;
  void Reconfigured(const Config& before, bool other_storage) override;
  absl::Status UploadAll();
  void OnStored(absl::string_view name, Duration took);

  const backup::redis::Spool spool_;
  Backoff retry_{std::chrono::milliseconds(500), std::chrono::seconds(10)};

  mutable std::mutex mutex_;  // guards `stored_`
  Stored stored_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_STREAM_UPLOAD_H_
