// What the engine shares with other threads: the members that they name, and what `mainstay status` shows.
//
// Thread rules: any thread.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_STATUS_BOARD_H_
#define MAINSTAY_LIB_ENGINE_REDIS_STATUS_BOARD_H_

#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/engine/common/loss_history.h"
#include "lib/engine/engine.h"
#include "lib/engine/redis/conf/settings_guard.h"
#include "lib/problem/board.h"

namespace mainstay::engine::redis {

class StatusBoard : public problem::Board {
 public:
  StatusBoard(election::Name self, const SettingsGuard& guard) : self_(std::move(self)), guard_(guard) {}

  void SetMembers(const std::vector<election::Member>& members);
  std::vector<election::Member> Members() const;
  bool Alone() const;  // no other member is known
  election::Name NameOf(const std::string& host, int64_t port) const;

  // "": idle. `state`: of the server, if the operation has just seen it.
  void SetActivity(std::string activity, std::optional<election::DbState> state = std::nullopt);
  void SetDetails(Details details, int64_t started);  // `started`: the server's start, in Unix milliseconds
  void SetSourceAddress(std::string address);
  void SetPendingRestart(std::vector<std::string> names);
  void AddLoss(Loss loss) { losses_.Add(std::move(loss)); }

  std::vector<std::string> Refused() const;  // settings that the server refused
  problem::List SettingProblems() const;     // Refused(), plus harmful settings
  Details Read() const;

 private:
  problem::List AllProblems() const;  // with those of the settings guard

  const election::Name self_;
  const SettingsGuard& guard_;
  LossHistory losses_;

  mutable std::mutex mutex_;  // guards what follows
  std::vector<election::Member> members_;
  Details details_;
  std::string activity_, source_address_;
  std::optional<election::DbState> state_;
  std::vector<std::string> pending_restart_;
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_STATUS_BOARD_H_
