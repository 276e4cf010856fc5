// The API servers of an agent, HTTP and gRPC, over one Port. The sidecar makes a Port, calls Start, and is done.
//
//   absl::StatusOr<std::shared_ptr<rpc::TlsFiles>> tls = OpenTls(config);  // null: none is configured
//   auto servers = ApiServers::Start(loop, config, &port, &instruments, &audit_log, *tls);
//   ... PeerClient's options take the same tls
//
// Routes: agent/http/routes.h, docs/ENDPOINTS.md. gRPC health: "" and mainstay.v1.Agent (the agent serves),
// readiness, startup, liveness, primary, replica.
// Thread rules: Start and the destructor on the loop's thread; destroy before the Port.
#ifndef MAINSTAY_AGENT_HTTP_API_SERVERS_H_
#define MAINSTAY_AGENT_HTTP_API_SERVERS_H_

#include <boost/asio/io_context.hpp>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "agent/config/config.h"
#include "lib/audit/audit.h"
#include "lib/base/time.h"
#include "lib/http/server.h"
#include "lib/metrics/agent_instruments.h"
#include "lib/metrics/metrics.h"
#include "lib/metrics/scraper.h"
#include "lib/rpc/port/port.h"
#include "lib/rpc/tls_files.h"

namespace mainstay::agent {

using rpc::AdminAnswer;
using rpc::AdminCommand;
using rpc::AdminVerb;
using rpc::Port;
using rpc::StatusView;

// What an engine shows besides, or otherwise. Called on the loop's thread.
struct ApiExtras {
  Duration scrape_patience{};  // for the database's own families; zero: the usual one
  // More families of /metrics, after our own.
  std::function<void(const StatusView&, MonoTime, metrics::Writer&)> families;
  // Pages of its own; true: it answers (once). Only those that read.
  std::function<bool(const http::Request&, const http::Reply&)> pages;
  size_t largest_answer = 0;  // bytes; 0: the server's usual bound
  // Where the configuration is read from, for people who ask for it.
  ConfigSource source;
  const char* const* environment = nullptr;
};

// The certificates of the section tls; null when there is none. NotFound, FailedPrecondition: say which file.
absl::StatusOr<std::shared_ptr<rpc::TlsFiles>> OpenTls(const Config& config);

class ApiServers {
 public:
  static absl::StatusOr<std::unique_ptr<ApiServers>> Start(
      boost::asio::io_context& loop, const Config& config, Port* port,
      const metrics::AgentInstruments* instruments, audit::Log* log,
      const std::shared_ptr<rpc::TlsFiles>& tls = nullptr, metrics::Scraper* scraper = nullptr,
      ApiExtras extras = {});
  virtual ~ApiServers() = default;
  virtual std::string grpc_address() const = 0;  // with the real ports
  virtual std::string http_address() const = 0;
  // False: /readyz answers 503 and the gRPC health service NOT_SERVING whatever the database does (draining).
  virtual void SetServing(bool serving) = 0;
  // A reload: Patroni's endpoints, who may change something, tags. An error (the password's file) leaves that
  // part as it was.
  virtual absl::Status Configure(const Config& config) = 0;
};

}  // namespace mainstay::agent

#endif  // MAINSTAY_AGENT_HTTP_API_SERVERS_H_
