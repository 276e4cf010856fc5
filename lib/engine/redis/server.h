// The local Redis server: the agent's two connections to it, and its process, which the shim runs.
//
// Thread rules: the engine's worker.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_SERVER_H_
#define MAINSTAY_LIB_ENGINE_REDIS_SERVER_H_

#include <atomic>
#include <string>
#include <vector>

#include "lib/engine/redis/conf/drift.h"
#include "lib/engine/redis/connection.h"
#include "lib/engine/redis/info/info.h"
#include "lib/engine/redis/instance.h"

namespace mainstay::engine::redis {

class Server {
 public:
  explicit Server(const Instance& instance)
      : options_(instance.options),
        canceller_(instance.canceller),
        shim_(instance.shim),
        guard_(instance.guard),
        board_(instance.board) {}

  absl::StatusOr<Endpoint> Own() const;  // the agent's login
  // These connect if necessary. Error replies are among the results of Pipeline and AskAll.
  absl::StatusOr<std::vector<Reply>> Pipeline(const std::vector<Command>& commands, MonoTime deadline);
  // Like Pipeline, but sends the commands again if the connection was to an earlier process.
  absl::StatusOr<std::vector<Reply>> AskAll(const std::vector<Command>& commands, MonoTime deadline);
  absl::StatusOr<Reply> Ask(const Command& command, MonoTime deadline);
  absl::StatusOr<Info> FetchInfo(MonoTime deadline, const char* section = nullptr);
  absl::StatusOr<Info> FetchInfoKillingScripts(MonoTime deadline);
  absl::StatusOr<Info> Ready(MonoTime deadline);  // waits until the data are loaded
  Connection& probe() { return probe_; }          // reserved for probes
  void Disconnect();

  // CONFIG GET. Ports that ClientPorts has closed keep their numbers, so that nothing takes that for a change.
  absl::StatusOr<NamedValues> GetParameters(const std::string& pattern, MonoTime deadline);
  NamedValues ParametersIn(const Reply& reply) const;
  NamedValues& closed_ports() { return closed_ports_; }
  // The server was started with closed ports, so TlsPort adds its port to them instead of opening it.
  bool defers_tls_port() const { return defers_tls_port_; }
  void set_defers_tls_port(bool defers) { defers_tls_port_ = defers; }

  absl::Status Launch(MonoTime deadline);  // does not wait for an answer
  absl::Status Stop(MonoTime deadline);    // kills it if it does not exit in time
  absl::Status Disarm(election::Epoch epoch, MonoTime deadline);

  const ServerVersion& version() const { return version_; }  // of the server that answered last
  bool answered() const { return answered_; }                // Ready saw the process of the last Launch load

  // Whether it is to have the user of the backups. Any thread.
  void AdmitBackups(bool admit) { admits_backups_ = admit; }
  bool admits_backups() const { return admits_backups_; }

 private:
  absl::Status Connect(MonoTime deadline);

  const Options& options_;
  const Canceller& canceller_;
  shim::Client& shim_;
  const SettingsGuard& guard_;
  StatusBoard& board_;

  Connection control_{&canceller_}, probe_{&canceller_};
  NamedValues closed_ports_;
  bool defers_tls_port_ = false;
  ServerVersion version_;
  bool answered_ = false;
  bool launched_ = false;  // and not ready yet
  std::atomic<bool> admits_backups_ = false;
};

// Whether the server failed by itself. A SIGKILL, such as the OOM killer's, says nothing about its files or
// its settings.
bool EndedByItself(const shim::State& state);

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_SERVER_H_
