// Keeps a holder's note (lib/backup/postgres/site_notes.h) in its own archive, for the site that follows it. It
// has its own thread, because either storage may be down while the other works.
//
// Thread rules: any thread.
#ifndef MAINSTAY_AGENT_BACKUP_SOURCE_ANNOUNCER_H_
#define MAINSTAY_AGENT_BACKUP_SOURCE_ANNOUNCER_H_

#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "agent/config/config.h"
#include "agent/runtime/base/background_thread.h"
#include "lib/engine/postgres/conf/source_archive.h"
#include "lib/store/object_store.h"

namespace mainstay::agent {

class SourceAnnouncer : public BackgroundThread {
 public:
  explicit SourceAnnouncer(Config config) : config_(std::move(config)) {}

  void Configure(const Config& config);
  void Set(const engine::postgres::ArchiveDuty& duty);
  void Soon();
  engine::postgres::Announcement Last() const;

 private:
  void Run() override;
  void Interrupt() override;
  absl::Status Announce(const engine::postgres::ArchiveDuty& duty, const engine::postgres::SiteNote& note);

  mutable std::mutex mutex_;  // guards what follows; only the own thread changes `config_` and `store_`
  Config config_;
  std::optional<Config> next_config_;
  std::unique_ptr<store::ObjectStore> store_;
  engine::postgres::ArchiveDuty duty_;
  bool due_ = false;
  engine::postgres::Announcement last_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_SOURCE_ANNOUNCER_H_
