#include "agent/sidecar/sidecar.h"

#include <csignal>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "agent/backup/backup_parts.h"
#include "agent/config/accepted.h"
#include "agent/config/config_warnings.h"
#include "agent/config/watch.h"
#include "agent/driver/agent_api.h"
#include "agent/driver/driver.h"
#include "agent/driver/incarnation.h"
#include "agent/driver/role_publisher.h"
#include "agent/driver/store_runner.h"
#include "agent/http/api_servers.h"
#include "agent/runtime/base/asio_loop.h"
#include "agent/runtime/base/memory_trim.h"
#include "agent/runtime/base/worker.h"
#include "agent/runtime/fence_keeper.h"
#include "agent/runtime/kube.h"
#include "agent/runtime/outputs.h"
#include "agent/sidecar/assemble.h"
#include "agent/sidecar/copy_guard.h"
#include "agent/sidecar/metrics.h"
#include "agent/sidecar/process.h"
#include "agent/sidecar/reload.h"
#include "agent/sidecar/resource_watch.h"
#include "agent/sidecar/sentinel_listener.h"
#include "agent/sidecar/shutdown.h"
#include "lib/base/log.h"
#include "lib/base/random.h"
#include "lib/base/result.h"
#include "lib/kube/client.h"
#include "lib/lease/file_store.h"

namespace mainstay::agent {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Owns all parts of an agent. Members are destroyed in reverse order, so callers are declared last.
class Sidecar {
 public:
  explicit Sidecar(const SidecarOptions& options)
      : options_(options),
        config_(options.config),
        config_watch_(WatchedFiles(options.source, options.config)),
        nonce_(RandomHex(4)),
        incarnation_(options.config.shim_socket, nonce_) {}

  absl::Status Build();
  int Run();

 private:
  absl::StatusOr<election::PersistentState> LoadPersistentState();
  absl::Status BuildLock();
  void CheckOrigin();
  void CheckResources();
  void PublishResourceWarnings();
  void OnSignal(int signal);
  void AwaitHandover(MonoTime until);
  void End(int code);
  std::string Reload();
  void ReloadAs(const std::string& what, const std::string& actor);
  void AwaitFiles();
  void KeepConfig();
  int Finish();

  const SidecarOptions options_;
  Config config_;
  Config backup_config_;  // CopyGuard::ForBackups of it
  ConfigWatch config_watch_;
  AsioLoop loop_;
  const std::string nonce_;
  metrics::AgentInstruments instruments_;
  std::unique_ptr<kube::Client> kube_;  // null: another lock
  std::shared_ptr<CopyGuard> copy_guard_;
  std::unique_ptr<RolePublisher> publisher_;
  LabelPublisher* labels_ = nullptr;  // publisher_ on Kubernetes, else null
  Incarnation incarnation_;
  std::unique_ptr<Outputs> outputs_;
  std::unique_ptr<Part> redis_logs_;  // null: another engine, or not passed on
  std::unique_ptr<lease::Store> store_;
  BuiltEngine engine_;
  std::unique_ptr<ThreadWorker> store_worker_;
  std::unique_ptr<ThreadWorker> engine_worker_;
  std::unique_ptr<ThreadWorker> volume_worker_;
  std::shared_ptr<rpc::TlsFiles> tls_;  // null: none
  std::unique_ptr<FenceKeeper> fence_;
  std::unique_ptr<RpcPeerLink> peers_;
  std::unique_ptr<Driver> driver_;
  std::unique_ptr<AgentApi> api_;
  std::unique_ptr<DatabaseMetrics> metrics_;
  std::unique_ptr<ApiServers> api_servers_;
  std::unique_ptr<SentinelListener> sentinel_;  // null: none
  std::unique_ptr<StoreWatcher> watcher_;
  std::unique_ptr<BackupParts> backups_;        // null: not PostgreSQL
  std::vector<std::string> resource_warnings_;  // of the last check
  DiskSpace room_;
  bool ending_ = false;
  bool was_leading_ = false;
  int reloads_ = 0;
  int code_ = kExitStopped;
};

// The data volume may appear later (another container prepares it).
// Waits for it, with a warning, until SIGTERM.
absl::StatusOr<election::PersistentState> Sidecar::LoadPersistentState() {
  LogLimiter limiter(seconds(10));
  for (;;) {
    absl::StatusOr<election::PersistentState> memory = engine_.engine->LoadPersistentState();
    const absl::StatusCode code = memory.status().code();
    if (code != absl::StatusCode::kUnavailable && code != absl::StatusCode::kDeadlineExceeded) return memory;
    if (uint64_t held = 0; limiter.Allow(BootClock().Now(), &held)) {
      Log(mainstay::LogLevel::kWarn, "agent", "waiting for the database's volume",
          {{"error", memory.status()}});
    }
    loop_.RunFor(milliseconds(250));
    if (ending_) return absl::CancelledError("told to end");
  }
}

absl::Status Sidecar::BuildLock() {
  if (config_.lock != LockKind::kFile) {
    MAINSTAY_ASSIGN_OR_RETURN(kube_, BuildKubeClient(config_));
  }
  copy_guard_ = std::make_shared<CopyGuard>(HomeOf(config_, kube_.get()),
                                            [this] { loop_.Post([this] { CheckOrigin(); }); });
  if (config_.lock == LockKind::kFile) {
    publisher_ = std::make_unique<NoRolePublisher>();
    MAINSTAY_ASSIGN_OR_RETURN(store_, lease::FileStore::Open(config_.lock_path));
    return absl::OkStatus();
  }
  MAINSTAY_ASSIGN_OR_RETURN(store_, BuildKubeStore(config_, kube_.get(), copy_guard_->origin()));
  auto labels = BuildLabelPublisher(config_, kube_.get());
  labels_ = labels.get();
  publisher_ = std::move(labels);
  return absl::OkStatus();
}

absl::Status Sidecar::Build() {
  loop_.HandleSignals([this](int signal) { OnSignal(signal); });
  outputs_ = std::make_unique<Outputs>(config_, nonce_, LogParserOf(config_.engine));
  MAINSTAY_RETURN_IF_ERROR(BuildLock());
  if (const absl::Status read = copy_guard_->Load(config_); !read.ok())
    Log(mainstay::LogLevel::kWarn, "agent", "only the lock can tell whether this is a copy",
        {{"error", read}});
  backup_config_ = copy_guard_->ForBackups(config_);
  MAINSTAY_ASSIGN_OR_RETURN(engine_, BuildEngine(backup_config_, outputs_->audit()));
  redis_logs_ = BuildRedisWatch(config_, engine_, outputs_->database_log());
  outputs_->Add(redis_logs_.get());
  outputs_->WatchLog(engine_.log_line);
  MAINSTAY_ASSIGN_OR_RETURN(election::PersistentState memory, LoadPersistentState());
  store_worker_ = std::make_unique<ThreadWorker>("store", 4);
  engine_worker_ = std::make_unique<ThreadWorker>("engine", 2);
  volume_worker_ = std::make_unique<ThreadWorker>("volume", 2);
  fence_ = std::make_unique<FenceKeeper>(&loop_, config_.shim_socket);
  MAINSTAY_ASSIGN_OR_RETURN(tls_, OpenTls(config_));
  peers_ = std::make_unique<RpcPeerLink>(&loop_, config_.cluster, HomeOf(config_, kube_.get()), tls_);
  BeginIncarnation(config_, &incarnation_);
  DriverParts parts;
  parts.loop = &loop_;
  parts.store_worker = store_worker_.get();
  parts.store = store_.get();
  parts.engine_worker = engine_worker_.get();
  parts.engine = engine_.engine.get();
  parts.fence = fence_.get();
  parts.peers = peers_.get();
  parts.publisher = publisher_.get();
  parts.instruments = &instruments_;
  parts.audit = outputs_->audit();
  driver_ =
      std::make_unique<Driver>(BuildDriverOptions(config_, incarnation_.id()), parts, std::move(memory));
  driver_->SetReload([this] { return Reload(); });
  api_ = std::make_unique<AgentApi>(&loop_, driver_.get(), [this] { return loop_.turned_at(); });
  if (engine_.attach) engine_.attach(api_.get());
  if (config_.engine == EngineKind::kPostgresql)
    backups_ = std::make_unique<BackupParts>(&backup_config_, tls_, driver_.get(), api_.get());
  metrics_ = std::make_unique<DatabaseMetrics>(config_);
  absl::StatusOr<std::unique_ptr<ApiServers>> servers = ApiServers::Start(
      loop_.io(), config_, api_.get(), &instruments_, outputs_->audit(), tls_, metrics_->scraper(),
      {.source = options_.source, .environment = options_.environment, .home = HomeOf(config_, kube_.get())});
  if (!servers.ok()) return servers.status();
  api_servers_ = *std::move(servers);
  MAINSTAY_ASSIGN_OR_RETURN(sentinel_, SentinelListener::Start(loop_.io(), &loop_, config_, api_.get(),
                                                               [this] { PublishResourceWarnings(); }));
  return absl::OkStatus();
}

int Sidecar::Run() {
  driver_->journal().Lifecycle("agent.start", audit::Stage::kCompleted,
                               "agent of " + config_.name + " in cluster " + config_.cluster + ": gRPC " +
                                   api_servers_->grpc_address() + ", HTTP " + api_servers_->http_address() +
                                   ", lock " + store_->Describe());
  outputs_->Start();
  driver_->SetOrigins(options_.origins);
  driver_->SetConfigWarnings(metrics_->WithWarnings(ConfigWarnings(config_)));
  driver_->SetRefused(RefusedWarning(options_.refused));
  if (backups_ != nullptr) backups_->Start();
  driver_->Start();
  if (options_.refused.empty()) KeepConfig();
  fence_->Connect(driver_.get(), [this](uint64_t nonce) { incarnation_.Connected(nonce); });
  const Duration timeout = std::max<Duration>(milliseconds(500), config_.settings.renew);
  watcher_ = std::make_unique<StoreWatcher>(
      &loop_, store_.get(), timeout, [this](election::RecordSeen seen) { driver_->Handle(std::move(seen)); });
  api_servers_->SetServing(true);
  KeepMemorySmall(&loop_);
  WatchConfigFiles(&loop_, &config_watch_, [this] { ReloadAs("file", "the file"); });
  CheckResources();
  loop_.Run();
  return Finish();
}

// Stops or resumes the backups when the lock says that this cluster is a copy, or no longer does.
void Sidecar::CheckOrigin() {
  if (copy_guard_->Refresh(config_, &backup_config_)) {
    if (backups_ != nullptr) backups_->Reconfigure();
    ReloadAs("lock", "the lock");  // the database drops the archive's slot, or keeps one again
  }
  PublishResourceWarnings();
  copy_guard_->SaveOn(volume_worker_.get(), config_);
}

void Sidecar::CheckResources() {
  const std::string dir =
      config_.engine == EngineKind::kRedis ? config_.redis.data_dir : config_.postgresql.data_dir;
  agent::CheckResources(&loop_, volume_worker_.get(),
                        {dir, tls_, [this] { return engine_.engine->LastDetails().server_certificate; }},
                        [this](std::vector<std::string> dangers, const DiskSpace& room) {
                          resource_warnings_ = std::move(dangers);
                          room_ = room;
                          PublishResourceWarnings();
                        });
  CheckOrigin();
  loop_.At(loop_.Now() + kResourceCheckInterval, [this] { CheckResources(); });
}

void Sidecar::PublishResourceWarnings() {
  std::vector<std::string> all = resource_warnings_;
  if (sentinel_ != nullptr && !sentinel_->warning().empty()) all.push_back(sentinel_->warning());
  copy_guard_->AddWarnings(config_, &all);
  for (std::string& query : metrics_->FailingQueries()) all.push_back(std::move(query));
  driver_->SetResourceWarnings(std::move(all), room_);
}

// ---- signals ----

void Sidecar::OnSignal(int signal) {
  if (driver_ == nullptr || api_servers_ == nullptr) {  // not begun yet
    ending_ = ending_ || signal != SIGHUP;
    return;
  }
  if (signal == SIGHUP) {
    ReloadAs("sighup", "SIGHUP");
    return;
  }
  if (ending_) {
    End(kExitForced);
    return;
  }
  ending_ = true;
  was_leading_ = driver_->state().lead;
  driver_->journal().Lifecycle("agent.stop", audit::Stage::kStarted,
                               was_leading_ ? "agent shutting down: hand over first"
                                            : "agent shutting down; the database keeps running");
  api_servers_->SetServing(false);
  if (backups_ != nullptr) backups_->Leave();
  driver_->Leave();
  const Duration stop =
      config_.engine == EngineKind::kRedis ? config_.redis.stop_timeout : config_.postgresql.stop_timeout;
  AwaitHandover(loop_.Now() + config_.settings.handover + stop + seconds(2));
}

void Sidecar::AwaitHandover(MonoTime until) {
  if (driver_->HandedOver()) {
    // Leave time to notify the other members that the lock is free.
    loop_.At(loop_.Now() + milliseconds(was_leading_ ? 200 : 0), [this] { End(kExitStopped); });
  } else if (loop_.Now() >= until) {
    Log(mainstay::LogLevel::kError, "agent",
        "the handover timed out: exiting anyway; the shim stops the database at its deadline");
    End(kExitHandoverLate);
  } else {
    loop_.At(loop_.Now() + milliseconds(20), [this, until] { AwaitHandover(until); });
  }
}

void Sidecar::End(int code) {
  code_ = code;
  loop_.Stop();
}

// ---- reload ----

std::string Sidecar::Reload() {
  const absl::StatusOr<Reloaded> next = ReloadConfig(
      options_, &config_, api_servers_.get(), &config_watch_,
      [this](const Config& config) { return engine_.configure(copy_guard_->ForBackups(config)); });
  if (!next.ok()) {
    std::string problem(next.status().message());
    driver_->journal().ConfigReloaded(problem, false);
    driver_->SetRefused(RefusedWarning(problem));
    return problem;
  }
  driver_->SetOrigins(next->loaded.origin);
  metrics_->Configure(config_);
  outputs_->Configure(config_);
  copy_guard_->Configure(config_);
  backup_config_ = copy_guard_->ForBackups(config_);
  if (backups_ != nullptr) backups_->Reconfigure();
  CheckOrigin();
  if (sentinel_ != nullptr) sentinel_->Configure(config_);
  driver_->engine_runner().SetProbe(config_.probe_interval, config_.probe_timeout, config_.hung_after);
  election::TagsChanged tags;
  tags.priority = config_.settings.self.priority;
  tags.no_failover = config_.settings.self.no_failover;
  driver_->Handle(tags);
  driver_->SetConfigured(ConfiguredPeers(config_));
  driver_->Handle(election::DurabilityConfigured{config_.settings.durability});
  ++reloads_;
  driver_->SetConfigWarnings(metrics_->WithWarnings(ConfigWarnings(config_)));
  LogWarnings(next->loaded);
  driver_->SetRefused("");
  KeepConfig();
  driver_->journal().ConfigReloaded(next->change.ToString(), true);
  if (next->change.empty()) AwaitFiles();
  return "";
}

// On the engine's thread: a slow disk must not hold up the loop, which renews the lock.
void Sidecar::KeepConfig() {
  engine_worker_->Run([source = options_.source, config = config_, environment = options_.environment] {
    SaveAcceptedConfig(source, config, environment);
  });
}

// A reload that found no change suggests that a ConfigMap update has not reached the pod yet:
// fetch it and check again.
void Sidecar::AwaitFiles() {
  if (labels_ == nullptr) return;
  labels_->RefreshMountedFiles();
  for (const Duration after : {seconds(1), seconds(3)}) {
    loop_.At(loop_.Now() + after, [this] {
      if (config_watch_.Poll()) ReloadAs("file", "the file");
    });
  }
}

void Sidecar::ReloadAs(const std::string& what, const std::string& actor) {
  rpc::AdminCommand command;
  // The id must be new even if the previous reload was refused.
  command.id = what + "-" + nonce_ + "-" + std::to_string(++reloads_);
  command.verb = rpc::AdminVerb::kReload;
  command.deadline = loop_.Now() + seconds(30);
  command.actor = actor;
  driver_->Submit(command, [](const rpc::AdminAnswer&) {});
}

// ---- shutdown ----

int Sidecar::Finish() {
  sentinel_.reset();
  api_servers_.reset();  // no more calls from outside
  // After the handover, so that no client waits for it. A running operation may be a rewind.
  const bool last_upload = code_ != kExitForced && driver_->state().engine.id == 0;
  driver_->Stop();
  bool all = watcher_->Stop(seconds(1));
  all = (backups_ == nullptr || backups_->Stop(last_upload)) && all;
  all = metrics_->Stop(seconds(1)) && all;
  all = fence_->Stop(seconds(1)) && all;
  all = store_worker_->Stop(seconds(1)) && all;
  all = engine_worker_->Stop(seconds(2)) && all;
  all = volume_worker_->Stop(seconds(1)) && all;
  if (labels_ != nullptr) labels_->Stop(seconds(1));
  return FinishShutdown(&driver_->journal(), outputs_.get(), code_, all);
}

}  // namespace

int RunSidecar(const SidecarOptions& options) {
  Harden();
  SetLog(options.config);
  Sidecar sidecar(options);
  const absl::Status built = sidecar.Build();
  if (built.code() == absl::StatusCode::kCancelled) return kExitStopped;
  if (!built.ok()) {
    Log(mainstay::LogLevel::kError, "agent", "cannot start", {{"error", built}});
    return kExitCannotStart;
  }
  return sidecar.Run();
}

}  // namespace mainstay::agent
