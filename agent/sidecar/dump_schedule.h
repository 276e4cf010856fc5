// Logical dumps by schedule (backup.dumps): on one standby, or on the primary when there is no other member, a process of
// its own (`mainstay backup dump`) makes them and deletes the oldest. The primary's agent looks whether they are made.
//
//   DumpSchedule dumps(config, [port] { return port->Snapshot(); });
//   dumps.Start();
//   dumps.Stop(seconds(1));
//
// Thread rules: the owner's thread; view from any.
#ifndef MAINSTAY_AGENT_SIDECAR_DUMP_SCHEDULE_H_
#define MAINSTAY_AGENT_SIDECAR_DUMP_SCHEDULE_H_

#include <functional>
#include <memory>

#include "agent/config/config.h"
#include "lib/rpc/port/port.h"

namespace mainstay::agent {

class DumpSchedule {
 public:
  using StatusSource =
      std::function<std::shared_ptr<const rpc::StatusView>()>;  // any thread, answers at once
  DumpSchedule(const Config& config, StatusSource look);
  ~DumpSchedule();
  DumpSchedule(const DumpSchedule&) = delete;
  DumpSchedule& operator=(const DumpSchedule&) = delete;

  void Start();
  // False: the thread did not end in time and was left behind.
  bool Stop(Duration patience);
  // Null: this member neither makes dumps nor leads.
  std::shared_ptr<const rpc::DumpView> view() const;

 private:
  struct Shared;  // outlives a thread that was left behind
  std::shared_ptr<Shared> shared_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_SIDECAR_DUMP_SCHEDULE_H_
