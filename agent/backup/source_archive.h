// Follows the archive that the section source names, for the engine (lib/engine/postgres/conf/source_archive.h).
// One thread reads the source's note and copies its WAL; another one stores this site's note
// (source_announcer.h).
//
// Thread rules: as SourceArchive; Configure from any thread.
#ifndef MAINSTAY_AGENT_BACKUP_SOURCE_ARCHIVE_H_
#define MAINSTAY_AGENT_BACKUP_SOURCE_ARCHIVE_H_

#include <memory>
#include <string>

#include "agent/backup/source_announcer.h"
#include "agent/config/config.h"
#include "lib/engine/postgres/conf/source_archive.h"

namespace mainstay::agent {

class FollowedArchive final : public engine::postgres::SourceArchive {
 public:
  explicit FollowedArchive(const Config& config);
  ~FollowedArchive() override;
  FollowedArchive(const FollowedArchive&) = delete;
  FollowedArchive& operator=(const FollowedArchive&) = delete;

  void Configure(const Config& config) { announcer_->Configure(config); }  // for the section backup

  std::string Describe() const override { return description_; }
  absl::Status Copy(const CopyRequest& request) override;
  void Set(const engine::postgres::ArchiveDuty& duty) override;
  void Hold() override;
  void Forget() override;
  void Soon() override;
  engine::postgres::ArchiveSight Last() const override;
  engine::postgres::Announcement Announced() const override { return announcer_->Last(); }

 private:
  struct Reader;  // outlives a thread that was left behind
  const std::shared_ptr<Reader> reader_;
  const std::shared_ptr<SourceAnnouncer> announcer_;
  std::string description_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_SOURCE_ARCHIVE_H_
