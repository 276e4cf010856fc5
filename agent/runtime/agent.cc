#include "agent/runtime/agent.h"

#include <malloc.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <utility>

#include "absl/strings/str_cat.h"
#include "agent/config/accepted.h"
#include "agent/config/shared.h"
#include "agent/http/api_servers.h"
#include "agent/runtime/base/memory_trim.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/random.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/net/pem.h"
#include "lib/problem/cluster.h"

namespace mainstay::agent {

namespace {

constexpr Duration kResourceCheckInterval = std::chrono::seconds(30);
constexpr Duration kRevisionPollInterval = std::chrono::seconds(1);
constexpr char kCopyingSecrets[] = "the Secrets";
// Short, because the lease of a running primary may be waiting. Later files take effect by a reload.
constexpr Duration kSecretFilesWait = std::chrono::seconds(1);

LogOptions LogOptionsOf(const Config& config) {
  LogOptions log;
  log.level = config.log_level;
  log.format = config.log_format;
  return log;
}

// Without a fixed mmap threshold, glibc raises it after a large buffer is freed, so the next one comes from an
// arena and stays resident. WAL archiving allocates 1.4 MB briefly every few seconds.
void KeepAllocatorSmall() {
  mallopt(M_ARENA_MAX, 1);  // malloc_trim shrinks the top of the main arena only
  mallopt(M_MMAP_THRESHOLD, 512 * 1024);
  mallopt(M_TRIM_THRESHOLD, 512 * 1024);
}

}  // namespace

struct Agent::Servers final : Part {
  void Start() override { api->SetServing(true); }
  void Leave() override { api->SetServing(false); }
  bool Stop(Duration /*timeout*/) override {
    api.reset();  // no more calls from outside
    return true;
  }

  std::unique_ptr<ApiServers> api;
};

Agent::Agent(const LoadedConfig& loaded, ConfigSource source, LogRelay::NewParser log_parser)
    : config_(loaded.config),
      origins_(loaded.origin),
      refused_(loaded.refused),
      revision_(ReadRevision(source)),
      nonce_(RandomHex(4)),
      source_(std::move(source)),
      environment_(environ),
      log_parser_(std::move(log_parser)),
      config_watch_(WatchedFiles(source_, config_)),
      servers_(std::make_unique<Servers>()),
      volume_growth_(&config_, [this] { loop_.Post([this] { CheckResources(); }); }),
      open_files_(&loop_, &resources_, [this] { CheckResources(); }) {}

Agent::~Agent() = default;

// ---- start ----

int Agent::Run() {
  SetUpDaemon(LogOptionsOf(config_));
  KeepAllocatorSmall();
  loop_.HandleSignals([this](int signal) { OnSignal(signal); });
  outputs_ = std::make_unique<Outputs>(config_, nonce_, log_parser_);
  volume_worker_ = std::make_unique<ThreadWorker>("volume", 4);
  AwaitSecretFiles();
  if (const absl::Status built = stopping_ ? absl::CancelledError("told to end") : Build(); !built.ok()) {
    if (!stopping_) Log(LogLevel::kError, "agent", "cannot start", {{"error", built}});
    servers_.reset();  // they call into the derived agent
    const int code = stopping_ ? kExitStopped : kExitCannotStart;
    if (!secret_files_.Stop(std::chrono::seconds(1))) _exit(code);
    return code;
  }
  parts_.Add(&secret_files_);
  parts_.Add(&volume_growth_);
  Serve();
  return Finish();
}

void Agent::AwaitSecretFiles() {
  if (config_.kubernetes.secret_files.empty()) return;
  secret_files_.Begin(config_, [this] {
    loop_.Post([this] {
      if (running_) CheckResources();
    });
  });
  const MonoTime deadline = loop_.Now() + kSecretFilesWait;
  while (!secret_files_.Ready() && loop_.Now() < deadline) {
    if (!WaitInBuild(std::chrono::milliseconds(5))) return;
  }
  // The first copies are no reason to reload. Only the files that were read before keep their state.
  config_watch_.Watch({source_.file, SharedSettingsFile(*config_.message), config_.metrics.queries,
                       config_.kubernetes.secret_files});
  config_watch_.Watch(WatchedFiles(source_, config_));
}

absl::Status Agent::OpenServers(rpc::AgentInterface* api, const metrics::AgentInstruments* instruments,
                                metrics::Scraper* scraper, ApiExtras extras) {
  extras.source = source_;
  extras.environment = environment_;
  MAINSTAY_ASSIGN_OR_RETURN(servers_->api,
                            ApiServers::Start(loop_.io(), config_, api, instruments, outputs_->audit(), tls_,
                                              scraper, std::move(extras)));
  parts_.Add(servers_.get());
  return absl::OkStatus();
}

bool Agent::WaitInBuild(Duration duration) {
  loop_.RunFor(duration);
  return !stopping_;
}

void Agent::Serve() {
  running_ = true;
  journal().Lifecycle(
      "agent.start", audit::Stage::kCompleted,
      absl::StrCat("agent of ", config_.name, " in cluster ", config_.cluster, ": gRPC ",
                   servers_->api->grpc_address(), ", HTTP ", servers_->api->http_address(), ", ", Subject()));
  outputs_->Start();
  parts_.Start();
  BeginRevision(revision_);
  if (refused_.empty()) SaveConfig();
  KeepMemorySmall(&loop_);
  // Kubernetes swaps the files of a ConfigMap or Secret without a signal.
  Every(kConfigPollInterval, [this] { PollConfigFiles(); });
  Every(kRevisionPollInterval, [this] { PollRevision(); });
  CheckResources();
  Every(kResourceCheckInterval, [this] { CheckResources(); });
  Every(OpenFilesWatch::kInterval, [this] { open_files_.Poll(volume_worker_.get(), config_.shim_socket); });
  loop_.Run();
}

void Agent::Every(Duration interval, std::function<void()> task) {
  loop_.At(loop_.Now() + interval, [this, interval, task = std::move(task)] {
    task();
    Every(interval, task);
  });
}

void Agent::MeasureResources(std::string data_dir, std::function<std::string()> server_certificate,
                             std::function<std::vector<std::string>()> more_warnings,
                             std::function<void()> done) {
  CertificateDates dates;
  if (tls_ != nullptr) {
    const auto material = tls_->Current();
    dates = {material->issued, material->expires, material->ca_issued, material->ca_expires};
  }
  resources_.Expect(problem::kDiskSpace);
  resources_.Expect(problem::kCertificateExpiry);
  volume_worker_->Run([this, dates, key = config_.tls.key, dir = std::move(data_dir),
                       pem = std::move(server_certificate), more_warnings = std::move(more_warnings),
                       done = std::move(done)]() mutable {
    const DiskSpace disk = VolumeSpace(DirName(dir));
    const rpc::TlsDates server = rpc::DatesOf(pem());
    dates.server_issued = server.issued;
    dates.server_expires = server.expires;
    const std::vector<std::string> more = more_warnings ? more_warnings() : std::vector<std::string>();
    loop_.Post([this, dir, dates, disk, more, done, key_mode = net::KeyModeWarning(key)] {
      resources_.Set(problem::kKeyReadable, key_mode);
      resources_.SetAll(problem::kDiskSpace, ResourceWarnings(dir, disk, {}, 0));
      resources_.SetAll(problem::kCertificateExpiry, ResourceWarnings(dir, {}, dates, UnixMillis() / 1000));
      resources_.SetAll(problem::kWalSpace, more);
      resources_.SetAll(problem::kVolumeGrowth, volume_growth_.Warnings());
      resources_.SetAll(problem::kSecretUnreadable, secret_files_.Warnings());
      const bool audits = outputs_ != nullptr && outputs_->audit() != nullptr;
      resources_.SetAll(problem::kAuditDrops,
                        audits ? audit_drops_.Warnings(outputs_->audit()->dropped(), loop_.Now())
                               : std::vector<std::string>());
      disk_ = disk;
      if (done) done();
    });
  });
}

// ---- reload ----

void Agent::PollConfigFiles() {
  if (config_watch_.Poll()) RequestReload("file", "the file");
}

void Agent::BeginRevision(std::string revision) {
  if (revision.empty() && revision_.empty()) return;
  revision_ = std::move(revision);
  read_unix_ms_ = UnixMillis();
  copying_ = true;
  pending_ = revision_.empty() ? "" : kCopyingSecrets;
  ShowRevision();
}

// A new user's password is copied after the reload that names it, and takes effect by another one.
void Agent::PollRevision() {
  if (revision_.empty()) return;
  if (copying_ && secret_files_.Current()) {
    if (config_watch_.HasUnreported()) return PollConfigFiles();
    copying_ = false;
  }
  std::string pending = copying_ ? kCopyingSecrets : Untried(read_unix_ms_);
  if (std::exchange(pending_, std::move(pending)) != pending_) ShowRevision();
}

std::string Agent::Reload() {
  // First, so that the configuration is never older than its revision.
  BeginRevision(ReadRevision(source_));
  const LoadedConfig loaded = LoadConfig(source_, environment_);
  const ConfigChange change = loaded.ok() ? Compare(config_, loaded.config) : ConfigChange();
  const absl::Status applied = Apply(loaded);
  refused_ = std::string(applied.message());
  std::string changes = change.ToString();
  // Passwords and users are in files of their own, so a new one changes no setting.
  for (const std::string& file : config_watch_.TakeChanged()) {
    if (file != source_.file && file != SharedSettingsFile(*config_.message))
      absl::StrAppend(&changes, file, " was written anew\n");
  }
  journal().ConfigReloaded(applied.ok() ? changes : refused_, applied.ok());
  OnReload(applied.ok() ? &change : nullptr);
  return std::string(applied.message());
}

absl::Status Agent::Apply(const LoadedConfig& loaded) {
  if (!loaded.ok()) return absl::InvalidArgumentError(loaded.Problems());
  Config next = ApplyReload(config_, loaded.config);
  MAINSTAY_RETURN_IF_ERROR(Accept(next));
  config_ = std::move(next);
  origins_ = loaded.origin;
  SetLogOptions(LogOptionsOf(config_));
  if (const absl::Status status = servers_->api->Configure(config_); !status.ok())
    Log(LogLevel::kError, "agent", "the HTTP port keeps its previous access settings", {{"error", status}});
  config_watch_.Watch(WatchedFiles(source_, config_));
  outputs_->Configure(config_);
  parts_.Configure(config_);
  // At the start, the command line has printed them.
  for (const std::string& warning : loaded.warnings) Log(LogLevel::kWarn, "config", warning);
  SaveConfig();
  return absl::OkStatus();
}

// The copy is the fallback if the file is invalid at the next start.
void Agent::SaveConfig() {
  const auto warn = [](const absl::Status& why) {
    Log(LogLevel::kWarn, "config",
        "cannot save a fallback copy of the configuration: an error in the file would keep the next agent "
        "from starting",
        {{"error", why}});
  };
  const auto save = [warn, source = source_, config = config_, environment = environment_] {
    if (const absl::Status kept = KeepAccepted(source, config, environment); !kept.ok()) warn(kept);
  };
  if (!config_worker()->Run(save))
    warn(absl::UnavailableError("the volume is busy; the next reload tries again"));
}

// ---- signals and shutdown ----

void Agent::OnSignal(int signal) {
  if (signal == SIGHUP) {
    if (running_) RequestReload("sighup", "SIGHUP");
    return;
  }
  const bool again = std::exchange(stopping_, true);
  if (!running_) return;  // WaitInBuild reports it
  if (again) return Exit(kExitForced);
  Shutdown();
}

void Agent::BeginShutdown(const std::string& message) {
  journal().Lifecycle("agent.stop", audit::Stage::kStarted, message);
  parts_.Leave();
}

void Agent::Exit(int code) {
  exit_code_ = code;
  loop_.Stop();
}

int Agent::Finish() {
  const bool parts_stopped = parts_.Stop();
  journal().Lifecycle("agent.stop",
                      exit_code_ == kExitStopped ? audit::Stage::kCompleted : audit::Stage::kFailed,
                      "the agent ends");
  journal().Close("the agent ended first");
  const bool outputs_stopped = outputs_->Stop();
  // A thread that hangs still uses what the destructors would free.
  if (!parts_stopped || !outputs_stopped) _exit(exit_code_);
  return exit_code_;
}

}  // namespace mainstay::agent
