// The RabbitMQ maintenance loop. Each second it polls the local broker and executes the member's decision
// (member.h). While it holds the lease, it also plans and executes steps for the whole cluster (plan.h).
//
//   Maintainer m(options, {lock, plan_store, broker, peers, caller});
//   MAINSTAY_RETURN_IF_ERROR(m.Start());
//   ... m.Facts() for the peers; m.RequestRestart(), m.Ask() for admin commands ...
//   m.Stop();
//
// The broker is never stopped because the lock, the cluster plan or the agent is gone: Stop ends only the
// loop. Thread rules: one owner calls Start and Stop; the other methods are thread-safe and do not block.
// Only the maintainer's thread and the elector's use the ports, until Stop returns.
#ifndef MAINSTAY_LIB_RABBITMQ_CLUSTER_MAINTAINER_H_
#define MAINSTAY_LIB_RABBITMQ_CLUSTER_MAINTAINER_H_

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "lib/base/backoff.h"
#include "lib/lease/elector.h"
#include "lib/lease/store.h"
#include "lib/rabbitmq/cluster/disk.h"
#include "lib/rabbitmq/cluster/interfaces.h"
#include "lib/rabbitmq/cluster/observer.h"
#include "lib/rabbitmq/cluster/plan/member.h"
#include "lib/rabbitmq/cluster/plan/plan.h"
#include "lib/rabbitmq/cluster/replica_progress.h"
#include "lib/rabbitmq/control/control.h"

namespace mainstay::rabbitmq::cluster {

struct MaintainerOptions {
  std::string name, node;  // its own
  struct Peer {
    std::string name, node;
  };
  std::vector<Peer> members;  // configured members, including this one; see SetMembers
  std::string data_dir;       // RabbitMQ's (RABBITMQ_MNESIA_DIR)
  std::string metadata_path;  // the DiskMetadata file: on the same volume, outside data_dir
  Settings settings;
  lease::ElectorOptions elector;  // act: more than a call's deadline (3 s)
  Duration tick = std::chrono::seconds(1);
  Duration ask = std::chrono::milliseconds(1000);    // a peer's answer
  Duration store = std::chrono::milliseconds(2500);  // one request to the cluster plan's store
  Duration stand_again = std::chrono::seconds(20);   // delay before a leader that yielded runs again
  // Receives each action or decision, for the log and the audit log.
  std::function<void(const char* row, const std::string& sentence)> log;
};

struct MaintainerStatus {
  bool leading = false;
  std::string leader;
  std::string row, sentence;  // the leader's last step ("" elsewhere)
  std::string own_row, own_sentence;
  bool in_service = true;
  MemberFacts facts;
  std::optional<ClusterPlan> cluster_plan;
  std::string trouble;                // what failed at the last attempt; "": nothing
  std::string broker_problem;         // Observer::problem; usual while a broker stops
  std::string queue_doubt;            // QueueDoubt, of the maintenance leader
  std::string stop_obstacle;          // StopObstacle, likewise
  MonoTime examined_at;               // when it gathered the facts for those; the distant past: it has not
  std::vector<std::string> findings;  // warnings of the maintenance leader
  std::vector<std::string> unusable_queues;  // those of `findings` about queues that clients cannot use
  std::string requested;                     // kind of the pending RequestRestart; "": none
};

class Maintainer {
 public:
  struct Ports {
    lease::Store* lock;
    lease::Store* plan_store;
    BrokerControl* broker;
    PeerDirectory* peers;
    erlang::Caller* caller;  // to the own broker
  };
  Maintainer(MaintainerOptions options, Ports ports);
  ~Maintainer();
  Maintainer(const Maintainer&) = delete;
  Maintainer& operator=(const Maintainer&) = delete;

  absl::Status Start();
  void Stop();

  // Replaces the members after a reload. kInvalidArgument: too many; nothing changes.
  absl::Status SetMembers(std::vector<MaintainerOptions::Peer> members);

  // The facts for peers. kUnavailable: nothing fresh is known.
  absl::StatusOr<std::string> Facts() const;
  MaintainerStatus Status() const;
  // Requests a restart, drain or reinit, which the leader must approve. A new request replaces the pending
  // one, but none replaces kReinitialize.
  // With `accept_loss`, a reinit may delete queues that only this member has.
  void RequestRestart(RestartKind kind, bool accept_loss = false);
  // Cancels the pending request and undoes its drain.
  // Also cancels this member's removal, unless it has already stopped.
  void CancelRequest();
  // The pod ends: once its broker has stopped it stays down.
  void Ending();
  // Submits an admin request to the leader. `done` is called once, on any thread, with ok,
  // kFailedPrecondition (refused, with the reason) or kUnavailable
  // (this member is not the leader, or is busy).
  void Ask(Request request, std::function<void(absl::Status)> done);

 private:
  struct Cell {  // the cluster plan as it was last read
    bool known = false;
    std::string version;
    std::optional<ClusterPlan> cluster_plan;
    std::string problem;
  };
  struct PendingRequest {
    Request request;
    std::function<void(absl::Status)> done;
  };

  void Run();
  void Tick();
  // The member's part.
  absl::Status StepLocal(MemberFacts* facts);
  absl::Status TakeRequests(MemberFacts* facts);
  bool TakeBack(const MemberFacts& facts);
  MemberInput MakeMemberInput(const MemberFacts& facts) const;
  absl::Status ExecuteLocalAction(const MemberAction& action, const MemberFacts& facts);
  absl::Status ForceBoot(const MemberFacts& facts);
  void Publish(const MemberFacts& facts, const MemberAction& action);
  void ShowRequestLocked();
  void ReadClusterPlan();
  void Take(const lease::StoreAnswer& answer);
  void OnStoreChange(const lease::StoreAnswer& change);
  absl::Status WriteClusterPlan(const ClusterPlan& next);
  // The leader's part (maintainer_lead.cc).
  void TakeMembers();
  void Lead(const MemberFacts& own);
  View Gather(const MemberFacts& own);
  void AddQueues(View* view);
  void AddOnlyCopies(View* view);
  absl::Status ExecuteLeaderStep(const Step& step);
  absl::Status Call(const Step& step);
  void Yield(Duration pause);
  void EnsureElector();
  void Answer(const absl::Status& status);
  bool HoldOff(const Step& step, MonoTime now) const;
  void LogDecision(const char* row, const std::string& sentence);

  const MaintainerOptions options_;
  const Ports ports_;
  rabbitmq::Control control_;
  Disk disk_;
  Observer observer_;

  // Used only by the maintainer's thread.
  std::vector<MaintainerOptions::Peer> members_;
  std::unique_ptr<lease::Elector> elector_;
  MonoTime stand_at_;
  int64_t highest_epoch_ = 0;
  Cell cell_;
  std::string watched_;  // version that the store's watch reported last
  MonoTime read_at_;
  bool marked_ = false;  // Mnesia's force-boot marker was written
  bool forced_ = false;  // Khepri was forced into a single-node cluster
  bool queues_alone_ = false;
  MonoTime drain_began_ = BootClock().Now();  // or earlier, if the agent found the broker draining
  std::string seen_bootstrap_;
  std::string declined_;  // MemberFacts::declined
  std::string last_logged_;
  std::string failed_action_;  // the last local action that failed
  Progress progress_;
  int64_t progress_epoch_ = 0;
  std::vector<OnlyCopies> only_copies_;  // cached result of the last query
  std::vector<std::string> only_copies_of_;
  MonoTime only_copies_at_;
  std::string shape_;
  MonoTime shape_since_;
  std::string failing_;       // the step that failed last
  std::string lead_trouble_;  // why it failed, or why this member cannot stand for election
  Backoff backoff_{std::chrono::seconds(1), std::chrono::seconds(30)};

  mutable std::mutex mutex_;
  std::condition_variable wake_;
  bool stop_ = false;
  std::optional<RestartKind> requested_;
  bool accept_loss_ = false;  // of requested_
  bool cancelled_ = false;
  bool ending_ = false;
  std::optional<PendingRequest> asked_;
  std::optional<std::vector<MaintainerOptions::Peer>> new_members_;
  std::string published_;
  MonoTime published_at_;
  MaintainerStatus status_;
  std::thread thread_;
};

}  // namespace mainstay::rabbitmq::cluster

#endif  // MAINSTAY_LIB_RABBITMQ_CLUSTER_MAINTAINER_H_
