// A simulated member, and the events in a World's queue. Units: nanoseconds of simulated time.
#ifndef MAINSTAY_TEST_SIM_NODE_H_
#define MAINSTAY_TEST_SIM_NODE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/election/core.h"
#include "test/sim/database.h"

namespace mainstay::sim {

using election::Record;

enum class Ev : uint8_t {
  // of the agent: wait while it is paused
  kWake,
  kDeliver,
  kStoreTimeout,
  kRpcTimeout,
  kHeartbeat,
  kProbe,
  kNodeProbe,
  kEngine,
  kEngineTimeout,
  kRun,
  // of the shim
  kShimArm,
  kShimTimer,
  // of the database
  kWrite,
  kOpen,
  kWal,
  kWalReply,
  kWalClosed,
  kConnect,
  kRxCheck,
  kTxCheck,
  kLink,
  kSettle,
  // of the world
  kStoreArrive,
  kAgentStart,
  kNodeGone,
  kNodeBack,
  kFault,
  kFaultEnd,
  kPhase,
  kWatch,
};

struct Item {
  int64_t t = 0;
  uint64_t seq = 0;
  int64_t x = 0;
  uint32_t gen = 0;
  int32_t slot = -1;
  Ev kind = Ev::kPhase;
  int8_t m = -1, n = -1;
  bool operator<(const Item& o) const { return t != o.t ? t > o.t : seq > o.seq; }
};

struct StoreCall {
  int m = 0;
  uint32_t gen = 0;
  uint64_t id = 0;
  election::StoreOp op = election::StoreOp::kRead;
  std::shared_ptr<const Record> record;
  uint64_t if_version = 0;
  bool used = false;
};

struct Rpc {
  uint64_t ask = 0;
  int8_t to = 0;
  bool promise = false;
  Epoch epoch = 0;
};

struct EngineRun {
  bool active = false;
  election::EngineRequest op;
  int stage = 0;
  uint32_t gen = 0;
  int64_t deadline = 0;
  int leader = -1;
  Log goal;
  bool links = false;  // kFollow: it upgrades its own files instead of a copy
  OlderData file;      // on the disk while a copy is made
};

struct Node {
  int index = 0;
  std::string name;
  double rate = 0;
  int64_t offset = 0;
  bool member = false;  // takes part (was added)
  bool node_up = false;
  bool leaving = false;  // was asked to shut down
  // agent
  bool agent_up = false, agent_paused = false;
  uint32_t agent_gen = 0, wake_gen = 0, nonce = 0;
  int trip = 0;  // crash or pause after that many more actions
  bool trip_crash = false;
  int64_t trip_ms = 0;
  std::shared_ptr<const election::Settings> settings;
  election::State state;
  election::PersistentState durable;
  std::vector<Item> deferred;
  std::vector<election::Action> actions;  // left over from a pause in the middle
  uint64_t store_id = 0;
  int64_t store_sent = 0;                 // own clock
  int64_t store_sent_ok = INT64_MIN / 2;  // latest send time of an acknowledged write, own clock
  int64_t promise_sent = INT64_MIN / 2;
  std::vector<Rpc> rpcs;
  EngineRun engine;
  int64_t last_step = 0;
  int burst = 0;
  election::SourceReport source;  // as last polled
  int64_t poll_at = 0;
  bool diverged = false;   // its status says that its data cannot follow the source
  Epoch slots_from = 0;    // it discarded a whole timeline, and has no slot for connections of earlier epochs
  Epoch stored_site = 0;   // the highest Site::since that any disk of it ever had
  bool relied_on = false;  // see standbys.cc
  int64_t unanswered_at = -1;  // when a write of the lock last ended without an answer
  int64_t calm_at = 0;         // when the last fault that touched it is long enough ago
  struct Volume {              // see snapshots.cc
    Database db;
    election::PersistentState durable;
  };
  std::optional<Volume> snapshot;
  bool keeps = false;  // its status says that it has writes which the primary has lost
  Shim shim;
  Database db;
  std::vector<Item> db_deferred, shim_deferred;
  int pauses[3] = {0, 0, 0};  // nested pauses of agent, shim, database
};

}  // namespace mainstay::sim

#endif  // MAINSTAY_TEST_SIM_NODE_H_
