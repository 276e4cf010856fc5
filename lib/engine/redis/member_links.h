// Chooses between TLS and plain text for each other member's server. TLS needs both sides to report a TLS port.
// In a cluster that was bootstrapped with TLS, that is all: no failure leads to plain text. An older cluster may
// have firewalls and CAs that were set up for plain links, so there each such port is in one state:
//
//   untried  no secret is sent. A handshake leads to pinned; failures for a second, while the plain port answers,
//            lead to blocked, unless tls.required is set
//   blocked  plain text, with a warning. It is tried again, and a handshake leads to pinned
//   pinned   only TLS, whatever fails; kept across restarts
//
// Thread rules: the engine's worker.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_MEMBER_LINKS_H_
#define MAINSTAY_LIB_ENGINE_REDIS_MEMBER_LINKS_H_

#include <map>
#include <string>

#include "lib/engine/redis/data/data_state.h"
#include "lib/engine/redis/tls_check.h"
#include "lib/engine/redis/tls_routes.h"

namespace mainstay::engine::redis {

struct Target {  // another member's server; with `epoch`, the primary to follow
  election::Name name;
  HostPort address;
  std::string address_text;
  election::Epoch epoch = 0;
  std::string cluster_id;
  uint16_t tls_port = 0;  // if it is known before Engine::Members has told it
};

// The identifier tells which kind a cluster is. It reaches a member without a volume by the lock, and unlike a
// field of the record it outlasts an older holder.
std::string NewClusterId(bool with_tls);
bool BeganWithTls(absl::string_view cluster_id);

class MemberLinks {
 public:
  MemberLinks(const Instance& instance, const TlsCheck& own, const DataState& data)
      : options_(instance.options),
        canceller_(instance.canceller),
        board_(instance.board),
        own_(own),
        data_(data) {}

  void Load();
  void Run(bool settled,
           MonoTime deadline);  // with each probe; tries ports only if `settled`, not in a failover

  // Where to connect, without a login. An untried port is tried if there is time, and else is an error.
  absl::StatusOr<Endpoint> Route(const Target& target, MonoTime deadline);
  uint16_t Pinned(const election::Name& name) const;  // 0: none
  bool ReliesOnTls() const;                           // the cluster began with it, and it has worked
  // Why its TLS port cannot be used although it runs; "": it can, or the server is gone.
  std::string Diagnose(const Target& target, MonoTime deadline);

 private:
  struct Trial {
    uint16_t port = 0;
    MonoTime failing_since = MonoTime::Never(), next;
    Duration pause = std::chrono::seconds(1);
    std::string blocked;  // why; "": untried
  };

  bool MayFallBack(const Target& target) const;
  uint16_t Offered(const Target& target) const;
  Trial& TrialOf(const election::Name& name, uint16_t port);
  absl::Status Try(const Target& target, uint16_t port, MonoTime deadline);
  void Save();

  const Options& options_;
  const Canceller& canceller_;
  StatusBoard& board_;
  const TlsCheck& own_;
  const DataState& data_;

  TlsRoutes routes_, saved_;
  bool damaged_ = false;  // the file
  MonoTime next_save_;
  std::map<election::Name, Trial> trials_;
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_MEMBER_LINKS_H_
