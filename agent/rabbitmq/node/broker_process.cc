#include "agent/rabbitmq/node/broker_process.h"

#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "absl/strings/str_cat.h"
#include "agent/config/rabbitmq_definitions.h"
#include "agent/rabbitmq/node/audit_vhost.h"
#include "agent/rabbitmq/node/tls_copy.h"
#include "lib/base/file.h"
#include "lib/base/result.h"
#include "lib/rabbitmq/cluster/disk.h"
#include "lib/rabbitmq/erlang/cookie.h"

namespace mainstay::agent {

using std::chrono::seconds;

std::string AccessLogOf(const Config& config) {
  const RabbitmqConfig& c = config.rabbitmq;
  const bool management = std::count(c.plugins.begin(), c.plugins.end(), "rabbitmq_management") > 0;
  const bool own = c.parameters.count("management.http_log_dir") > 0;
  return management && !own && config.database_log.enabled ? rabbitmq::AccessLogPath(c.data_dir) : "";
}

std::string RestoreNoteOf(const RabbitmqConfig& config) { return config.data_dir + ".restore"; }

absl::Status NoteRestore(const RabbitmqConfig& config, const rabbitmq::StartPlan& plan, bool restores) {
  const absl::StatusOr<bool> has_data = rabbitmq::cluster::HasBrokerData(config.data_dir);
  if (has_data.value_or(true)) return restores ? has_data.status() : absl::OkStatus();
  const std::string note = RestoreNoteOf(config);
  if (restores && plan.join.empty()) return AtomicWriteFile(note, "");
  return unlink(note.c_str()) == 0 || errno == ENOENT ? absl::OkStatus()
                                                      : ErrnoStatus(errno, "removing", note);
}

namespace {

constexpr Duration kExecuted = seconds(10);  // until the program runs
constexpr Duration kKilled = seconds(5);

rabbitmq::ConfInput InputOf(const Config& config) {
  const RabbitmqConfig& c = config.rabbitmq;
  rabbitmq::ConfInput in;
  in.cluster = config.cluster;
  in.node = c.node;
  in.bind = c.bind;
  in.port = c.port;
  in.prometheus_port = c.prometheus_port;
  in.access_log = AccessLogOf(config);
  in.definitions_without_vhost = DefinitionsWithoutVhost(config);
  in.distribution.ipv6 = c.ipv6;
  in.tls = {.bind = c.tls_bind, .port = c.tls_port, .required = c.tls.required, .ipv6 = c.ipv6};
  return in;
}

// Size of the volume that holds `dir`; 0: unknown.
uint64_t VolumeBytes(const std::string& dir) {
  struct statvfs fs {};
  return statvfs(dir.c_str(), &fs) == 0 ? static_cast<uint64_t>(fs.f_blocks) * fs.f_frsize : 0;
}

absl::Status WriteFiles(const RabbitmqConfig& c, rabbitmq::ConfInput conf, const rabbitmq::StartPlan& plan) {
  // At each start: the volume may have grown.
  conf.volume_bytes = VolumeBytes(DirName(c.data_dir));
  // Copy the cookie to the server's home. Erlang refuses a cookie file that others can read.
  MAINSTAY_ASSIGN_OR_RETURN(const std::string cookie, erlang::ReadCookie(c.cookie_file));
  MAINSTAY_RETURN_IF_ERROR(AtomicWriteFile(rabbitmq::CookiePath(c.data_dir), cookie, {.mode = 0400}));
  // Mode 0600: parameters may contain secrets (LDAP, the default user's password).
  MAINSTAY_RETURN_IF_ERROR(
      AtomicWriteFile(rabbitmq::ConfPath(c.data_dir), rabbitmq::BuildConf(conf, plan), {.mode = 0600}));
  return AtomicWriteFile(rabbitmq::PluginsPath(c.data_dir), rabbitmq::BuildPlugins(conf.plugins),
                         {.mode = 0600});
}

absl::Status StopOrKill(shim::Client* shim, Duration patience) {
  const absl::Status stopped = shim->Stop(BootClock().Now() + patience).status();
  if (stopped.ok() || absl::IsCancelled(stopped)) return stopped;
  return shim->Kill(BootClock().Now() + kKilled);
}

}  // namespace

BrokerProcess::BrokerProcess(Loop* loop, const Config& config,
                             std::shared_ptr<rabbitmq::SettingsGuard> settings, audit::Log* log)
    : loop_(loop),
      config_(config.rabbitmq),
      restores_(!config.restore.cluster.empty()),
      conf_(InputOf(config)),
      settings_(std::move(settings)),
      log_(log),
      shim_(std::make_shared<shim::Client>(config.shim_socket)),
      worker_("broker", 2) {}

void BrokerProcess::Run(const char* action, std::string msg, std::function<absl::Status()> job, Done done) {
  if (busy_) return done(absl::FailedPreconditionError("the node is being started or stopped"));
  busy_ = true;
  audit::Event event;
  event.action = action;
  event.msg = std::move(msg);
  event.stage = audit::Stage::kStarted;
  if (log_ != nullptr) event.id = log_->Write(event);
  const MonoTime began = loop_->Now();
  auto ended = [this, event, began, done](const absl::Status& status) mutable {
    busy_ = false;
    event.took = loop_->Now() - began;
    event.stage = status.ok() ? audit::Stage::kCompleted : audit::Stage::kFailed;
    event.outcome = status.ok() ? audit::Outcome::kSuccess : audit::Outcome::kFailure;
    if (!status.ok()) {
      event.level = "error";
      event.error = audit::Problem{absl::StatusCodeToString(status.code()), std::string(status.message())};
    }
    if (log_ != nullptr) log_->Write(event);
    done(status);
  };
  const bool queued = worker_.Run([loop = loop_, job = std::move(job), ended]() mutable {
    loop->Post([ended, status = job()]() mutable { ended(status); });
  });
  if (!queued) ended(absl::ResourceExhaustedError("the worker is busy"));
}

void BrokerProcess::Start(const rabbitmq::StartPlan& plan, Done done) {
  Run(
      "broker.start", absl::StrCat("start ", config_.node),
      [shim = shim_, config = config_, conf = conf_, settings = settings_, restores = restores_,
       plan]() mutable -> absl::Status {
        rabbitmq::Settings now = settings->Starting();
        conf.parameters = std::move(now.parameters);
        conf.plugins = std::move(now.plugins);
        KeepVhostDeleted(config, &conf);
        MAINSTAY_ASSIGN_OR_RETURN(const shim::State state, shim->GetState(BootClock().Now() + kExecuted));
        // The files must stay true of a running broker.
        if (state.running()) return absl::FailedPreconditionError("the broker is already running");
        MAINSTAY_RETURN_IF_ERROR(rabbitmq::cluster::CheckNoDataNearby(config.data_dir));
        MAINSTAY_RETURN_IF_ERROR(PrepareTransport(config, plan, state.flags, &conf));
        MAINSTAY_RETURN_IF_ERROR(WriteFiles(config, conf, plan));
        MAINSTAY_RETURN_IF_ERROR(NoteRestore(config, plan, restores));
        return shim->Start(shim::StartKind::kStandby, 0, BootClock().Now() + kExecuted).status();
      },
      std::move(done));
}

rabbitmq::ConfInput BrokerProcess::NextConf() const {
  rabbitmq::ConfInput next = conf_;
  next.parameters = settings_->Active().parameters;
  return next;
}

void BrokerProcess::Stop(Duration patience, Done done) {
  Run(
      "broker.stop", absl::StrCat("stop ", config_.node),
      [shim = shim_, patience] { return StopOrKill(shim.get(), patience); }, std::move(done));
}

bool BrokerProcess::End(Duration patience) {
  shim_->Cancel();
  return worker_.Stop(patience);
}

}  // namespace mainstay::agent
