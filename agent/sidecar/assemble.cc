#include "agent/sidecar/assemble.h"

#include <algorithm>
#include <utility>

#include "agent/runtime/kube_pod_api.h"
#include "agent/sidecar/sidecar.h"
#include "lib/base/log.h"
#include "lib/engine/fake/fake_engine.h"
#include "lib/engine/host_port.h"
#include "lib/shim/client.h"

#ifndef MAINSTAY_VERSION
#define MAINSTAY_VERSION "0"
#endif

namespace mainstay::agent {
namespace {

absl::StatusOr<BuiltEngine> BuildFakeEngine(const Config& config, Outputs* /*outputs*/) {
  return BuiltEngine{.engine = std::make_unique<engine::FakeEngine>(
                         std::make_shared<engine::FakeWorld>(), config.name, config.settings.self.db_address),
                     .configure = [](const Config&) { return absl::OkStatus(); }};
}

EngineDeadlines BuildDeadlines(const Config& config, const EngineBuilder& builder) {
  using std::chrono::seconds;
  const election::Settings& s = config.settings;
  EngineDeadlines d = builder.deadlines(config);
  d.probe = config.probe_timeout;
  d.freeze = s.freeze_wait;
  d.promote = std::max<Duration>(seconds(10), s.lease);
  d.set_sync = std::max<Duration>(seconds(2), s.renew);
  d.kill = s.fence;
  // A checkpoint before a switchover shortens the stop; one that takes longer than this is not waited for.
  d.checkpoint = s.handover / 2;
  return d;
}

}  // namespace

constinit const EngineBuilder kFakeBuilder = {
    .engine = BuildFakeEngine,
    .deadlines = [](const Config&) { return EngineDeadlines(); },
    .metrics = [](const Config&) { return std::make_unique<DatabaseMetrics>(); },
    .stop_timeout = [](const Config& config) { return config.postgresql.stop_timeout; },
};

void BeginIncarnation(const Config& config, Incarnation* incarnation) {
  if (!config.engine->has_server) return;
  shim::Client client(config.shim_socket);
  const absl::StatusOr<shim::State> state = client.GetState(BootClock().Now() + std::chrono::seconds(1));
  if (state.ok()) return incarnation->Begin(state->nonce);
  Log(LogLevel::kInfo, "agent", "the shim does not answer yet: starting as a new incarnation",
      {{"error", state.status()}});
}

std::unique_ptr<LabelPublisher> BuildLabelPublisher(const Config& config, kube::Client* client) {
  const KubernetesConfig& k = config.kubernetes;
  LabelPublisher::Options options;
  options.self = k.pod;
  options.events = k.events;
  options.pins_service = !k.primary_service.empty();
  return std::make_unique<LabelPublisher>(
      std::make_unique<KubePodApi>(client, KubePodApi::Options{.ns = client->config().ns,
                                                               .pod = k.pod,
                                                               .uid = config.uid,
                                                               .role_label = k.role_label,
                                                               .service = k.primary_service}),
      std::move(options));
}

DriverOptions BuildDriverOptions(const Config& config, const EngineBuilder& builder,
                                 const std::string& incarnation) {
  auto settings = std::make_shared<election::Settings>(config.settings);
  settings->identity = MemberIdentity(config, incarnation);
  DriverOptions o;
  o.settings = std::move(settings);
  o.heartbeat = config.heartbeat;
  o.configured = ConfiguredPeers(config);
  o.engine.deadlines = BuildDeadlines(config, builder);
  o.engine.probe_interval = config.probe_interval;
  o.engine.health.interval = config.probe_interval;
  o.engine.health.hung_after = config.hung_after;
  o.engine_name = std::string(config.engine->name);
  o.upgrade_by_itself = config.upgrade_by_itself;
  o.restore_cluster = config.restore.cluster;
  o.sentinel_port = engine::ParseHostPort(config.redis.sentinel_listen).value_or(engine::HostPort()).port;
  o.version = MAINSTAY_VERSION;
  o.node = config.node;
  o.zone = config.zone;
  return o;
}

}  // namespace mainstay::agent
