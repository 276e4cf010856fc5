// The interface through which the agent probes, promotes, demotes and stops a database: PostgreSQL, Redis, or
// `fake` in tests. RabbitMQ has no primary, so it is not an Engine (lib/rabbitmq).
//
// Thread rules: methods are called on the engine's worker thread, one at a time, and may block until their
// deadline (BootClock). Cancel() may be called from any thread and makes a running operation return
// kCancelled soon.
// Errors: the message names the thing, the value and the remedy. DeadlineExceeded means that the outcome is
// unknown.
#ifndef MAINSTAY_LIB_ENGINE_ENGINE_H_
#define MAINSTAY_LIB_ENGINE_ENGINE_H_

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/cord.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "lib/base/time.h"
#include "lib/election/action.h"
#include "lib/election/event.h"
#include "lib/problem/problem.h"

namespace mainstay::engine {

struct LogEnd {  // where the log ends, and whether that is final
  uint64_t offset = 0;
  uint32_t timeline = 0;
  bool complete = false;     // clean shutdown: nothing can follow
  election::Epoch term = 0;  // the term that wrote this log (election::DbReport::term)
  uint64_t to_replay = 0;    // bytes of log that a promotion has to replay first
};

// Freeze fails with this payload while the server is still replaying its local log, because the end of the
// log is not known until then. The election retries soon, and waits for the member if its log may matter.
inline constexpr char kToReplay[] = "mainstay.io/to-replay";
inline absl::Status StillReplaying(uint64_t bytes_left) {
  absl::Status status = absl::UnavailableError(
      absl::StrCat("replaying its log, ", (bytes_left + (1 << 20) - 1) >> 20, " MB left"));
  status.SetPayload(kToReplay, absl::Cord(absl::StrCat(std::max<uint64_t>(bytes_left, 1))));
  return status;
}
// The bytes left to replay according to `status`; 0 if Freeze failed for another reason.
inline uint64_t LeftToReplay(const absl::Status& status) {
  uint64_t bytes = 0;
  const auto text = status.GetPayload(kToReplay);
  return text.has_value() && absl::SimpleAtoi(std::string(*text), &bytes) ? bytes : 0;
}

// A PostgreSQL timeline that has been superseded by a later one.
struct FormerTimeline {
  uint32_t timeline = 0;
  uint64_t end = 0;    // the switch point
  std::string reason;  // as the database recorded it
};
inline constexpr size_t kMaxFormerTimelines = 64;
using FormerTimelines = std::shared_ptr<const std::vector<FormerTimeline>>;  // oldest first; null: none known

// Lost writes: this member accepted them, but the new primary does not have them, so they were discarded when
// this member rejoined. Unknown fields stay empty; nothing is estimated.
struct Loss {
  uint64_t number = 0;                           // 1, 2, ... since the agent started
  int64_t found_ms = 0;                          // when it was detected (all times are Unix times)
  election::Epoch epoch = 0;                     // the term whose last writes were lost; 0: unknown
  election::Name leader;                         // the new primary
  std::optional<uint64_t> bytes;                 // of log
  bool at_least = false;                         // there may have been more than `bytes`
  int64_t since_ms = 0;                          // all writes up to this time were kept; 0: unknown
  int64_t until_ms = 0;                          // the lost writes precede this time; 0: unknown
  std::optional<uint64_t> changes;               // upper bound of keys or rows written or deleted
  std::optional<int64_t> keys_here, keys_there;  // key counts at that time: this member, the primary
};

// The last rehearsal of a major upgrade on this member (Engine::Rehearse).
struct Rehearsal {
  uint64_t ended = 0;  // how many have, since the agent started
  bool running = false;
  bool passed = false;
  std::string report;  // lines for people: problems with their remedies, or notes and the expected outage
  Duration limit{};    // if it passed: Engine::Upgrade gives up after this time
};

// An import by logical replication. Its stage is stored with the data, not in the election's record.
struct ImportStatus {
  bool closed = false;  // applications cannot log in here
  std::string address;
  election::SourceState source = election::SourceState::kUnreachable;
  bool streaming = false;
  std::optional<uint64_t> lag_bytes;
  bool returns = false;  // the source reads this cluster's logical slots, for a rollback
  MonoTime opened_at;    // when this agent finished the cutover, if it did
};

// What the server's log says about its last crash.
struct Crash {
  uint64_t number = 0;  // since the agent started; 0: there was none
  std::string cause;
};

// Results of the last probe for `mainstay status` and metrics. The election does not use them.
struct Details {
  std::string version;                       // "15.20"
  std::vector<std::string> pending_restart;  // parameters that wait for a restart
  // Settings that had to differ from the configuration when the server started as a standby and can be
  // corrected now, such as "max_connections = 50 instead of 100". The agent restarts the server
  // automatically.
  std::string restart_due;
  bool replay_waits = false;       // replay is paused until that restart
  std::string restart_for;         // replica: what only a restart can load; "" : nothing
  std::string activity;            // "cloning from a: 45 % of 1.2 GB", "" when nothing runs
  problem::List problems;          // without full stops. A critical one of a primary: writes fail or wait
  std::string server_certificate;  // the TLS certificate for clients, PEM; "" : none or unknown
  std::string source_address;      // the one that answered, else all that are configured
  uint64_t replay_offset = 0;
  uint64_t lost_bytes = 0;       // of all losses, as far as known
  uint64_t lost = 0;             // losses since the agent started
  std::vector<Loss> losses;      // the newest of them, oldest first
  int64_t start_unix_ms = 0;     // when the database process started
  int64_t replayed_unix_ms = 0;  // standby: commit of the last transaction that was replayed; 0: none
  bool replay_paused = false;
  // What the running operation sees of the server. No probe runs meanwhile, so the last one may be outdated.
  std::optional<election::DbState> state;
  Crash last_crash;
  // This member is the primary, or was so recently that clients of the primary may still arrive, so it must
  // not serve readers yet. Set only where Kubernetes Services route the clients.
  bool former_primary = false;
  bool lacks_library = false;  // replica: since its start it has lacked one that the data need, or may
  struct Replica {
    election::Name name;
    std::string state;
    uint64_t sent = 0, flushed = 0, replayed = 0;
    bool sync = false;
    std::optional<bool> tls;  // as the server shows that connection, never by a setting
  };
  std::vector<Replica> replicas;
  struct Pool {
    std::string name, state;  // as v1::PoolStatus
    uint32_t clients = 0, waiting = 0;
  };
  std::vector<Pool> pools;           // of a primary
  FormerTimelines former_timelines;  // the newest kMaxFormerTimelines
};

inline absl::Status NoUpgrades() { return absl::FailedPreconditionError("this engine has no major upgrade"); }
inline absl::Status NoSources() {
  return absl::FailedPreconditionError("this engine cannot follow a source");
}

class Engine {
 public:
  virtual ~Engine() = default;

  // Reports the database's state and health by `deadline`. Never fails: what it cannot find out is kUnknown.
  virtual election::DbReport Probe(MonoTime deadline) = 0;
  virtual Details LastDetails() = 0;  // of the last Probe; any thread
  // Only the verdict of a probe, while the worker is busy. It is called on another thread, so it uses a new
  // connection and writes no file. Cancel does not end it.
  virtual election::Verdict Pulse(MonoTime /*deadline*/) { return election::Verdict::kUnknown; }

  // This member must not become primary, by what the last probe or operation found; a problem says why. Any thread;
  // does not block.
  virtual bool Ineligible() const { return false; }

  // The election's persistent state. It is stored in the data directory's parent, so that it survives a
  // clone.
  virtual absl::StatusOr<election::PersistentState> LoadPersistentState() = 0;
  virtual absl::Status SavePersistentState(
      const election::PersistentState& memory) = 0;  // fsynced file and directory

  // Operations; see election::EngineOp for what each means.
  virtual absl::StatusOr<std::string> Bootstrap(MonoTime deadline) = 0;  // returns the system identifier
  virtual absl::Status Follow(const election::Member& leader, election::Epoch epoch,
                              const std::string& cluster_id, MonoTime deadline) = 0;
  // As Follow, but fails rather than discard writes that the leader lacks (EngineRequest::keep_diverged). The
  // election asks only engines that have a sync set.
  virtual absl::Status FollowKeeping(const election::Member& leader, election::Epoch epoch,
                                     const std::string& cluster_id, MonoTime deadline) {
    return Follow(leader, epoch, cluster_id, deadline);
  }
  virtual absl::StatusOr<LogEnd> Freeze(const election::PersistentState& memory,
                                        MonoTime deadline) = 0;  // StillReplaying
  virtual absl::StatusOr<LogEnd> Promote(const election::EngineRequest& op, MonoTime deadline) = 0;
  virtual absl::StatusOr<LogEnd> Reopen(const election::EngineRequest& op, MonoTime deadline) = 0;
  virtual absl::StatusOr<LogEnd> SetSync(const election::EngineRequest& op, MonoTime deadline) = 0;
  virtual absl::StatusOr<LogEnd> Stop(MonoTime deadline) = 0;
  virtual absl::Status Kill(MonoTime deadline) = 0;
  // Precedes a planned Stop. Aborted: stopping now would fail clients (EngineDone::refused).
  virtual absl::Status Checkpoint(MonoTime deadline) = 0;

  // Operations that administrators request. The election never needs them.
  virtual absl::Status Reload(MonoTime deadline) = 0;   // parameters from the configuration
  virtual absl::Status Restart(MonoTime deadline) = 0;  // in place, same role (a primary keeps its lease)
  virtual absl::Status Reinit(
      MonoTime deadline) = 0;  // throw the data away and clone at the next Follow (replicas only)

  // Checks that a point-in-time restore has been prepared beside the data directory, so that the next Reopen
  // with EngineRequest::restored can swap it in. FailedPrecondition says what is missing. With `prepared_by`,
  // only the data of that request count, and AlreadyExists means that they have been swapped in already.
  virtual absl::Status FindRestored(const std::string& prepared_by, MonoTime deadline) {
    static_cast<void>(prepared_by);
    static_cast<void>(deadline);
    return absl::FailedPreconditionError("this engine cannot be restored in place");
  }

  // For engines that can follow an outside source; see election::EngineOp. CloneSource is their kBootstrap then.
  virtual absl::StatusOr<std::string> CloneSource(const election::EngineRequest& /*op*/,
                                                  MonoTime /*deadline*/) {
    return NoSources();
  }
  virtual absl::StatusOr<LogEnd> LeadStandbys(const election::EngineRequest& /*op*/, MonoTime /*deadline*/) {
    return NoSources();
  }
  virtual absl::Status FollowSource(const election::EngineRequest& /*op*/,
                                    election::SourceFindings* /*findings*/, MonoTime /*deadline*/) {
    return NoSources();
  }
  virtual absl::Status AskSource(const election::EngineRequest& /*op*/,
                                 election::SourceFindings* /*findings*/, MonoTime /*deadline*/) {
    return NoSources();
  }

  // For engines with a major upgrade; see election::EngineOp. FollowUpgraded is their kFollow with `former_data`.
  virtual absl::StatusOr<std::string> Upgrade(MonoTime /*deadline*/) { return NoUpgrades(); }
  virtual absl::Status SwapUpgraded(const election::EngineRequest& /*op*/, MonoTime /*deadline*/) {
    return NoUpgrades();
  }
  virtual absl::Status FollowUpgraded(const election::EngineRequest& /*op*/, MonoTime /*deadline*/) {
    return NoUpgrades();
  }
  // Begins to rehearse the upgrade beside the running database, unless that is under way. It changes no data.
  // Any thread; these two do not block.
  virtual absl::Status Rehearse() { return NoUpgrades(); }
  virtual Rehearsal LastRehearsal() { return {}; }

  // For engines that can import. While there is a status, `mainstay promote` and `mainstay demote` are the
  // engine's: BeginCutover starts one on the primary, and its answer can be taken once. Any thread; these do
  // not block.
  virtual std::optional<ImportStatus> Import() { return std::nullopt; }
  virtual absl::Status BeginCutover(const election::AdminAsked& /*asked*/) { return NoSources(); }
  virtual std::optional<election::AnswerAdmin> TakeCutoverAnswer() { return std::nullopt; }

  // Called whenever the membership changes, for engines whose databases know each other only by address. Any
  // thread; does not block.
  virtual void Members(const std::vector<election::Member>& members) { static_cast<void>(members); }

  // The member is leaving with its data. While no replica has its last write, a primary's Stop waits for one
  // until `end`, beyond its own deadline (see Progress). The distant past: the member stays. Any thread; does
  // not block, and also affects a Stop that is running.
  virtual void SetGracePeriod(MonoTime /*end*/) {}

  // Called about every second while the volume is slow because it works through a backlog. Any thread; does not
  // block.
  virtual void NoteStorageBacklog() {}

  virtual void Cancel() = 0;
  // A counter that rises while the running operation makes progress. Such an operation may exceed its
  // deadline; it gives up once it has stalled for its whole original timeout. Any thread; does not block.
  virtual uint64_t Progress() const { return 0; }
};

}  // namespace mainstay::engine

#endif  // MAINSTAY_LIB_ENGINE_ENGINE_H_
