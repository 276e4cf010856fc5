#include "agent/sidecar/assemble.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "absl/strings/str_cat.h"
#include "agent/backup/restore_source.h"
#include "agent/driver/incarnation.h"
#include "agent/runtime/kube_pod_api.h"
#include "agent/sidecar/redis_watch.h"
#include "lib/audit/pg_stderr.h"
#include "lib/audit/redis_log.h"
#include "lib/backup/postgres/server/postgres_primary.h"
#include "lib/backup/postgres/unarchived_wal.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/engine/common/refused_writes.h"
#include "lib/engine/fake/fake_engine.h"
#include "lib/engine/postgres/engine.h"
#include "lib/engine/redis/engine.h"
#include "lib/engine/redis/info/names.h"
#include "lib/engine/redis/passwords.h"
#include "lib/shim/client.h"

#ifndef MAINSTAY_VERSION
#define MAINSTAY_VERSION "0"
#endif

namespace mainstay::agent {
namespace {

constexpr char kReadOnlyTransaction[] = "25006";  // SQLSTATE: a write that was refused

engine::postgres::Settings PostgresSettings(const Config& config) {
  const PostgresqlConfig& p = config.postgresql;
  engine::postgres::Settings s;
  s.parameters = p.parameters;
  s.hba = p.hba;
  s.slot_wal_cap_bytes = p.slot_wal_cap_bytes;
  s.clone_rate_bytes = p.clone_rate_bytes;
  s.start_timeout = p.start_timeout;
  s.stop_timeout = p.stop_timeout;
  s.clone_timeout = p.clone_timeout;
  s.users = p.users;
  s.databases = p.databases;
  s.archives = !config.backup.url.empty();
  if (s.archives) s.incremental_for = config.backup.full_interval;
  return s;
}

// Audits clones and rewinds. One id is enough: the engine has one worker, so they never overlap.
template <typename DataWork>
std::function<void(const DataWork&)> DataWorkAuditor(audit::Log* log) {
  if (log == nullptr) return nullptr;
  return [log, id = std::string()](const DataWork& work) mutable {
    audit::Event event;
    event.action = work.action;
    event.reason = "rejoin";
    event.msg =
        absl::StrCat(work.action == "database.clone" ? "Clone the data " : "Rewind the data ", work.detail);
    if (!work.ended) {
      event.stage = audit::Stage::kStarted;
      id = log->Write(event);
      return;
    }
    event.id = std::exchange(id, "");
    event.took = work.took;
    event.stage = work.status.ok() ? audit::Stage::kCompleted : audit::Stage::kFailed;
    event.outcome = work.status.ok() ? audit::Outcome::kSuccess : audit::Outcome::kFailure;
    if (!work.status.ok()) {
      event.level = "warn";
      event.error =
          audit::Problem{absl::StatusCodeToString(work.status.code()), std::string(work.status.message())};
    }
    log->Write(event);
  };
}

// The server's last logged error that no client caused; it explains an exit. Any thread.
class LastError {
 public:
  void Set(const std::string& message) {
    const std::lock_guard<std::mutex> guard(mutex_);
    message_ = message;
  }
  std::string Get() const {
    const std::lock_guard<std::mutex> guard(mutex_);
    return message_;
  }

 private:
  mutable std::mutex mutex_;
  std::string message_;
};

engine::postgres::Options PostgresOptions(const Config& config, audit::Log* log,
                                          std::shared_ptr<engine::RefusedWrites> refused,
                                          std::shared_ptr<LastError> last_error) {
  const PostgresqlConfig& p = config.postgresql;
  engine::postgres::Options o;
  o.member = config.name;
  o.db_address = config.settings.self.db_address;
  o.shim_socket = config.shim_socket;
  o.data_dir = p.data_dir;
  o.bin_dir = p.bin_dir;
  o.socket_dir = p.socket_dir;
  o.port = p.port;
  o.listen_addresses = p.listen_addresses;
  o.password_file = p.password_file;
  o.password_source = p.password_source;
  o.superuser = p.superuser;
  o.agent_role = p.agent_role;
  o.replication_role = p.replication_role;
  o.initdb = p.initdb;
  o.inherit_archive = [data_dir = p.data_dir](engine::postgres::Connection* session, MonoTime deadline) {
    backup::PostgresPrimary leader(session);
    return backup::InheritSlot(data_dir, &leader, deadline);
  };
  BootstrapFromArchive(config, &o);
  if (config.database_log.enabled) o.log_prefix = audit::kPgPrefix;
  o.told = DataWorkAuditor<engine::postgres::DataWork>(log);
  o.behind_services = config.lock != LockKind::kFile;
  o.known_address = Incarnation::RanBefore(config.shim_socket);
  o.refused_writes = std::move(refused);
  o.last_error = [last_error = std::move(last_error)] { return last_error->Get(); };
  o.settings = PostgresSettings(config);
  // Each new session costs the database a process, so log in at most every other probe.
  o.login_interval = std::max<Duration>(o.login_interval, config.probe_interval * 2);
  return o;
}

engine::redis::Settings RedisSettings(const Config& config) {
  const RedisConfig& r = config.redis;
  engine::redis::Settings s;
  s.parameters = r.parameters;
  s.users_file = r.users_file;
  s.min_replicas = r.min_replicas;
  s.memory_limit = static_cast<int64_t>(r.memory_limit_bytes);
  s.hung_after = config.hung_after;
  s.start_timeout = r.start_timeout;
  s.stop_timeout = r.stop_timeout;
  s.sync_timeout = r.sync_timeout;
  return s;
}

// Audits the disconnection of clients. The counts include the agent's own sessions.
std::function<void(int64_t, int64_t)> DisconnectAuditor(audit::Log* log) {
  if (log == nullptr) return nullptr;
  return [log](int64_t normal, int64_t subscribers) {
    audit::Event event;
    event.action = "clients.cut";
    event.outcome = audit::Outcome::kSuccess;
    event.reason = "closed";
    event.msg = absl::StrCat("This server is closed to clients: ", normal, " sessions and ", subscribers,
                             " subscribers were cut");
    log->Write(event);
  };
}

engine::redis::Options RedisOptions(const Config& config, audit::Log* log,
                                    std::shared_ptr<std::atomic<int64_t>> own_kills,
                                    std::shared_ptr<LastError> last_error) {
  const RedisConfig& r = config.redis;
  engine::redis::Options o;
  o.member = config.name;
  o.db_address = config.settings.self.db_address;
  o.shim_socket = config.shim_socket;
  o.data_dir = r.data_dir;
  o.program = r.program;
  o.socket = r.socket;
  o.port = r.port;
  o.bind = r.bind;
  o.replication_password_file = r.replication_password_file;
  o.told = DataWorkAuditor<engine::redis::DataWork>(log);
  o.cut = DisconnectAuditor(log);
  o.own_kills = std::move(own_kills);
  o.last_error = [last_error = std::move(last_error)] { return last_error->Get(); };
  o.behind_services = config.lock != LockKind::kFile;
  o.known_address = Incarnation::RanBefore(config.shim_socket);
  o.settings = RedisSettings(config);
  return o;
}

// A switchover that the engine asks for goes the way of an administrator's, but not while failover is paused.
void AskForSwitchover(rpc::AgentInterface* agent, const election::Name& successor, const std::string& why) {
  if (agent == nullptr || agent->Snapshot()->paused) return;
  const MonoTime now = BootClock().Now();
  rpc::AdminCommand command;
  command.id = absl::StrCat("engine-switchover-", now.nanos());
  command.verb = rpc::AdminVerb::kSwitchover;
  command.target = successor;
  command.deadline = now + std::chrono::seconds(30);
  command.actor = "mainstay";
  command.reason = why;
  Log(LogLevel::kWarn, "agent", "switching over", {{"to", successor}, {"why", why}});
  agent->Submit(std::move(command), [](const rpc::AdminAnswer&) {});  // AdminRequests reports how it ended
}

// An engine with settings that can be changed while it runs.
template <typename E, typename MakeSettings>
BuiltEngine Built(std::unique_ptr<E> engine, MakeSettings settings) {
  BuiltEngine built;
  built.configure = [raw = engine.get(), settings](const Config& next) {
    return raw->Configure(settings(next));
  };
  built.engine = std::move(engine);
  return built;
}

}  // namespace

engine::redis::MetricsLogin RedisLogin(const Config& config) {
  engine::redis::Options beside;  // the password's path derives from the data directory
  beside.data_dir = config.redis.data_dir;
  return {.socket = config.redis.socket,
          .user = engine::redis::kAgentUser,
          .password = [path = engine::redis::AgentPasswordPath(beside)] {
            return engine::redis::LoadPassword(path);
          }};
}

LogRelay::NewParser LogParserOf(EngineKind engine) {
  if (engine == EngineKind::kFake) return nullptr;
  if (engine == EngineKind::kRedis) return [] { return std::make_unique<audit::RedisLogParser>(); };
  return [] { return std::make_unique<audit::PgStderrParser>(); };
}

std::unique_ptr<Part> BuildRedisWatch(const Config& config, const BuiltEngine& engine, audit::Log* log) {
  if (log == nullptr || config.engine != EngineKind::kRedis) return nullptr;
  auto watch = std::make_unique<RedisWatch>(
      RedisWatchOptions{.login = RedisLogin(config), .own_kills = engine.own_kills}, log);
  watch->Configure(config);
  return watch;
}

absl::StatusOr<BuiltEngine> BuildEngine(const Config& config, audit::Log* log) {
  switch (config.engine) {
    case EngineKind::kRedis: {
      auto own_kills = std::make_shared<std::atomic<int64_t>>(0);
      auto last_error = std::make_shared<LastError>();
      auto agent = std::make_shared<std::atomic<rpc::AgentInterface*>>(nullptr);
      engine::redis::Options options = RedisOptions(config, log, own_kills, last_error);
      options.switch_over = [agent](const election::Name& successor, const std::string& why) {
        AskForSwitchover(*agent, successor, why);
      };
      MAINSTAY_ASSIGN_OR_RETURN(auto redis, engine::redis::RedisEngine::Create(std::move(options)));
      BuiltEngine built = Built(std::move(redis), RedisSettings);
      built.attach = [agent](rpc::AgentInterface* api) { *agent = api; };
      built.log_line = [last_error](const audit::DatabaseLine& line) {
        if (audit::SeverityOf(line) >= audit::LogSeverity::kWarn) last_error->Set(line.message.head());
      };
      built.own_kills = std::move(own_kills);
      return built;
    }
    case EngineKind::kPostgresql: {
      auto refused = std::make_shared<engine::RefusedWrites>();
      auto last_error = std::make_shared<LastError>();
      MAINSTAY_ASSIGN_OR_RETURN(auto postgres, engine::postgres::PostgresEngine::Create(
                                                   PostgresOptions(config, log, refused, last_error)));
      BuiltEngine built = Built(std::move(postgres), PostgresSettings);
      built.log_line = [refused, last_error](const audit::DatabaseLine& line) {
        if (line.sqlstate == kReadOnlyTransaction) refused->Add(line.pid);
        if (line.user.empty() && audit::SeverityOf(line) == audit::LogSeverity::kError)
          last_error->Set(line.message.head());
      };
      return built;
    }
    case EngineKind::kRabbitmq:
      return absl::InternalError("RabbitMQ has an agent of its own (agent/rabbitmq)");
    case EngineKind::kFake:
      break;
  }
  BuiltEngine built;
  built.engine = std::make_unique<engine::FakeEngine>(std::make_shared<engine::FakeWorld>(), config.name,
                                                      config.settings.self.db_address);
  built.configure = [](const Config&) { return absl::OkStatus(); };
  return built;
}

void BeginIncarnation(const Config& config, Incarnation* incarnation) {
  if (config.engine == EngineKind::kFake) return;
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
  return std::make_unique<LabelPublisher>(
      std::make_unique<KubePodApi>(
          client,
          KubePodApi::Options{
              .ns = client->config().ns, .pod = k.pod, .uid = config.uid, .role_label = k.role_label}),
      std::move(options));
}

EngineDeadlines BuildDeadlines(const Config& config) {
  using std::chrono::seconds;
  const PostgresqlConfig& p = config.postgresql;
  const election::Settings& s = config.settings;
  EngineDeadlines d;
  d.probe = config.probe_timeout;
  if (config.engine == EngineKind::kPostgresql) {
    d.found = p.start_timeout + (config.restore.cluster.empty() ? Duration::zero() : p.clone_timeout);
    d.follow = p.clone_timeout + p.start_timeout;
    d.reopen = p.start_timeout;
    d.stop = p.stop_timeout + s.fence;  // clean, then killed
  } else if (config.engine == EngineKind::kRedis) {
    d.found = seconds(30);
    d.follow = config.redis.sync_timeout + config.redis.start_timeout;
    d.reopen = config.redis.start_timeout;
    d.stop = config.redis.stop_timeout + s.fence;
  }
  d.freeze = s.freeze_wait;
  d.promote = std::max<Duration>(seconds(10), s.lease);
  d.set_sync = std::max<Duration>(seconds(2), s.renew);
  d.kill = s.fence;
  // A checkpoint before a switchover shortens the stop; one that takes longer than this is not waited for.
  d.checkpoint = s.handover / 2;
  return d;
}

DriverOptions BuildDriverOptions(const Config& config, const std::string& incarnation) {
  auto settings = std::make_shared<election::Settings>(config.settings);
  settings->identity = MemberIdentity(config, incarnation);
  DriverOptions o;
  o.settings = std::move(settings);
  o.heartbeat = config.heartbeat;
  o.configured = ConfiguredPeers(config);
  o.engine.deadlines = BuildDeadlines(config);
  o.engine.probe_interval = config.probe_interval;
  o.engine.health.interval = config.probe_interval;
  o.engine.health.hung_after = config.hung_after;
  o.engine_name = config.engine_name;
  o.version = MAINSTAY_VERSION;
  return o;
}

}  // namespace mainstay::agent
