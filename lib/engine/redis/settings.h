// The parameters of the local server. Its own parser validates them before a start; a running server validates
// each changed one. Refused parameters are never written to redis.conf (conf/settings_guard.h), so they cannot
// keep it from starting.
//
// Thread rules: the engine's worker.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_SETTINGS_H_
#define MAINSTAY_LIB_ENGINE_REDIS_SETTINGS_H_

#include <optional>
#include <string>

#include "lib/engine/redis/conf/conf.h"
#include "lib/engine/redis/conf/drift.h"
#include "lib/engine/redis/data_dir.h"
#include "lib/engine/redis/info/memory_budget.h"
#include "lib/engine/redis/peer_servers.h"
#include "lib/engine/redis/replication_link.h"
#include "lib/engine/redis/server.h"

namespace mainstay::engine::redis {

class ServerSettings {
 public:
  ServerSettings(const Instance& instance, Server& server, DataDir& dir, PeerServers& peers,
                 ReplicationLink& link, TlsPort& tls_port, TlsCheck& tls)
      : options_(instance.options),
        shim_(instance.shim),
        guard_(instance.guard),
        board_(instance.board),
        server_(server),
        dir_(dir),
        peers_(peers),
        link_(link),
        tls_port_(tls_port),
        tls_(tls) {}

  absl::Status Validate(MonoTime deadline);
  // After a failed start, whose last error is "" if the agent does not get the log: refuses the new names that
  // Redis 8 does not know, and returns whether there was one.
  absl::StatusOr<bool> RefuseUnknownNames(absl::string_view start_error, MonoTime deadline);
  // Of the program that is started next, as Validate found it.
  const ServerVersion& program_version() const { return program_version_; }
  void OnStart() { maxmemory_chosen_.reset(); }
  void OnLaunched();  // the new process has read redis.conf
  // Lines of redis.conf that only the load of an append-only file needs, and the end of their effect.
  std::string ConfForReplay() const;
  bool ConfIsForReplay() const;  // redis.conf has them
  absl::Status EndReplay(MonoTime deadline);

  absl::Status Apply(MonoTime deadline);
  absl::Status KeepMinReplicas(MonoTime deadline);
  void KeepAof(const Info& info, MonoTime deadline);
  // Mends `own`, and notes other changes by hand for Warning().
  absl::Status Compare(const NamedValues& own, MonoTime deadline);
  std::string Warning() const { return drift_.Warning(); }

  // memory.cc
  MemoryBudget Budget();
  absl::Status KeepMaxmemory(Info* info, MonoTime deadline);  // updates the maxmemory in `info`
  void OnNewLink();

 private:
  absl::StatusOr<std::optional<ConfParseError>> Parse(const std::string& conf, MonoTime deadline);
  absl::StatusOr<bool> RefuseIfUnknown(const std::string& name, MonoTime deadline);
  absl::Status SetParameter(const std::string& name, const std::string& value, MonoTime deadline);
  absl::Status SetBuffers(MonoTime deadline);
  absl::Status PresetVectorThreads(MonoTime deadline);
  void NoteMaxmemory(const MemoryBudget& budget, const Info& info, MonoTime deadline);

  const Options& options_;
  shim::Client& shim_;
  SettingsGuard& guard_;
  StatusBoard& board_;
  Server& server_;
  DataDir& dir_;
  PeerServers& peers_;
  ReplicationLink& link_;
  TlsPort& tls_port_;
  TlsCheck& tls_;
  const DataState& data_ = dir_.state();

  ServerVersion program_version_;
  std::optional<Parameters> in_force_;  // as last sent to the server
  ConfigDrift drift_{RunningPath(options_)};
  std::optional<int64_t> maxmemory_chosen_;  // the derived one, or 0 if the data are too large for it
  bool maxmemory_asked_ = false;             // the primary has told its own
  MonoTime next_maxmemory_ask_;
  std::string buffers_logged_;
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_SETTINGS_H_
