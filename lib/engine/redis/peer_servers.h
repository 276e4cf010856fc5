// Queries to other members' Redis servers: verifies the primary before following it, and waits for the replicas
// to catch up in a switchover.
//
// Thread rules: the engine's worker.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_PEER_SERVERS_H_
#define MAINSTAY_LIB_ENGINE_REDIS_PEER_SERVERS_H_

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "lib/engine/host_port.h"
#include "lib/engine/redis/data/data_state.h"
#include "lib/engine/redis/member_links.h"
#include "lib/engine/redis/server.h"

namespace mainstay::engine::redis {

class PeerServers {
 public:
  PeerServers(const Instance& instance, Server& server, MemberLinks& links)
      : options_(instance.options),
        canceller_(instance.canceller),
        board_(instance.board),
        server_(server),
        links_(links) {}

  absl::StatusOr<Info> AskMember(const Target& target, MonoTime deadline);
  // `info` gets the result of AskMember, without another TLS handshake.
  absl::Status AwaitPrimary(const Target& target, MonoTime deadline, absl::StatusOr<Info>* info = nullptr);
  bool IsQueuedForResync(const Target& target, MonoTime deadline);
  // Whether each member's link to this server has TLS, by name. `tls_port`: of this server.
  const std::map<election::Name, bool>& SeenLinks(const ReplicationFacts& facts, uint16_t tls_port,
                                                  MonoTime deadline);

  void OnNewTerm() { acknowledged_ = successor_has_ = 0; }
  void OnAcknowledged(uint64_t position) { acknowledged_ = std::max(acknowledged_, position); }
  void DialReplicas(const ReplicationFacts& facts, MonoTime deadline);
  absl::Status AwaitReplicas(uint64_t offset, MonoTime deadline);
  // Whether any replica has `position`. Replicas that shut down at the same time cannot be queried, but their
  // last acknowledgement counts.
  bool HasWitness(uint64_t position) const { return acknowledged_ >= position; }
  // The same for a member that may become primary, as far as AwaitReplicas and ExpectsSuccessor have seen.
  bool SuccessorHas(uint64_t position) const { return successor_has_ >= position; }
  // Whether such a member is connected or may connect again. `facts`: of the local server.
  bool ExpectsSuccessor(const ReplicationFacts& facts);
  bool HasReplicas() const { return !replicas_.empty(); }  // after DialReplicas
  void HangUp() { replicas_.clear(); }

 private:
  absl::StatusOr<Info> AskOn(Connection* session, const Target& target, MonoTime deadline);
  absl::Status LogIn(const Target& target, const std::string& user, const std::string& password,
                     Connection* session, MonoTime deadline);
  std::vector<election::Member> Successors() const;
  bool NoteOffset(const std::string& address, int64_t offset);
  bool Listens(const election::Member& member) const;

  const Options& options_;
  const Canceller& canceller_;
  const StatusBoard& board_;
  Server& server_;
  MemberLinks& links_;

  std::map<std::string, std::unique_ptr<Connection>> replicas_;  // for a handover, by "host:port"
  uint64_t acknowledged_ = 0;   // highest position that a replica acknowledged in this term
  uint64_t successor_has_ = 0;  // likewise, of the replicas that may become primary
  MonoTime listened_until_;     // a successor without a link counts as running until then
  std::map<election::Name, bool> seen_links_;
  std::vector<int64_t> seen_sessions_;  // for which that holds
  MonoTime next_link_query_;
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_PEER_SERVERS_H_
