// The standby leader's link to the outside source, and what every member reports of that source.
//
// Thread rules: the engine's worker.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_SOURCE_LINK_H_
#define MAINSTAY_LIB_ENGINE_REDIS_SOURCE_LINK_H_

#include <string>

#include "lib/engine/redis/replication_link.h"
#include "lib/engine/redis/source_relay.h"
#include "lib/engine/redis/source_watch.h"

namespace mainstay::engine::redis {

class SourceLink {
 public:
  SourceLink(const Instance& instance, Server& server, SavedPosition& position, ServerUsers& users,
             PeerServers& peers, ReplicationLink& link, const DataState& data)
      : options_(instance.options),
        canceller_(instance.canceller),
        guard_(instance.guard),
        board_(instance.board),
        server_(server),
        position_(position),
        users_(users),
        peers_(peers),
        link_(link),
        data_(data) {}

  absl::Status Attach(const Info& info, MonoTime deadline);  // the server to the relay, unless it is
  absl::Status Release(MonoTime deadline);                   // this member no longer holds the lock
  void Silence() { relay_.Silence(); }

  // Fails unless a server of the source answers that this cluster may stream from.
  absl::StatusOr<SourceAnswer> Find(MonoTime deadline);
  // Replaces the data with the source's. Returns the server's INFO once it streams.
  absl::StatusOr<Info> Copy(const SourceAnswer& source, const std::string& site_id, MonoTime deadline);
  absl::Status Follow(const election::EngineRequest& op, election::SourceFindings* findings,
                      MonoTime deadline);
  // source_proof.cc
  absl::Status Ask(const election::EngineRequest& op, election::SourceFindings* findings, MonoTime deadline);

  // With each probe. ReadLeader: if the server of a standby leader has answered.
  void ReadLeader(const Info& info, election::DbReport* report, MonoTime deadline);
  void Report(election::DbReport* report);

 private:
  bool Streams(const Info& info, const std::string& address) const;
  absl::StatusOr<Info> Stream(SourceRelay::Order order, MonoTime deadline);
  absl::StatusOr<CommandNames> KnownCommands(MonoTime deadline);
  absl::Status CopyPastStop(const absl::Status& stop, const Info& own, const SourceAnswer& source,
                            election::SourceFindings* findings);
  ReplicationFacts OwnHistory(const Info& info) const;
  absl::Status Diverged(const Info& own, const SourceAnswer& source, election::SourceFindings* findings);
  absl::Status Discard(const election::EngineRequest& op, const Info& own, const SourceAnswer& source,
                       MonoTime deadline);

  // source_proof.cc
  absl::StatusOr<Info> CatchUp(const ReplicationFacts& source, MonoTime until, MonoTime deadline);
  std::string ReturnAddress() const;
  bool WasClosed(const SourceAnswer& source) const;
  bool FollowsUs(const SourceAnswer& source, const Info& own) const;
  std::string OtherPasswords(const SourceAnswer& source, bool leaving) const;
  std::string WhyNotClosable(const SourceAnswer& source, const Info& own) const;
  std::string WhyNoWayBack(const SourceAnswer& source) const;
  void CountRejected(const SourceAnswer& source);
  void KeepWayBack(const SourceAnswer& source, election::DbReport* report);
  absl::Status Close(SourceAnswer* source, MonoTime deadline);
  absl::Status ClosePaused(SourceSession& session, SourceAnswer* source, MonoTime deadline);

  const Options& options_;
  const Canceller& canceller_;
  const SettingsGuard& guard_;
  StatusBoard& board_;
  Server& server_;
  SavedPosition& position_;
  ServerUsers& users_;
  PeerServers& peers_;
  ReplicationLink& link_;
  const DataState& data_;

  SourceWatch watch_{options_};
  SourceRelay relay_{options_};
  std::string
      judged_;       // the process and history of the source that the election was last told of as diverged
  struct Rejected {  // replicated commands, by the source
    int64_t count = 0;
    int64_t before_restart = 0;
    std::string run_id;
    int64_t commands = 0;  // all that this run has processed, which CONFIG RESETSTAT sets back
    MonoTime at;
  };
  Rejected rejected_;
  MonoTime next_copy_past_stop_;
  int64_t changes_ = -1;       // rdb_changes_since_last_save at the last probe
  int64_t last_write_ms_ = 0;  // when a probe last saw that number move
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_SOURCE_LINK_H_
