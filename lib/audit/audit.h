// The audit log: who did what to this database, as one JSON object per line (schema mainstay.audit/v1,
// docs/AUDIT.md). A line is one write(2) of at most 8 KiB of UTF-8, with outside text escaped and secrets
// redacted.
//
//   audit::Log log(STDOUT_FILENO, {.engine = "postgresql", .cluster = "pg", .member = "pg-0", .boot = id});
//   Event e{.stage = Stage::kStarted, .action = "role.promote", .msg = "..."};
//   e.id = log.Write(e);           // before acting
//   e.stage = Stage::kCompleted;
//   log.Write(e);                  // afterwards, with the same id
//
// Write never blocks. Lines that the pipe does not take at once wait in a queue of at most kMaxQueueBytes for
// a writer thread, started on demand. Lines that do not fit are dropped, and a later line reports how many.
// `seq` counts dropped lines too, so gaps are visible.
//
// Thread rules: any thread.
#ifndef MAINSTAY_LIB_AUDIT_AUDIT_H_
#define MAINSTAY_LIB_AUDIT_AUDIT_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/audit/tail.h"
#include "lib/base/time.h"
#include "lib/election/record.h"

namespace mainstay::audit {

inline constexpr size_t kMaxLineBytes = 8192;
inline constexpr size_t kMaxQueueBytes = 1 << 20;

enum class Stage : uint8_t { kStarted, kCompleted, kFailed };
enum class Outcome : uint8_t { kUnknown, kSuccess, kFailure };

struct Actor {
  std::string type = "agent";  // admin | coordinator | agent | system
  std::string name;            // certificate's name; "" when not known
  std::string ip;
  std::string authn;  // mtls | token | local
  std::string agent;  // the client program, as it names itself
};
// Role and position before or after, as far as known.
struct RoleState {
  std::string role;
  election::Epoch epoch = 0;
  uint32_t timeline = 0;
  uint64_t offset = 0;  // printed as an LSN ("0/5000060")
};
struct LeaseFacts {
  std::string lock;
  std::string holder;
  std::string resource_version;
  std::optional<int64_t> deadline_ms;  // until the holder's deadline
};
struct Request {
  std::string rpc;
  std::string id;
  std::vector<std::pair<std::string, std::string>> params;  // in order; values are text
};
struct Problem {
  std::string code;
  std::string message;
};

// Writes that a failover lost. Unknown values stay empty and are listed under the key `unknown`.
struct LossFacts {
  std::string found;  // takeover | rejoin
  election::Epoch epoch = 0;
  std::string from, leader;
  std::optional<uint64_t> bytes;
  bool at_least = false;
  int64_t since_ms = 0, until_ms = 0;  // Unix time; 0: not known
  std::optional<uint64_t> changes;
  std::optional<int64_t> keys_here, keys_there;
};

struct Event {
  // Links the two lines of a pair: set it to what Write returned for the started line. "": generate a new id.
  std::string id;
  Stage stage = Stage::kCompleted;
  std::string level = "info";  // info | warn | error
  std::string action;          // "role.promote", "switchover", "fence.kill", ...
  Outcome outcome = Outcome::kUnknown;
  std::string reason;  // "lease-lost", row id of the decision, ...
  std::string msg;     // a sentence
  Actor actor;
  std::optional<Request> request;
  std::optional<RoleState> before;
  std::optional<RoleState> after;
  std::optional<LeaseFacts> lease;
  std::optional<Duration> took;
  std::optional<Problem> error;
  std::optional<LossFacts> loss;
  std::optional<uint64_t> dropped;  // lines that are missing before this one
};

// The member that writes the log; the same in every line.
struct Identity {
  std::string engine;
  std::string cluster;
  std::string member;  // printed as object.pod
  std::string pod_uid;
  std::string kube_namespace;
  std::string node;
  std::string boot;  // identity of this run of the agent
};

// Returns the line, with its '\n'. Long texts are shortened (ending in "...") until the line fits.
std::string Format(const Event& event, const Identity& who, uint64_t seq, int64_t unix_us,
                   const std::string& uuid);
class Log {
 public:
  Log(int fd, Identity who);  // does not own fd
  ~Log();                     // Flush(1s)
  Log(const Log&) = delete;
  Log& operator=(const Log&) = delete;

  // Returns the line's id.
  std::string Write(const Event& event);

  // Writes a line of the database's log, which shares the output but has its own sequence numbers. Returns
  // false if the reader is behind or audit lines are queued: call WaitRoom and retry. `format` receives the
  // identity, the line's number and the time (Unix microseconds).
  bool Offer(const std::function<std::string(const Identity&, uint64_t, int64_t)>& format);
  void WaitRoom(Duration most);
  // Counters of the database's log. Offer counts written lines; CountMissing adds the others.
  struct DatabaseLines {
    uint64_t written = 0;
    uint64_t limited = 0;     // dropped by the rate limit
    uint64_t overflowed = 0;  // line breaks in what the shim dropped
  };
  void CountMissing(uint64_t limited, uint64_t overflowed);
  DatabaseLines database_lines() const;

  // Waits until everything is written. Returns false if `deadline` came first.
  bool Flush(MonoTime deadline);
  uint64_t written() const;
  uint64_t dropped() const;
  const Identity& who() const;
  const Tail& tail() const;  // the last audit lines, including those dropped from the output

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace mainstay::audit

#endif  // MAINSTAY_LIB_AUDIT_AUDIT_H_
