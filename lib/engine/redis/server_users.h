// The ACL users of the local server: the clients' and Mainstay's own (info/names.h). A running server validates
// each user separately. Refused rules are never written to its ACL file, so they cannot keep it from starting.
//
// Thread rules: the engine's worker.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_SERVER_USERS_H_
#define MAINSTAY_LIB_ENGINE_REDIS_SERVER_USERS_H_

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/engine/redis/conf/drift.h"
#include "lib/engine/redis/data/data_state.h"
#include "lib/engine/redis/server.h"

namespace mainstay::engine::redis {

// A member's part towards the source, which decides the users that its server has for it.
struct SitePart {
  bool holds = false;  // it is the primary or the standby leader
  election::Site site;
  bool admits_return = false;
  friend bool operator==(const SitePart&, const SitePart&) = default;
};

class ServerUsers {
 public:
  ServerUsers(const Instance& instance, Server& server, const DataState& data)
      : options_(instance.options),
        canceller_(instance.canceller),
        guard_(instance.guard),
        board_(instance.board),
        server_(server),
        data_(data) {}

  // Writes the ACL file for a start. `aof`: the server is to load an append-only file.
  absl::Status PrepareFile(bool with_users, bool aof, const ServerVersion& program);
  void OnStart() {
    own_.reset();
    drift_.Reset();
    part_.emplace();
  }
  absl::Status Apply(MonoTime deadline);  // the clients' users

  // Mends Mainstay's own users. If `reviewed`, also notes changes of the clients' for Warnings().
  absl::Status KeepOwn(bool leads, bool reviewed, MonoTime deadline);
  void ForgetOwn() { own_.reset(); }  // the next KeepOwn sets them all
  std::vector<std::string> Warnings() const { return drift_.Warnings(); }
  void RestoreAgentUser(MonoTime deadline);
  absl::Status KeepReplicationUser(election::Epoch epoch, MonoTime deadline);  // 0: delete all of them
  absl::Status UpdateSyncRule(MonoTime deadline);

  // If the server cannot be told now, and after NotePart, the next KeepOwn tells it.
  absl::Status SetPart(const SitePart& part, MonoTime deadline);
  void NotePart(const SitePart& part) {
    part_ = part;
    own_.reset();
  }
  // Whether the source could read this server's snapshot; else a full resync would empty it. Until that is known, nobody
  // new is let in.
  void AllowReturn(bool allowed) {
    if (std::exchange(return_allowed_, allowed) != allowed) own_.reset();
  }
  const std::optional<SitePart>& part() const { return part_; }  // nullopt: as an earlier agent left it
  bool LeadsStandbys() const { return part_.has_value() && part_->holds && part_->site.following; }

 private:
  struct Configured {
    AclUsers wanted;
    // By user name: the location of its line, and its rules as written.
    std::map<std::string, std::pair<std::string, AclRules>> typed;
    std::vector<std::string> problems;
  };

  Exposure ExposureOf(const Settings& settings, const ServerVersion& server) const;
  Configured WantedUsers(const AclUsers& former, const ServerVersion& server) const;
  AclUsers AcceptedUsers() const;  // with the rules that a server last accepted
  AclUsers ProvenUsers(const ServerVersion& program) const;
  absl::Status WriteUsers(AclUsers users);
  absl::Status Set(const std::string& name, const AclRules& rules, MonoTime deadline);
  absl::StatusOr<std::string> SyncRule(MonoTime deadline);
  absl::Status SetSiteUsers(MonoTime deadline);

  const Options& options_;
  const Canceller& canceller_;
  const SettingsGuard& guard_;
  StatusBoard& board_;
  Server& server_;
  const DataState& data_;

  std::optional<AclUsers> sent_;    // the clients' users, as last sent to the server
  std::optional<NamedValues> own_;  // Mainstay's, as the server listed them when they were set
  std::optional<SitePart> part_;
  std::optional<bool> return_allowed_;
  UserDrift drift_;
  MonoTime next_restore_;
  bool admits_backups_ = false;  // when `own_` was set
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_SERVER_USERS_H_
