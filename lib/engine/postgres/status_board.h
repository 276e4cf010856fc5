// Publishes the engine's activity, problems and last probe details to other threads, for `mainstay status`.
//
// Thread rules: the engine's worker writes; Read and progress from any thread.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_STATUS_BOARD_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_STATUS_BOARD_H_

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/time.h"
#include "lib/engine/common/loss_history.h"
#include "lib/engine/engine.h"
#include "lib/engine/postgres/conf/settings_guard.h"
#include "lib/problem/board.h"

namespace mainstay::engine::postgres {

class StatusBoard : public problem::Board {
 public:
  void SetActivity(std::string activity);  // "" : nothing runs
  void SetSourceAddress(std::string address);
  void SetServerCertificate(std::string pem);
  void SetSlotNote(std::string note, MonoTime until);
  void SetFailoverDrops(const std::string& names, MonoTime until);
  void SetDetails(Details details);
  void SetReplicas(std::vector<Details::Replica> replicas);
  // The server stopped or changed its role: its standbys, its clients and the failures of upkeep are past.
  void ForgetServer();
  std::vector<std::string> PendingRestart();  // of the last SetDetails
  void AddLoss(Loss loss) { losses_.Add(std::move(loss)); }
  void NoteProgress() { progress_.fetch_add(1, std::memory_order_relaxed); }
  void NoteStorageBacklog() { backlog_until_ = (BootClock().Now() + std::chrono::seconds(5)).nanos(); }
  bool HasStorageBacklog() const { return BootClock().Now() < MonoTime::FromNanos(backlog_until_); }

  Details Read(const SettingsGuard& settings);
  uint64_t progress() const { return progress_.load(std::memory_order_relaxed); }

 private:
  std::atomic<uint64_t> progress_{0};
  std::atomic<int64_t> backlog_until_{MonoTime().nanos()};
  LossHistory losses_;

  std::mutex mutex_;  // guards what follows
  Details details_;
  std::string activity_;
  std::string server_certificate_;
  std::string source_address_;
  std::string failover_drops_;  // logical slots
  std::string slot_note_;       // shown until slot_note_until_
  MonoTime slot_note_until_;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_STATUS_BOARD_H_
