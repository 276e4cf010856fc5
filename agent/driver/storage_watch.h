// Times a small durable write on the member's volumes, so that a slow storage can be told from a hung server.
// It writes every 10 s. For half a minute after any sign of trouble, here or on another member, it writes at
// every probe interval.
//
// Thread rules: loop only; the probe writes on the worker.
#ifndef MAINSTAY_AGENT_DRIVER_STORAGE_WATCH_H_
#define MAINSTAY_AGENT_DRIVER_STORAGE_WATCH_H_

#include <functional>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "agent/driver/volume_probe.h"
#include "agent/runtime/base/loop.h"
#include "agent/runtime/base/worker.h"
#include "lib/base/log.h"
#include "lib/election/event.h"
#include "lib/health/storage.h"
#include "lib/health/tracker.h"

namespace mainstay::agent {

class StorageWatch {
 public:
  // `notify` sends this member's report to the others. `backlog` is Engine::NoteStorageBacklog. Without a
  // `worker`, nothing is measured.
  StorageWatch(Loop* loop, Worker* worker, VolumeProbe probe, const health::Thresholds& thresholds,
               std::function<void()> notify, std::function<void()> backlog);

  void Start();
  void Stop();
  void SetThresholds(const health::Thresholds& thresholds);

  void Suspect();  // a probe or a freeze was slow or failed, or the server is about to write much
  void OnPeer(const election::PeerReport& report);

  std::optional<election::StorageStall> Stall(Duration silence) const;
  std::optional<election::StorageReport> Report() const;
  Duration OperationTime() const { return storage_.OperationTime(loop_->Now()); }
  std::string Warning() const;  // "": the storage is not slow

 private:
  void Write();
  void AwaitWrite();
  void CountOperations();
  void Written(Duration took, const absl::Status& outcome);
  void WriteIn(Duration wait);

  Loop* const loop_;
  Worker* const worker_;
  const VolumeProbe probe_;
  const std::function<void()> notify_, backlog_;
  Duration interval_;
  health::Storage storage_;
  bool running_ = false;
  TimerId timer_ = 0;       // the next write or, during one, the next look at it
  MonoTime suspect_until_;  // until then it writes at every `interval_`
  MonoTime asked_until_;    // until then a stalled primary may be waiting for the results
  LogLimiter failures_{std::chrono::minutes(10)};
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_STORAGE_WATCH_H_
