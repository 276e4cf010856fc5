// Builds this member's status and its warnings from the core's state. Pure.
//
// Thread rules: BuildView on the loop; ViewBoard from any thread.
#ifndef MAINSTAY_AGENT_DRIVER_VIEW_H_
#define MAINSTAY_AGENT_DRIVER_VIEW_H_

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "agent/driver/dangers.h"
#include "agent/driver/interfaces.h"
#include "agent/driver/journal.h"
#include "lib/election/state.h"
#include "lib/engine/engine.h"
#include "lib/rpc/port/port.h"

namespace mainstay::agent {

// The last operation on the database that failed and has not worked since.
struct OperationFailure {
  std::string operation;  // "follow"
  std::string detail;
  int times = 0;  // in a row
};
// "following the primary failed 3 times: ..."; "" : none did.
std::string Sentence(const OperationFailure& failure);

// With the file and line of the setting that a problem begins with.
std::string Located(const std::string& problem, const std::map<std::string, std::string>& origins);

// What the core's state does not say.
struct ViewExtras {
  std::string engine;  // "postgresql"
  std::string agent_version;
  std::string lock;  // Store::Describe()
  election::Role role = election::Role::kUnknown;
  ShimFacts shim;
  bool engine_stuck = false;
  std::string store_problem;        // of the last failed request
  std::string refused;              // what to say of the configuration's file; "" : it is in force
  std::vector<std::string> doubts;  // of settings that are in force (agent/config/doubtful.h)
  std::string unseen_role;          // why others are not told of the role; "" : they are
  OperationFailure failure;
  std::map<std::string, std::string> origins;  // of settings, by path
  std::vector<std::string> dangers;            // dangers.h
  DiskSpace room;                              // on the data's volume
  MonoTime started_at;
  rpc::FormerTimelines former_timelines;
  rpc::LossesView losses;
  std::shared_ptr<const rpc::ArchiveView> archive;  // null: this member does not archive
  std::shared_ptr<const rpc::DumpView> dumps;       // null: nor does it look after dumps
  std::vector<rpc::BackupJobView> backup_jobs;
  int64_t unix_ms = 0;  // now
};

rpc::StatusView BuildView(const election::State& state, const Journal& journal,
                          const engine::Details& details, const ViewExtras& extras, MonoTime now);

// The part of a view whose change is worth telling at once. Cheap: built after every step.
std::string ViewKey(const election::State& state, const ViewExtras& extras, uint64_t decisions);

// Where the newest view hangs.
class ViewBoard {
 public:
  ViewBoard() : view_(std::make_shared<rpc::StatusView>()) {}
  std::shared_ptr<const rpc::StatusView> Get() const;
  void Put(rpc::StatusView view);  // gives it its serial, tells the subscribers
  uint64_t Subscribe(std::function<void()> changed);
  void Unsubscribe(uint64_t subscription);

 private:
  mutable std::mutex mutex_;  // of view_
  std::shared_ptr<const rpc::StatusView> view_;
  uint64_t serial_ = 0;
  std::mutex subscribers_mutex_;  // held while they are told, so that Unsubscribe waits for them
  std::map<uint64_t, std::function<void()>> subscribers_;
  uint64_t next_ = 1;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_VIEW_H_
