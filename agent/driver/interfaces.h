// The seams of the sidecar: what the driver needs of the world, so that tests can bring their own (test/unit/sidecar).
//
// Thread rules: every method is called on the loop's thread
// and returns at once; answers come on the loop's thread.
#ifndef MAINSTAY_AGENT_DRIVER_INTERFACES_H_
#define MAINSTAY_AGENT_DRIVER_INTERFACES_H_

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/election/action.h"
#include "lib/election/event.h"
#include "lib/rpc/port/port.h"

namespace mainstay::agent {

// ---- the fence (the shim) ----

// What the shim said last.
struct ShimFacts {
  bool connected = false;
  bool running = false;  // database processes exist
  bool ending = false;   // told to end: the container, usually the whole pod, goes away
  MonoTime armed_until;  // the distant past: not armed
  MonoTime stop_at;      // ending: when it stops the database by itself; the distant past: not known
};

enum class ExitKind : uint8_t {
  kUnasked,  // it died: positive evidence, all of its processes are gone
  kAsked,    // somebody asked for it (stop, kill)
  kFenced,   // the deadline passed
};
struct DatabaseExit {
  ExitKind kind = ExitKind::kUnasked;
  MonoTime at;         // the last process was gone
  Duration latency{};  // kFenced: from the deadline to the last process gone
  std::string detail;  // "signal 9", for people
};

// Told by the fence.
class FenceSink {
 public:
  virtual ~FenceSink() = default;
  virtual void OnArmed(MonoTime until, election::Epoch epoch) = 0;
  virtual void OnExit(const DatabaseExit& exit) = 0;
  // Connected (again), lost, or other facts. `other_shim`: not
  // the one of before, so its database is another one, too.
  virtual void OnShim(const ShimFacts& facts, bool other_shim) = 0;
  // The shim was killed and was PID 1 of its namespace:
  // the kernel kills the database with it, within moments.
  virtual void OnShimEnded() = 0;
};

class FencePort {
 public:
  virtual ~FencePort() = default;
  // "Kill everything at `until` unless extended." Confirmed by FenceSink::OnArmed only.
  virtual void Arm(MonoTime until, election::Epoch epoch) = 0;
  // SIGKILL to everything at once, past the engine's worker. `done` (once, within `patience`): true when
  // nothing is left.
  virtual void Kill(Duration patience, std::function<void(bool)> done) = 0;
  // Asks for a clean shutdown past the engine's worker. No answer: the exit tells.
  virtual void Shutdown() = 0;
};

// ---- the other members ----
class PeerLink {
 public:
  virtual ~PeerLink() = default;
  template <typename T>
  using Done = std::function<void(absl::StatusOr<T>)>;
  virtual void Report(const std::string& address, const election::PeerReport& report, Duration timeout,
                      Done<election::PeerReport> done) = 0;
  virtual void Freeze(const std::string& address, const election::FreezeAsked& asked, Duration timeout,
                      Done<election::FreezeAnswered> done) = 0;
  virtual void Promise(const std::string& address, const election::PromiseAsked& asked, Duration timeout,
                       Done<election::PromiseAnswered> done) = 0;
  // Forgets all other addresses.
  virtual void Keep(const std::vector<std::string>& addresses) = 0;
};

// ---- who is told of the role besides status and metrics: a pod's label, a Service's endpoints ----
struct RoleNews {
  election::Role role = election::Role::kUnknown;
  election::Epoch epoch = 0;
  std::vector<election::Name> others;  // all other members of the record
  std::string why;                     // the decision's sentence
  bool former_primary =
      false;  // a replica to which clients of the primary may still be led: not for readers yet
};
class RolePublisher {
 public:
  virtual ~RolePublisher() = default;
  // The database is about to be opened for writing here: none of `others` (the former primary first) shall be
  // seen as primary any more. `released`: the former one gave up by itself and answers clients at once.
  virtual void Opening(const std::vector<election::Name>& others, bool released) = 0;
  // Both are bounded and retried by the implementation and never block.
  virtual void Publish(const RoleNews& news) = 0;
  // What keeps the last of these from being seen, for people; "" : nothing. Any thread.
  virtual std::string Problem() const { return ""; }
  // Something that people should see where they look at the pod.
  virtual void Warn(const std::string& reason, const std::string& note) {
    static_cast<void>(reason);
    static_cast<void>(note);
  }
  // Which of these members are being taken away, by whoever runs them, or are gone: told on any thread. What
  // cannot be learned is not leaving; a newer question takes the place of one that has no answer yet.
  virtual void AskLeaving(std::vector<election::Name> members,
                          std::function<void(std::vector<election::Name>)> done) {
    members.clear();  // of nobody is it known
    std::exchange(done, nullptr)(std::move(members));
  }
};
// Where nobody else is to be told: one machine.
class NoRolePublisher : public RolePublisher {
 public:
  void Opening(const std::vector<election::Name>&, bool) override {}
  void Publish(const RoleNews&) override {}
};

// ---- backups that people ask for (PostgreSQL) ----
inline constexpr char kNoBackups[] = "this cluster has no backups: set backup.url (docs/BACKUP.md)";

class BackupPort {
 public:
  virtual ~BackupPort() = default;
  // kBackup, kPrepareRestore, kEndBackupJob: whether it has begun. Jobs tell how it goes on.
  virtual rpc::AdminAnswer Ask(const rpc::AdminCommand& command) = 0;
  virtual std::vector<rpc::BackupJobView> Jobs() const = 0;  // oldest first
  // Any thread; as rpc::Port::ReadBackups.
  virtual void Read(rpc::BackupQuestion question, MonoTime deadline,
                    std::function<void(absl::StatusOr<rpc::BackupAnswer>)> done) = 0;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_DRIVER_INTERFACES_H_
