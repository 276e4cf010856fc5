// Publishes the engine's activity, problems and last probe details to other threads, for `mainstay status`.
//
// Thread rules: the engine's worker writes; Read and progress from any thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_STATUS_BOARD_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_STATUS_BOARD_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/time.h"
#include "lib/engine/common/loss_history.h"
#include "lib/engine/common/repeated_failures.h"
#include "lib/engine/engine.h"
#include "lib/engine/postgres/conf/settings_guard.h"

namespace mainstay::engine::postgres {

class StatusBoard {
 public:
  enum class Topic : uint8_t { kClients, kCollations, kSummaries, kUpgrade };

  void SetActivity(std::string activity);    // "" : nothing runs
  void SetProblem(std::string problem);      // until the next operation
  void SetDataProblem(std::string problem);  // also logged, when it is new
  void SetFullDisks(std::string problem);
  void SetRefusesWrites(bool refuses);
  void SetAccountProblem(std::string problem);
  void SetPasswordProblem(std::string problem);
  void SetSourceAddress(std::string address);
  void SetRisks(std::vector<std::string> problems, std::string server_certificate);
  void SetSlotNote(std::string note, MonoTime until);
  void SetFailoverDrops(const std::string& names, MonoTime until);
  void SetProblems(Topic topic, std::vector<std::string> problems);
  // The outcome of one attempt at some upkeep: see RepeatedFailures.
  void Track(absl::string_view what, const absl::Status& outcome);
  void SetDetails(Details details);
  void SetReplicas(std::vector<Details::Replica> replicas);
  // The server stopped or changed its role: its standbys, its clients and the failures of upkeep are past.
  void ForgetServer();
  std::vector<std::string> PendingRestart();  // of the last SetDetails
  void AddLoss(Loss loss) { losses_.Add(std::move(loss)); }
  void NoteProgress() { progress_.fetch_add(1, std::memory_order_relaxed); }

  Details Read(const SettingsGuard& settings);
  uint64_t progress() const { return progress_.load(std::memory_order_relaxed); }

 private:
  std::atomic<uint64_t> progress_{0};
  LossHistory losses_;

  std::mutex mutex_;  // guards what follows
  Details details_;
  std::string activity_;
  std::string problem_;                         // of the last operation, if an operator can fix it
  std::vector<std::string> upcoming_problems_;  // problems that the next start would hit
  std::string server_certificate_;
  std::string source_address_;
  std::string failover_drops_;  // logical slots
  std::string slot_note_;       // shown until slot_note_until_
  MonoTime slot_note_until_;
  std::string data_problem_;  // why the data directory is not used
  std::string full_disks_;
  std::string account_problem_;
  std::string password_problem_;
  std::map<Topic, std::vector<std::string>> problems_;
  RepeatedFailures failures_;
  bool refuses_writes_ = false;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_STATUS_BOARD_H_
