// The election state that a member keeps on disk across restarts (promises, epochs, its fence),
// and its JSON encoding.
#ifndef MAINSTAY_LIB_ELECTION_PERSISTENT_STATE_H_
#define MAINSTAY_LIB_ELECTION_PERSISTENT_STATE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lib/election/record.h"

namespace mainstay::election {

// Engines store it beside the data; kFreeze and kRemember make it durable.
struct PersistentState {
  Epoch max_epoch = 0;  // highest epoch ever read, promised or asked for
  Epoch promised = 0;   // follows no holder of a lower epoch (rules Q1, S7)
  Name promised_to;     // lost-record path only: the one candidate that `promised` was given to
  Epoch lineage = 0;    // see Position
  Epoch held = 0;       // epoch under which these data were last the holder's
  // Set by a freeze or a promotion: this member does not stream until a record names another holder with an
  // epoch >= promised.
  bool detached = false;
  // the data lost their latest writes (DbReport::rolled_back) and have not streamed since
  bool rolled_back = false;
  bool fenced = false;     // an administrator fenced this member
  Epoch record_epoch = 0;  // this field and those below: from the newest record seen
  int64_t record_change = 0;
  Durability durability = Durability::kGuarded;  // mode in force
  std::optional<DurabilityRequest> durability_asked;
  std::string cluster_id;
  std::vector<Name> known;  // its members, plus candidates that asked for a freeze since; sorted
  Site site;
  Upgrade upgrade;
  friend bool operator==(const PersistentState&, const PersistentState&) = default;
};
// One JSON object; engines store exactly this text.
// If it is damaged, decoding returns nullopt and sets `problem`.
std::string EncodePersistentState(const PersistentState& memory);
std::optional<PersistentState> DecodePersistentState(const std::string& text, std::string* problem);

// Former names.
using Memory [[deprecated("PersistentState")]] = PersistentState;
[[deprecated("EncodePersistentState")]] inline std::string EncodeMemory(const PersistentState& state) {
  return EncodePersistentState(state);
}
[[deprecated("DecodePersistentState")]] inline std::optional<PersistentState> DecodeMemory(
    const std::string& text, std::string* problem) {
  return DecodePersistentState(text, problem);
}

}  // namespace mainstay::election

#endif  // MAINSTAY_LIB_ELECTION_PERSISTENT_STATE_H_
