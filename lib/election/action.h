// The actions that the election core returns: lock reads and writes, database operations, messages to peers.
// The driver executes them in order and reports the results as events.
#ifndef MAINSTAY_LIB_ELECTION_ACTION_H_
#define MAINSTAY_LIB_ELECTION_ACTION_H_

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "lib/base/time.h"
#include "lib/election/event.h"
#include "lib/election/persistent_state.h"
#include "lib/election/record.h"

namespace mainstay::election {

struct ReadLock {
  uint64_t id = 0;
};
struct CreateLock {
  uint64_t id = 0;
  Record record;
};
struct UpdateLock {
  uint64_t id = 0;
  Record record;
  std::string if_version;
};

// A request that cannot be sent (no connection, refused, no address) is answered at once:
// FreezeAnswered{frozen=false}, PromiseAnswered{promised=false}; EngineDone{ok=false}; StoreDone{kUnknown}.
// An EngineRequest that arrives while another is running supersedes it: the driver cancels the running one
// and its late answer is ignored by id.

// Asks the shim to kill every database process at `until` unless extended. Answered by FenceArmed.
struct ArmFence {
  MonoTime until;
  Epoch epoch = 0;
};

struct EngineRequest {
  uint64_t id = 0;
  EngineOp op = EngineOp::kStop;
  Epoch epoch = 0;
  Member leader;               // kFollow
  SyncNames sync;              // kPromote, kReopen, kSetSync
  bool restored = false;       // kReopen: with the data that were prepared (AdminKind::kRestore)
  std::vector<Member> peers;   // kPromote, kReopen, kSetSync: the members, for names and slots
  PersistentState memory;      // kFreeze, kRemember, kPromote, kReopen: made durable before anything else
  Site site;                   // what the holder's database shows to the other site
  bool discard = false;        // kFollowSource
  bool former_data = false;    // kFollow: the local data are from before a major upgrade, or its undoing
  bool close_source = false;   // kAskSource: if the source is `closable`, close it first
  bool sole_follower = false;  // kFollowSource: no other member can still be streaming from the source
  bool keep_diverged = false;  // kFollow: fail rather than discard writes that the leader lacks (rule S10)
};

struct SendFreeze {
  uint64_t ask = 0;
  Name to;
  std::string address;
  Epoch epoch = 0;
  Cause cause = Cause::kSuspected;
};
struct AnswerFreeze {
  Name to;
  FreezeAnswered answer;
};
struct SendPromise {
  uint64_t ask = 0;
  Name to;
  std::string address;
  Epoch epoch = 0;
};
struct AnswerPromise {
  Name to;
  PromiseAnswered answer;
};
// Sends this member's PeerReport now, with these flags. An empty `to` means every member.
struct Notify {
  Name to;
  bool lock_changed = false;
  bool take = false;
};

// The role shown to clients (labels, endpoints, probes).
enum class Role : uint8_t { kUnknown, kReplica, kPrimary, kFenced, kStandbyLeader };
struct Publish {
  Role role = Role::kUnknown;
  Epoch epoch = 0;
};

// One decision: what happened, by which row of the table, on which facts. For log, audit, `why` and events.
struct Decision {
  const char* row = "";       // id of the row
  const char* sentence = "";  // the row's sentence
  std::string facts;  // "seen unchanged for 10.0s; frozen b@0/5000060 c@0/5000028; need 2 of 2 voters"
};

enum class AdminStatus : uint8_t { kDone, kAccepted, kRefused, kFailed };
struct AnswerAdmin {
  std::string id;
  AdminStatus status = AdminStatus::kDone;
  std::string message;
};

using Action = std::variant<ReadLock, CreateLock, UpdateLock, ArmFence, EngineRequest, SendFreeze,
                            AnswerFreeze, SendPromise, AnswerPromise, Notify, Publish, Decision, AnswerAdmin>;

// Former names.
using Engine [[deprecated("EngineRequest")]] = EngineRequest;

}  // namespace mainstay::election

#endif  // MAINSTAY_LIB_ELECTION_ACTION_H_
