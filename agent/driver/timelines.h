// Maps the database's timelines to the epochs of the promotions that began them, for Patroni's /history. The
// record numbers epochs and the database numbers timelines, so the agent pairs them by observing both. The
// map is kept in memory: it covers the promotions since the agent started and the last one before.
//
// Thread rules: loop only.
#ifndef MAINSTAY_AGENT_DRIVER_TIMELINES_H_
#define MAINSTAY_AGENT_DRIVER_TIMELINES_H_

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "lib/election/state.h"
#include "lib/engine/engine.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::agent {

class Timelines {
 public:
  // The record and the database are read at different moments,
  // so a pair counts only once it is stable this long.
  static constexpr Duration kSettled = std::chrono::seconds(5);

  // Cheap; call it for every view.
  void Observe(const election::State& state, const engine::FormerTimelines& former, MonoTime now);
  // Null: none is known. The same pointer until something changed.
  const rpc::FormerTimelines& former() const { return former_; }

 private:
  using Pair = std::pair<uint32_t, election::Epoch>;  // a timeline, the epoch of the promotion that began it
  static Pair Current(const election::State& state);

  std::string system_id_;
  Pair candidate_;
  MonoTime since_;
  std::map<uint32_t, election::Epoch> begun_;
  engine::FormerTimelines source_;
  rpc::FormerTimelines former_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_TIMELINES_H_
