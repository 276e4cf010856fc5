// Connects to the primary over TCP as the replication role: verifies its identity and epoch, reads its
// timeline history, and creates this member's replication slot there.
//
// Thread rules: the engine's worker thread, except SetMembers.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_PRIMARY_CLIENT_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_PRIMARY_CLIENT_H_

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/election/record.h"
#include "lib/engine/common/canceller.h"
#include "lib/engine/postgres/conf/conf.h"
#include "lib/engine/postgres/conf/options.h"
#include "lib/engine/postgres/connection.h"
#include "lib/engine/postgres/instance.h"
#include "lib/engine/postgres/status_board.h"
#include "lib/engine/postgres/wal/history.h"

namespace mainstay::engine::postgres {

// What the replication role can read from the primary.
struct PrimaryInfo {
  std::string system_id;
  uint32_t timeline = 0;
  uint32_t checkpoint_timeline = 0;
  uint64_t end = 0;
  uint64_t wal_segment = 16 << 20;  // bytes per WAL segment
  Lineage lineage;
  bool in_recovery = false;  // a standby leader, or a source that is a replica
};

// The member's name in a Target that is the outside source. No member can have it.
inline constexpr char kTheSource[] = "the source";

struct Target {  // the primary to follow
  election::Member member;
  election::Epoch epoch = 0;
  std::string cluster_id;
  std::string why;             // why the data are cloned again, for messages
  bool following = false;      // it is a standby leader
  bool keep_diverged = false;  // as in election::EngineRequest
  // Of the source:
  election::Site site;   // this cluster's; without an id, for its first copy
  std::string own_conf;  // the postgresql.conf that replaces the source's in a copy

  bool outside() const { return member.name == kTheSource; }
};

absl::StatusOr<ConnectOptions> ReplicationLogin(const Options& options, const election::Member& server);
// A login with channel binding failed for TLS, and not for its password or a server that is full or away.
bool IsTlsFailure(const absl::Status& login);
// The server and its tools read source.ca from a copy beside the data, which the shim allows.
absl::Status CopySourceCa(const Options& options);
std::string SourceCaPath(const Options& options);
// Call after the source's files were copied into `dir`. Does nothing for another target.
absl::Status ReplaceSourceConf(const Target& target, const std::string& dir);

class PrimaryClient {
 public:
  explicit PrimaryClient(const Instance& instance);

  // Whether a member is reached by TLS follows from these, since that changes without a new operation.
  void SetMembers(const std::vector<election::Member>& members);
  std::optional<uint16_t> RecordedTlsPort(const election::Name& member) const;  // nullopt: no such member
  void NoteLogin(const election::Member& leader, const absl::Status& outcome);  // for the status
  void SetShimFlags(uint32_t flags) { shim_flags_ = flags; }
  // The sslrootcert with which the server and its tools ignore a root.crt (libpq_environment.h); "": they must not.
  std::string AbsentCa() const;

  absl::StatusOr<std::unique_ptr<Connection>> Connect(const election::Member& leader, MonoTime deadline);
  // Fails unless it is the target's database, open under the target's epoch.
  absl::StatusOr<PrimaryInfo> Ask(Connection* session, const Target& target, MonoTime deadline);
  // The same, but it waits for a moment if the target is still being promoted.
  absl::StatusOr<PrimaryInfo> AwaitOpen(Connection* session, const Target& target, MonoTime deadline);
  // Waits until the primary's last checkpoint is on its current timeline; refreshes `facts`.
  absl::Status AwaitCheckpoint(Connection* session, const Target& target, PrimaryInfo* facts,
                               MonoTime deadline);
  static absl::StatusOr<uint64_t> End(Connection* session, MonoTime deadline);
  std::string SlotFor(const Target& target) const;  // "": none
  absl::Status EnsureSlot(Connection* session, const Target& target, MonoTime deadline);

  absl::StatusOr<ConnectOptions> OptionsFor(const election::Member& leader) const;
  // Heeds a root.crt if the walreceiver does, so that a trial cannot end a stream that would not come back.
  absl::StatusOr<ConnectOptions> LoginAsStandby(const election::Member& server) const;
  absl::StatusOr<std::string> Conninfo(const election::Member& leader,
                                       const std::string& application_name) const;
  // The role of a standby with this data nonce that streams from the target.
  absl::StatusOr<RoleState> RoleFor(const Target& target, const std::string& nonce) const;

 private:
  election::Member AsRecorded(election::Member member) const;
  absl::Status Identify(const election::Member& standby, PrimaryInfo* facts, MonoTime deadline);
  static absl::StatusOr<Lineage> LeaderLineage(Connection* session, uint32_t timeline, MonoTime deadline);

  const Options& options_;
  const Canceller& canceller_;
  StatusBoard& board_;
  uint32_t shim_flags_ = 0;
  mutable std::mutex members_mutex_;
  std::vector<election::Member> members_;
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_PRIMARY_CLIENT_H_
