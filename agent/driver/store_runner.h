// Reads, writes and watches the lock (ConfigMap, Lease or file) off the loop. Each request is answered
// exactly once, even if the store hangs.
//
//   StoreRunner runner(&loop, &worker, &store, {.timeout = 2s},
//                      [&](election::StoreDone d) { driver.Handle(d); });
//   runner.Update(action.id, action.record, action.if_version);
//
// A request still queued at its deadline (behind a hung one) is not sent; one that hangs is answered
// kUnknown. Nothing is sent twice: the core decides about retries. acquireTime is kept per epoch, as read;
// the first write of an epoch that was not read sets it.
//
// Thread rules: loop only; the store is called only on the worker. Stop the worker before destroying this.
#ifndef MAINSTAY_AGENT_DRIVER_STORE_RUNNER_H_
#define MAINSTAY_AGENT_DRIVER_STORE_RUNNER_H_

#include <functional>
#include <memory>
#include <string>

#include "agent/runtime/base/loop.h"
#include "agent/runtime/base/worker.h"
#include "lib/base/thread.h"
#include "lib/election/event.h"
#include "lib/election/history_dates.h"
#include "lib/election/record.h"
#include "lib/lease/store.h"

namespace mainstay::agent {

class StoreRunner {
 public:
  struct Options {
    Duration timeout = std::chrono::seconds(2);
  };
  using Sink = std::function<void(election::StoreDone, Duration took)>;

  StoreRunner(Loop* loop, Worker* worker, lease::Store* store, Options options, Sink sink);

  void Read(uint64_t id);
  void Create(uint64_t id, const election::Record& record);
  void Update(uint64_t id, const election::Record& record, const std::string& if_version);
  const election::HistoryDates& dates() const { return dates_; }

 private:
  struct Request {
    uint64_t id = 0;
    election::StoreOp op = election::StoreOp::kRead;
    election::Document document;
    std::string if_version;
    MonoTime sent;
    MonoTime deadline;
  };
  void Send(Request request);
  void Answer(uint64_t id, election::StoreOp op, election::StoreDone done);
  election::Document Encoded(const election::Record& record);

  Loop* const loop_;
  Worker* const worker_;
  lease::Store* const store_;
  const Options options_;
  const Sink sink_;

  uint64_t waiting_ = 0;  // id of the request that is to be answered; 0: none
  MonoTime sent_;
  TimerId timeout_ = 0;
  election::HistoryDates dates_;
};

// Decodes what a store answered to a Read.
election::StoreDone ToStoreDone(const lease::StoreAnswer& answer, int64_t* acquire_unix_ms);

// Watches the lock on its own thread until stopped, and posts each new version.
// The core treats this only as a hint.
class StoreWatcher {
 public:
  using Sink = std::function<void(election::RecordSeen)>;
  StoreWatcher(Loop* loop, lease::Store* store, Duration timeout, Sink sink);
  ~StoreWatcher();
  StoreWatcher(const StoreWatcher&) = delete;
  StoreWatcher& operator=(const StoreWatcher&) = delete;
  // False: the store did not return in time; the thread was left behind.
  bool Stop(Duration patience);

 private:
  struct Shared;
  std::shared_ptr<Shared> shared_;
  BoundedThread thread_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_STORE_RUNNER_H_
