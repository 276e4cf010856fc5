// The pool's main thread of work. Each turn compares what Steering wants with what PgBouncer says of itself, so
// either process may restart at any moment.
//
// Thread rules: the public methods from any thread.
#ifndef MAINSTAY_AGENT_POOL_CONTROLLER_H_
#define MAINSTAY_AGENT_POOL_CONTROLLER_H_

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "agent/config/pool.h"
#include "agent/pool/commit_check.h"
#include "agent/pool/console.h"
#include "agent/pool/metrics.h"
#include "agent/pool/text/refusals.h"
#include "agent/pool/text/steering.h"
#include "agent/pool/watchdog.h"
#include "agent/pool/watcher.h"
#include "agent/runtime/base/background_thread.h"
#include "lib/engine/postgres/sql/pool_protocol.h"

namespace mainstay::pool {

class Controller : public agent::BackgroundThread, public std::enable_shared_from_this<Controller> {
 public:
  using OnPage = std::function<void(std::string)>;

  Controller(const agent::PoolSettings& settings, agent::ConfigSource source);

  bool Alive();
  std::string WhyUnready();  // "": it is ready
  bool Scrape(OnPage done);  // false: too many wait already
  void Reload();
  void Leave();  // drains, then ends
  bool ended() const { return ended_; }

 private:
  using Report = engine::postgres::PoolReport;

  void Run() override;
  void ReadSettings();
  void WriteFiles();
  absl::Status Steer(const Decision& decision, Report* report);
  absl::Status PausePgBouncer(bool gently, const char* why);
  absl::Status PointAt(const Server& server, std::vector<engine::HostPort> spared);
  absl::Status ReloadPgBouncer();
  absl::Status LoadParameters();
  engine::postgres::ConnectOptions MemberLogin() const;
  absl::Status Observe(const Decision& decision, Report* report);
  std::string FindRefusals();
  void Judge(const absl::Status& steered, Report* report);
  void Watch(const std::vector<Server>& servers, const Report& report, bool urgent);
  void Publish(const Decision& decision, const Report& report);
  bool MayEnd(const Report& report);
  void End();

  const agent::ConfigSource source_;
  const std::string start_parameters_;
  agent::PoolSettings settings_;
  std::string password_;
  absl::Status settings_status_, files_status_, reload_status_;
  uint64_t written_ = 0;            // RunFiles::digest
  std::optional<uint64_t> loaded_;  // the one that PgBouncer was last told to load
  bool closed_ = false;             // RunFiles::closed
  MonoTime next_files_;

  Steering steering_;
  ReplicaSteering replica_steering_;
  Console console_;
  Watchdog watchdog_;
  Refusals refusals_;
  std::map<std::string, std::shared_ptr<Watcher>> watchers_;
  const std::shared_ptr<CommitCheck> check_;
  std::optional<Server> applied_;  // what this PgBouncer process is known to use
  int stuck_logins_ = 0;
  MonoTime resumed_at_;
  SteeringMetrics state_;
  std::string logged_problem_;
  std::optional<MonoTime> leaving_since_;

  std::atomic<bool> reload_{false}, leave_{false}, ended_{false};
  std::mutex mutex_;  // guards what follows
  MonoTime turned_at_;
  std::string why_unready_ = engine::postgres::pool_state::kStarting;
  std::vector<OnPage> scrapes_;
};

}  // namespace mainstay::pool

#endif  // MAINSTAY_AGENT_POOL_CONTROLLER_H_
