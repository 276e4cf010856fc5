// The local server's link to its primary: ends it, sets it up, and remembers what the agent gave the server, to
// tell that from a REPLICAOF of somebody else.
//
// Thread rules: the engine's worker.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_REPLICATION_LINK_H_
#define MAINSTAY_LIB_ENGINE_REDIS_REPLICATION_LINK_H_

#include <optional>
#include <string>

#include "lib/engine/redis/data/data_state.h"
#include "lib/engine/redis/peer_servers.h"
#include "lib/engine/redis/probe_session.h"
#include "lib/engine/redis/saved_position.h"
#include "lib/engine/redis/server.h"
#include "lib/engine/redis/server_users.h"

namespace mainstay::engine::redis {

// The primary's login at another server, which knows no such user. So a REPLICAOF or FAILOVER that is sent to
// the primary cannot replace its data.
inline constexpr char kNobody[] = "mainstay-nobody";

class ReplicationLink {
 public:
  ReplicationLink(const Instance& instance, Server& server, SavedPosition& position, ServerUsers& users,
                  ProbeSession& session, PeerServers& peers, const TlsCheck& tls, MemberLinks& links,
                  const DataState& data)
      : options_(instance.options),
        canceller_(instance.canceller),
        board_(instance.board),
        server_(server),
        position_(position),
        users_(users),
        session_(session),
        peers_(peers),
        tls_(tls),
        links_(links),
        data_(data) {}

  absl::StatusOr<uint64_t> Drain(MonoTime deadline);
  absl::Status Detach(MonoTime deadline);
  // A new link, in this order. SetLogin ends the old one.
  absl::Status SetLogin(election::Epoch epoch, MonoTime deadline);
  absl::Status SetLogin(const std::string& user, const std::string& password, MonoTime deadline);
  absl::Status ConnectTo(const Endpoint& primary, MonoTime deadline);
  absl::Status AwaitSync(const Target& target, bool had_data, MonoTime deadline);

  bool AttachedTo(const Target& target, const Info& info, MonoTime deadline);
  bool IsDiverted(const ReplicationFacts& r) const;
  const std::string& password() const { return password_; }  // masterauth; "": unknown

  // replication_tls.cc
  std::optional<Target> Leader() const;                                  // that this member last followed
  bool PointsAt(const Target& target, const ReplicationFacts& r) const;  // at its plain port or its TLS port
  void KeepTransport(const Info& info, MonoTime deadline);               // with each probe
  absl::Status PresetTransport(MonoTime deadline);                       // of a server without a link
  absl::Status Leave(MonoTime deadline);                                 // the agent ends

  void OnStart() { Reset(kNoPrimary); }
  void OnOpened() { Reset(""); }
  // A probe found it open; an earlier agent may have opened it.
  void OnPrimary() { upstream_ = upstream_.value_or(""); }

 private:
  static constexpr char kNoPrimary[] = "127.0.0.1:1";  // what a closed server follows

  absl::Status SetTransport(bool tls, MonoTime deadline, bool urgent = true);
  absl::Status Repoint(const Target& leader, const ReplicationFacts& r, MonoTime deadline);
  bool MayReconnect(const Target& leader, const ReplicationFacts& r, MonoTime deadline);
  void Reset(const char* upstream) {
    upstream_ = upstream;
    password_.clear();
  }

  const Options& options_;
  const Canceller& canceller_;
  StatusBoard& board_;
  Server& server_;
  SavedPosition& position_;
  ServerUsers& users_;
  ProbeSession& session_;
  PeerServers& peers_;
  const TlsCheck& tls_;
  MemberLinks& links_;
  const DataState& data_;

  std::optional<std::string> upstream_;  // "host:port" to follow; "": primary; nullopt: unknown
  std::string password_;
  int64_t tls_port_ = 0;  // of the present link; its primary may have another by now
  MonoTime next_transport_, diagnose_at_, reconnect_at_ = MonoTime::Never();
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_REPLICATION_LINK_H_
