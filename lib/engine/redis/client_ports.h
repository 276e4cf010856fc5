// Closes the TCP ports of a primary that hands over or has crashed, until Services and load balancers have moved.
// Drivers retry a refused connection by themselves, but pass READONLY on to the application. Links that exist go
// on, and the agent has the unix socket. No safety rule relies on this.
//
//   open    Prepare notes the ports in a file, for the next agent. Close and StartClosed lead to held
//   held    for a few seconds, unless the server is to lead again or the agent is new
//   due     each probe tries to open them, and warns if another process has taken one
//
// Thread rules: the engine's worker.
#ifndef MAINSTAY_LIB_ENGINE_REDIS_CLIENT_PORTS_H_
#define MAINSTAY_LIB_ENGINE_REDIS_CLIENT_PORTS_H_

#include <string>

#include "lib/engine/redis/server.h"
#include "lib/engine/redis/tls_check.h"

namespace mainstay::engine::redis {

class ClientPorts {
 public:
  ClientPorts(const Instance& instance, Server& server, TlsCheck& tls)
      : options_(instance.options),
        canceller_(instance.canceller),
        board_(instance.board),
        server_(server),
        tls_(tls) {}

  void Load();                              // what an earlier agent left closed
  absl::Status Prepare(MonoTime deadline);  // before writes are paused
  absl::Status Close(MonoTime deadline);    // does nothing unless prepared
  // For a server that is about to be launched with these `parameters`. Returns the last lines of its configuration.
  absl::StatusOr<std::string> StartClosed(const NamedValues& parameters);
  void AwaitHold(MonoTime deadline);  // ends early if the server does
  absl::Status Open(MonoTime deadline);
  absl::Status OpenToLead(MonoTime deadline);
  void Run(bool leads, MonoTime deadline);          // with each probe
  void Forget();                                    // they are open, or the process is new
  bool closed() const { return !closed_.empty(); }  // or prepared

 private:
  std::string NotePath() const { return options_.shim_socket + ".ports"; }
  absl::Status Note(NamedValues ports, std::string run_id);
  absl::Status OpenPort(const std::string& name, MonoTime deadline);

  const Options& options_;
  const Canceller& canceller_;
  StatusBoard& board_;
  Server& server_;
  TlsCheck& tls_;
  NamedValues& closed_ = server_.closed_ports();

  std::string run_id_;  // of the process whose ports these are
  MonoTime held_until_;
};

}  // namespace mainstay::engine::redis

#endif  // MAINSTAY_LIB_ENGINE_REDIS_CLIENT_PORTS_H_
