// Scheduled logical dumps (backup.dumps) and their retention. One standby, or the primary if it is the only
// member, starts a worker, which also deletes the oldest dumps. The primary's agent checks that
// dumps are being made.
//
//   DumpSchedule dumps(config, [api] { return api->Snapshot(); });
//   dumps.Start();
//   dumps.Stop(seconds(1));
//
// Thread rules: the owner's thread; view from any.
#ifndef MAINSTAY_AGENT_BACKUP_DUMP_SCHEDULE_H_
#define MAINSTAY_AGENT_BACKUP_DUMP_SCHEDULE_H_

#include <functional>
#include <memory>

#include "agent/config/config.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::agent {

class DumpSchedule {
 public:
  // Called from any thread; must not block.
  using StatusSource = std::function<std::shared_ptr<const rpc::StatusView>()>;
  DumpSchedule(const Config& config, StatusSource look);
  ~DumpSchedule();
  DumpSchedule(const DumpSchedule&) = delete;
  DumpSchedule& operator=(const DumpSchedule&) = delete;

  void Start();
  // False: the thread did not end in time and was left behind.
  bool Stop(Duration patience);
  // A running dump starts over if its storage or keys change.
  void Configure(const Config& config);
  // Null: this member is not the primary and makes no dumps.
  std::shared_ptr<const rpc::DumpView> view() const;

 private:
  struct Shared;  // outlives a thread that was left behind
  std::shared_ptr<Shared> shared_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_BACKUP_DUMP_SCHEDULE_H_
