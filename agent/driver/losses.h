// Accounts for data lost in failovers, as seen by this member: the writes it discarded when it rejoined (from
// the engine; exact if the process survived) and, after a promotion without a handover, how far it was behind
// the old primary's last reported position. If no member has data any more, the one that begins anew says so.
//
//   losses.Observe(state, now, unix_ms);   // after every step
//   losses.Opened(state, done, unix_ms);   // after a successful promotion
//   for (const rpc::LossView& l : losses.TakeNew()) journal.Lost(l, sync);
//
// The history is bounded and kept in memory. Thread rules: loop only.
#ifndef MAINSTAY_AGENT_DRIVER_LOSSES_H_
#define MAINSTAY_AGENT_DRIVER_LOSSES_H_

#include <string>
#include <utility>
#include <vector>

#include "lib/election/state.h"
#include "lib/engine/engine.h"
#include "lib/rpc/api/agent_interface.h"

namespace mainstay::agent {

class Losses {
 public:
  // `restore_cluster`: whose backups a new cluster begins with; "": it begins empty.
  explicit Losses(std::string restore_cluster = "") : restore_cluster_(std::move(restore_cluster)) {}

  // Cheap; call it after every step. `unix_ms` is the current time.
  void Observe(const election::State& state, MonoTime now, int64_t unix_ms);
  void Rejoined(const election::State& state, const engine::Details& details);
  void Opened(const election::State& state, const election::EngineDone& done, int64_t unix_ms);

  const rpc::LossesView& view() const { return view_; }
  std::vector<rpc::LossView> TakeNew();

 private:
  void Add(rpc::LossView loss);

  // The last term that was not this member's, from its record and its holder's reports.
  struct Term {
    election::Epoch epoch = 0;
    election::Name holder;
    bool acknowledged_alone = false;  // durability async
    bool handed_over = false;         // its log's end is known
    bool comparable = true;           // positions of data in memory do not outlive a restart
    bool all_lost = false;            // already reported, with all other data
    uint64_t reported = 0;            // the furthest position that its holder reported
    int64_t heard_ms = 0;             // when its stream was last heard here
  };
  std::string restore_cluster_;
  Term term_;
  bool knew_cluster_ = false;  // one that has opened, and whose loss this member has not reported
  uint64_t rejoins_reported_ = 0;
  rpc::LossesView view_;
  std::vector<rpc::LossView> new_;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_LOSSES_H_
