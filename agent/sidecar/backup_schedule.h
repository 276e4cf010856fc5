// Base backups by schedule, and the first one of each archive. While this member leads, it has a standby make them
// (standby_backup.h), or else a process of its own (`mainstay backup`). Then it deletes what backup.keep no longer
// needs, which only the primary does. All that ends when this agent ends or leads no more. Also looks every few
// minutes which backups there are, whoever made them.
//
//   BackupSchedule schedule(config, tls, [port] { return port->Snapshot(); }, [archive] { return archive->status(); });
//   schedule.Start();
//   schedule.Stop(seconds(1));
//
// Thread rules: the owner's thread; status and what follows it from any.
#ifndef MAINSTAY_AGENT_SIDECAR_BACKUP_SCHEDULE_H_
#define MAINSTAY_AGENT_SIDECAR_BACKUP_SCHEDULE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "agent/config/config.h"
#include "lib/backup/drill_log.h"
#include "lib/backup/summary.h"
#include "lib/backup/wal_archiver.h"
#include "lib/rpc/port/port.h"
#include "lib/rpc/tls_files.h"

namespace mainstay::agent {

struct BackupStatus {
  bool running = false;
  std::string problem;             // of the last one; "" : it went well
  std::string not_expired;         // why old ones could not be deleted
  std::string bad_source;          // a member that could not be read, and why; another one was
  std::string other_cluster;       // that writes to the same place
  backup::ArchiveSummary archive;  // without an id: not read yet
  backup::DrillLog drills;
};

// The base backup that is being made, or was made last, whoever asked for it.
struct BackupRun {
  uint64_t ended = 0;  // so many have ended
  bool running = false;
  std::string doing;  // how far it is
  bool ok = false;    // of the last one that ended
  std::string said;   // the same: the result, or why it failed
};

class BackupSchedule {
 public:
  // Both are asked on this one's thread and answer at once.
  using StatusSource = std::function<std::shared_ptr<const rpc::StatusView>()>;
  using Archive = std::function<backup::ArchiveStatus()>;
  BackupSchedule(const Config& config, std::shared_ptr<rpc::TlsFiles> tls, StatusSource look,
                 Archive archive);
  ~BackupSchedule();
  BackupSchedule(const BackupSchedule&) = delete;
  BackupSchedule& operator=(const BackupSchedule&) = delete;

  void Start();
  // False: the thread did not end in time and was left behind.
  bool Stop(Duration patience);
  BackupStatus status() const;

  // Begins one now, if none is under way. `run` tells of it.
  void Request();
  // What was requested and has not begun will not; kills one that has.
  void Cancel();
  BackupRun run() const;

 private:
  struct Shared;  // outlives a thread that was left behind
  std::shared_ptr<Shared> shared_;
};

struct BackupSource {
  std::string member;
  std::string host;  // "" : over the own socket
  uint16_t port = 0;
  std::string agent_address;
};
// The server to read: the streaming standby that is nearest, else the own one. `failed`: those that could not be read,
// and when; they come last, the oldest failure first.
BackupSource ChooseSource(const rpc::StatusView& view, const std::map<std::string, MonoTime>& failed = {});

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_BACKUP_SCHEDULE_H_
