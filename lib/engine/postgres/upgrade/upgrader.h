// A major upgrade of this member's data. The primary runs `pg_upgrade --link`; a standby links its own files by the
// primary's kit (datadir/upgrade_kit.h). Both fill <data>.mainstay.upgrade first, and leave the present data usable until the
// swap. The election decides when that is (lib/election/rows_upgrade.cc).
//
// The steps: a rehearsal (background.h) asks both versions (survey.h) and estimates the outage (estimate.h). The primary
// runs pg_upgrade (tools.h) within a limit, proves which of the linked files nobody has written, and syncs. Once the
// upgraded data serve, their stale indexes are rebuilt and their tables analyzed (repair.h).
//
// Thread rules: the engine's worker thread, except background().
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_UPGRADE_UPGRADER_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_UPGRADE_UPGRADER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/election/action.h"
#include "lib/engine/postgres/datadir/upgrade_kit.h"
#include "lib/engine/postgres/follower.h"
#include "lib/engine/postgres/instance.h"
#include "lib/engine/postgres/upgrade/background.h"

namespace mainstay::engine::postgres {

class Upgrader {
 public:
  Upgrader(const Instance& instance, ControlSession& control, ConfStore& conf, WalPosition& wal,
           PrimaryClient& leader, Postmaster& postmaster, Follower& follower);

  // As in Engine.
  absl::StatusOr<std::string> Upgrade(MonoTime deadline);
  absl::Status Swap(MonoTime deadline);
  absl::Status Follow(const election::EngineRequest& op, MonoTime deadline);
  // For stopped data. Once they have run as a standby, nothing shows that the end of the archive is theirs to store.
  void KeepWalIfUndone(const election::PersistentState& memory, MonoTime deadline);
  UpgradeBackground& background() { return background_; }

  // Call before the present data open or follow: upgraded ones would go stale.
  absl::Status GiveUp(MonoTime deadline);
  // With each probe, before the data are identified.
  void Report(const shim::State& state, election::DbReport* report);
  // With each probe that the server answers: removes what is left over, and has the upgraded data repaired.
  void Upkeep(const election::DbReport& report, MonoTime deadline);

 private:
  // upgrader.cc
  absl::Status Begin(int major, MonoTime deadline);
  absl::StatusOr<std::vector<std::string>> RunPgUpgrade(const UpgradeSurvey& survey, int major,
                                                        MonoTime deadline);  // its warnings
  absl::Status WriteRepairs(int former_version, std::vector<std::string> warnings);
  absl::StatusOr<std::string> MakeUpgraded(const ControlData& former, const TableFiles& before, int major,
                                           MonoTime deadline);
  absl::Status Finish(int64_t origins, MonoTime deadline,
                      const std::function<absl::Status()>& last_check = nullptr);
  absl::Status AdmitForRehearsal(MonoTime deadline);
  absl::Status RemoveLeftovers(const election::DbReport& report, MonoTime deadline);

  // upgrader_standby.cc
  absl::StatusOr<PrimaryInfo> AwaitPrimary(const Target& target, std::unique_ptr<Connection>* session,
                                           MonoTime deadline);
  absl::Status MendSettings(Connection* session, MonoTime deadline);
  absl::Status LinkOwnFiles(Connection* session, const Target& target, MonoTime deadline);
  absl::Status FetchKit(Connection* session, MonoTime deadline);
  absl::Status StopAt(const KitHeader& kit, MonoTime deadline);

  const Options& options_;
  const DataDir& dir_;
  const Canceller& canceller_;
  shim::Client& shim_;
  StatusBoard& board_;
  Binaries& binaries_;
  ControlSession& control_;
  ConfStore& conf_;
  WalPosition& wal_;
  PrimaryClient& leader_;
  Postmaster& postmaster_;
  Follower& follower_;

  UpgradeBackground background_;
  std::optional<std::string> admitted_ = "";  // the installer, while the server has its rule; absent: unknown
  MonoTime next_upkeep_;
  uint32_t starts_ = 0;     // of the server, at the last probe
  bool repairing_ = false;  // the data may have kRepairName
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_UPGRADE_UPGRADER_H_
