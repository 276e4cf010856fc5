// Archives the replication stream of a Redis primary. One thread marks the time, one records into the spool and
// one uploads, so that neither a replica nor the storage holds up the steps before it.
#ifndef MAINSTAY_AGENT_BACKUP_STREAM_ARCHIVE_H_
#define MAINSTAY_AGENT_BACKUP_STREAM_ARCHIVE_H_

#include <memory>
#include <string>

#include "agent/backup/archiver.h"
#include "agent/backup/stream_upload.h"

namespace mainstay::agent {

class StreamArchive : public Archiver {
 public:
  StreamArchive(const Config& config, const StatusSource& status_source);
  ~StreamArchive() override;

  void Start() override;
  bool Stop(Duration timeout) final;
  void Configure(const Config& config) override;
  void Hurry() override;
  void StoreRest(Duration timeout) override;
  void CheckSoon() override;
  backup::ArchiveStatus status() const override;
  std::unique_ptr<backup::Survey> NewSurvey(store::ObjectStore* store,
                                            const std::string& cluster) const override;

 private:
  struct Marking;
  struct Recording;
  const std::shared_ptr<StreamUpload> upload_;
  const std::shared_ptr<Marking> marking_;
  const std::shared_ptr<Recording> recording_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_STREAM_ARCHIVE_H_
