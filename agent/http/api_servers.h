// Starts the agent's HTTP and gRPC servers. Both use the same AgentInterface; router.h routes HTTP requests.
//
//   absl::StatusOr<std::shared_ptr<rpc::TlsFiles>> tls = OpenTls(config);  // null: none is configured
//   auto servers = ApiServers::Start(loop, config, &api, &instruments, &audit_log, *tls);
//   ... PeerClient's options take the same tls
//
// Routes: agent/http/routes.h, docs/ENDPOINTS.md. gRPC health: "" and mainstay.v1.Agent (the agent serves),
// readiness, startup, liveness, primary, replica.
// Thread rules: Start and the destructor on the loop's thread; destroy before the AgentInterface.
#ifndef MAINSTAY_AGENT_HTTP_API_SERVERS_H_
#define MAINSTAY_AGENT_HTTP_API_SERVERS_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "agent/config/config.h"
#include "agent/instruments/agent_instruments.h"
#include "lib/audit/audit.h"
#include "lib/base/time.h"
#include "lib/http/server.h"
#include "lib/metrics/metrics.h"
#include "lib/metrics/scraper.h"
#include "lib/rpc/api/agent_interface.h"
#include "lib/rpc/tls_files.h"

namespace mainstay::agent {

using rpc::AdminAnswer;
using rpc::AdminCommand;
using rpc::AdminVerb;
using rpc::AgentInterface;
using rpc::StatusView;

// Engine-specific additions and overrides. The callbacks run on the loop's thread.
struct ApiExtras {
  Duration scrape_patience{};  // how long a scrape waits for the database; zero: the default
  // More families of /metrics, after our own.
  std::function<void(const StatusView&, MonoTime, metrics::Writer&)> families;
  // Additional read-only pages. Returns true if it handles the request; it must then reply exactly once.
  std::function<bool(const http::Request&, const http::Reply&)> pages;
  size_t largest_answer = 0;  // bytes; 0: the server's usual bound
  // The configuration's source, for `mainstay config show` and `config edit`.
  ConfigSource source;
  const char* const* environment = nullptr;
  std::string home;  // rpc::Server::Options::home
};

// Opens the certificates of the section tls; null if TLS is off. Errors name the file.
absl::StatusOr<std::shared_ptr<rpc::TlsFiles>> OpenTls(const Config& config);

class ApiServers {
 public:
  static absl::StatusOr<std::unique_ptr<ApiServers>> Start(
      boost::asio::io_context& loop, const Config& config, AgentInterface* api,
      const metrics::AgentInstruments* instruments, audit::Log* log,
      const std::shared_ptr<rpc::TlsFiles>& tls = nullptr, metrics::Scraper* scraper = nullptr,
      ApiExtras extras = {});
  virtual ~ApiServers() = default;
  virtual std::string grpc_address() const = 0;  // with the real ports
  virtual std::string http_address() const = 0;
  // False: /readyz answers 503 and the gRPC health service NOT_SERVING whatever the database does (draining).
  virtual void SetServing(bool serving) = 0;
  // Applies a reload to Patroni's endpoints, HTTP authentication and tags. If the password file cannot be
  // read, returns the error and leaves authentication unchanged.
  virtual absl::Status Configure(const Config& config) = 0;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_HTTP_API_SERVERS_H_
