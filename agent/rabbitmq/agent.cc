#include "agent/rabbitmq/agent.h"

#include <csignal>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "agent/config/accepted.h"
#include "agent/config/config_warnings.h"
#include "agent/config/watch.h"
#include "agent/http/api_servers.h"
#include "agent/rabbitmq/clustered_node.h"
#include "agent/rabbitmq/definitions_loader.h"
#include "agent/rabbitmq/definitions_manager.h"
#include "agent/rabbitmq/forwarder.h"
#include "agent/rabbitmq/node/agent_api.h"
#include "agent/rabbitmq/node/node.h"
#include "agent/rabbitmq/node/standalone_node.h"
#include "agent/rabbitmq/node/view.h"
#include "agent/rabbitmq/pod.h"
#include "agent/rabbitmq/settings_validator.h"
#include "agent/runtime/base/asio_loop.h"
#include "agent/runtime/base/memory_trim.h"
#include "agent/runtime/base/setting_origin.h"
#include "agent/runtime/base/worker.h"
#include "agent/runtime/fence_keeper.h"
#include "agent/runtime/kube.h"
#include "agent/runtime/outputs.h"
#include "agent/sidecar/process.h"
#include "agent/sidecar/reload.h"
#include "agent/sidecar/resource_watch.h"
#include "agent/sidecar/shutdown.h"
#include "lib/audit/rabbit_log.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/random.h"
#include "lib/base/result.h"
#include "lib/kube/config.h"
#include "lib/rabbitmq/metrics/detail_pages.h"
#include "lib/rabbitmq/metrics/relay.h"

#ifndef MAINSTAY_VERSION
#define MAINSTAY_VERSION "0"
#endif

namespace mainstay::agent {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kShowEvery = seconds(10);  // refreshes ages in an otherwise unchanged status
constexpr size_t kMaxCertificate = 256 * 1024;
constexpr size_t kLargestPage = 10 << 20;  // the plugin's per-queue metrics plus ours

rabbitmq::Settings SettingsOf(const Config& config) {
  return {config.rabbitmq.parameters, config.rabbitmq.plugins};
}

// Owns all parts of the agent. Members are destroyed in reverse order, so callers are declared after callees.
class RabbitAgent {
 public:
  explicit RabbitAgent(const SidecarOptions& options)
      : options_(options),
        config_(options.config),
        config_watch_(WatchedFiles(options.source, options.config)),
        nonce_(RandomHex(4)),
        refused_(options.refused),
        origins_(options.origins) {}

  absl::Status Build();
  absl::Status BuildMaintenance(const std::shared_ptr<rpc::TlsFiles>& tls);
  int Run();

 private:
  ApiExtras Extras();
  void OnSignal(int signal);
  void Changed();
  void Show();
  void Submit(const rpc::AdminCommand& command, std::function<void(rpc::AdminAnswer)> done);
  std::string Reload();
  int Finish();

  void StartFailed(int times, const std::string& why);
  void CheckResources();

  const SidecarOptions options_;
  Config config_;
  ConfigWatch config_watch_;
  AsioLoop loop_;
  const std::string nonce_;
  std::string refused_;                         // why the configuration file was rejected; "": it is active
  std::map<std::string, std::string> origins_;  // where each setting was read
  std::unique_ptr<Outputs> outputs_;
  std::unique_ptr<AgentJournal> journal_;
  std::unique_ptr<FenceKeeper> shim_;
  std::unique_ptr<Node> node_;
  std::unique_ptr<Maintenance> maintenance_;
  std::unique_ptr<DefinitionsManager> definitions_manager_;
  std::unique_ptr<DefinitionsLoader> loader_;
  std::shared_ptr<rabbitmq::SettingsGuard> settings_;
  std::unique_ptr<SettingsValidator> validator_;
  std::shared_ptr<rpc::TlsFiles> tls_;       // null: without TLS
  ThreadWorker volume_worker_{"volume", 4};  // also posts Kubernetes Events
  std::vector<std::string> dangers_;
  std::vector<std::string> not_reloaded_;  // changed settings that need a new agent
  DiskSpace room_;
  std::unique_ptr<RabbitmqApi> api_;
  std::unique_ptr<BrokerForwarder> forwarder_;
  std::unique_ptr<ApiServers> api_servers_;
  std::string shown_key_;
  MonoTime shown_at_, started_at_;
  std::string home_;  // HomeOf
  bool ending_ = false;
  int code_ = kExitStopped;
};

// Without other members there is nothing to agree on, and no lock is needed.
absl::Status RabbitAgent::BuildMaintenance(const std::shared_ptr<rpc::TlsFiles>& tls) {
  if (config_.members.empty()) {
    maintenance_ = std::make_unique<StandaloneNode>(&loop_);
    return absl::OkStatus();
  }
  ClusteredNode::Parts parts;
  parts.loop = &loop_;
  parts.audit = outputs_->audit();
  MAINSTAY_ASSIGN_OR_RETURN(parts.stores, BuildMaintenanceStores(config_));
  home_ = HomeOf(config_, parts.stores.kube.get());
  parts.peers =
      std::make_unique<PeerFacts>(config_.cluster, home_, config_.name, ConfiguredPeers(config_), tls);
  parts.decided = [this](const std::string& row, const std::string& sentence) {
    journal_->Note(row, sentence, 0);
  };
  maintenance_ = std::make_unique<ClusteredNode>(config_, std::move(parts));
  return absl::OkStatus();
}

absl::Status RabbitAgent::Build() {
  if (const auto pod = kube::LoadConfig(""); pod.ok())
    MAINSTAY_RETURN_IF_ERROR(CheckNodeIsOfPod(config_.rabbitmq.node, pod->ns));
  loop_.HandleSignals([this](int signal) { OnSignal(signal); });
  started_at_ = loop_.Now();
  outputs_ =
      std::make_unique<Outputs>(config_, nonce_, [] { return std::make_unique<audit::RabbitLogParser>(); });
  journal_ = std::make_unique<AgentJournal>(outputs_->audit());
  shim_ = std::make_unique<FenceKeeper>(&loop_, config_.shim_socket);
  settings_ = std::make_shared<rabbitmq::SettingsGuard>(config_.rabbitmq.data_dir + ".settings.json",
                                                        SettingsOf(config_));
  Node::Parts parts;
  parts.loop = &loop_;
  parts.settings = settings_;
  if (outputs_->database_log() != nullptr) {
    parts.words = std::make_shared<BootOutput>();
    outputs_->WatchLog([words = parts.words](const audit::DatabaseLine& line) { words->Add(line); });
  }
  parts.start_failed = [this](int times, const std::string& why) { StartFailed(times, why); };
  parts.audit = outputs_->audit();
  parts.journal = journal_.get();
  parts.changed = [this] { Changed(); };
  parts.ending = [this] { maintenance_->OnEnding([this] { shim_->Shutdown(); }); };
  node_ = std::make_unique<Node>(config_, parts);
  validator_ = std::make_unique<SettingsValidator>(config_, &loop_, settings_, [this] { Show(); });
  MAINSTAY_ASSIGN_OR_RETURN(const std::shared_ptr<rpc::TlsFiles> tls, OpenTls(config_));
  tls_ = tls;
  MAINSTAY_RETURN_IF_ERROR(BuildMaintenance(tls));
  definitions_manager_ = std::make_unique<DefinitionsManager>(
      config_, DefinitionsManager::Parts{&loop_, outputs_->audit(), node_.get(),
                                         [this] { return maintenance_->Leads(); }, [this] { Show(); }});
  loader_ = std::make_unique<DefinitionsLoader>(
      config_,
      DefinitionsLoader::Parts{&loop_, outputs_->audit(), node_.get(), [this] { Show(); },
                               [config = config_](const std::string& reason, const std::string& note) {
                                 PostPodEvent(config, reason, note);
                               }});
  api_ = std::make_unique<RabbitmqApi>(
      &loop_, [this] { return loop_.turned_at(); },
      [this](const rpc::AdminCommand& command, std::function<void(rpc::AdminAnswer)> done) {
        Submit(command, std::move(done));
      },
      [this] { return maintenance_->Facts(); });
  forwarder_ = std::make_unique<BrokerForwarder>(config_, outputs_->database_log());
  MAINSTAY_ASSIGN_OR_RETURN(
      api_servers_, ApiServers::Start(loop_.io(), config_, api_.get(), nullptr, outputs_->audit(), tls,
                                      forwarder_->scraper(), Extras()));
  return absl::OkStatus();
}

ApiExtras RabbitAgent::Extras() {
  ApiExtras extras;
  extras.scrape_patience = rabbitmq::Relay::kPatience;
  extras.largest_answer = kLargestPage;
  extras.home = home_;
  extras.source = options_.source;
  extras.environment = options_.environment;
  extras.families = [this](const rpc::StatusView&, MonoTime, metrics::Writer& w) {
    node_->WriteMetrics(w);
    forwarder_->WriteMetrics(w);
    maintenance_->WriteMetrics(w);
    definitions_manager_->WriteMetrics(w);
  };
  extras.pages = [this](const http::Request& request, const http::Reply& reply) {
    if (!rabbitmq::DetailPages::Takes(request.path)) return false;
    forwarder_->pages()->Answer(request, loop_.Now(), reply);
    return true;
  };
  return extras;
}

int RabbitAgent::Run() {
  journal_->Lifecycle("agent.start", audit::Stage::kCompleted,
                      "agent of " + config_.name + " in cluster " + config_.cluster + ": gRPC " +
                          api_servers_->grpc_address() + ", HTTP " + api_servers_->http_address() +
                          ", broker " + config_.rabbitmq.node);
  outputs_->Start();
  forwarder_->Start();
  maintenance_->Begin(node_.get());
  loader_->Begin();
  node_->Begin();
  shim_->Connect(node_.get(), [](uint64_t) {});
  api_servers_->SetServing(true);
  KeepMemorySmall(&loop_);
  if (refused_.empty()) SaveAcceptedConfig(options_.source, config_, options_.environment);
  WatchConfigFiles(&loop_, &config_watch_, [this] { Reload(); });
  CheckResources();
  loop_.Run();
  return Finish();
}

// ---- status ----

void RabbitAgent::Changed() {
  maintenance_->OnNode(*node_->View());
  definitions_manager_->OnNode();
  loader_->OnNode();
  validator_->OnNode(*node_->View());
  const std::string key = absl::StrCat(ViewKey(*node_->View()), maintenance_->ShownKey(),
                                       forwarder_->Warnings(*node_->View()).size());
  if (key == shown_key_ && loop_.Now() - shown_at_ < kShowEvery) return;
  shown_key_ = key;
  Show();
}

void RabbitAgent::Show() {
  const std::shared_ptr<const NodeView> node = node_->View();
  rpc::StatusView view = ShowMember(config_, *node, loop_.Now());
  view.identity = MemberIdentity(config_, nonce_);
  view.agent_version = MAINSTAY_VERSION;
  rpc::BrokerView broker = ShowBroker(*node, config_.rabbitmq.node);
  definitions_manager_->Fill(&broker);
  view.broker = std::make_shared<const rpc::BrokerView>(std::move(broker));
  for (std::string& r : definitions_manager_->Risks()) view.risks.push_back(std::move(r));
  for (std::string& w : forwarder_->Warnings(*node)) view.warnings.push_back(std::move(w));
  for (std::string& w : loader_->Warnings()) view.warnings.push_back(std::move(w));
  for (const std::string& problem : settings_->Problems())
    view.warnings.push_back(WithSettingOrigin(problem, origins_) + ".");
  for (const std::string& doubt : ConfigWarnings(config_))
    view.warnings.push_back(WithSettingOrigin(doubt, origins_));
  view.warnings.insert(view.warnings.end(), dangers_.begin(), dangers_.end());
  view.database.pending_restart = node_->PendingSettings();
  view.disk_total = room_.total;
  view.disk_free = room_.free;
  view.decisions.assign(journal_->decisions().begin(), journal_->decisions().end());
  if (!refused_.empty()) view.warnings.push_back(RefusedWarning(refused_));
  if (!not_reloaded_.empty())
    view.risks.push_back(absl::StrCat("the agent must be restarted for the change of ",
                                      absl::StrJoin(not_reloaded_, ", "), " (the broker keeps running)"));
  view.started_at = started_at_;
  maintenance_->FillStatus(&view);
  shown_at_ = loop_.Now();
  api_->Put(std::move(view));
}

// ---- warnings ----

void RabbitAgent::StartFailed(int times, const std::string& why) {
  const std::string sentence = absl::StrCat(
      "the broker ended ", times == 1 ? "" : absl::StrCat(times, " times "), "before it was ready: ", why);
  journal_->Note("start_failed", sentence, 0);
  // Post an Event for failure 1, 2, 4, 8, ...
  if ((times & (times - 1)) == 0)
    volume_worker_.Run([config = config_, sentence] { PostPodEvent(config, "OperationFailed", sentence); });
}

void RabbitAgent::CheckResources() {
  const auto file = config_.rabbitmq.parameters.find("ssl_options.certfile");
  const std::string certificate = file == config_.rabbitmq.parameters.end() ? "" : file->second;
  agent::CheckResources(&loop_, &volume_worker_,
                        {config_.rabbitmq.data_dir, tls_,
                         // Only if the agent can read the broker's file.
                         [certificate] { return ReadFile(certificate, kMaxCertificate).value_or(""); }},
                        [this](std::vector<std::string> dangers, const DiskSpace& room) {
                          room_ = room;
                          dangers_ = std::move(dangers);
                        });
  loop_.At(loop_.Now() + kResourceCheckInterval, [this] { CheckResources(); });
}

// ---- admin requests ----

void RabbitAgent::Submit(const rpc::AdminCommand& command, std::function<void(rpc::AdminAnswer)> done) {
  if (command.verb == rpc::AdminVerb::kBroker) return definitions_manager_->Submit(command, std::move(done));
  if (command.verb != rpc::AdminVerb::kReload) {
    // Publish first, so that a status query after the answer shows the request.
    return maintenance_->Submit(command, [this, done = std::move(done)](rpc::AdminAnswer answer) {
      Show();
      done(std::move(answer));
    });
  }
  const std::string problem = Reload();
  done({problem.empty() ? election::AdminStatus::kDone : election::AdminStatus::kFailed,
        problem.empty() ? "the configuration is in force" : problem});
}

std::string RabbitAgent::Reload() {
  const absl::StatusOr<Reloaded> next = ReloadConfig(options_, &config_, api_servers_.get(), &config_watch_);
  if (!next.ok()) {
    refused_ = std::string(next.status().message());
    journal_->ConfigReloaded(refused_, false);
    return refused_;
  }
  refused_.clear();
  not_reloaded_.clear();
  for (const ConfigChange::Item& item : next->change.items)
    if (!item.reloadable) not_reloaded_.push_back(item.path);
  outputs_->Configure(config_);
  forwarder_->Configure(config_);
  node_->Configure(config_);
  settings_->Configure(SettingsOf(config_));
  origins_ = next->loaded.origin;
  LogWarnings(next->loaded);
  maintenance_->Configure(config_);
  journal_->ConfigReloaded(next->change.ToString(), true);
  SaveAcceptedConfig(options_.source, config_, options_.environment);
  return "";
}

// ---- signals and the end ----

void RabbitAgent::OnSignal(int signal) {
  if (signal == SIGHUP) {
    Reload();
    return;
  }
  if (ending_) code_ = kExitForced;
  if (!ending_) {
    journal_->Lifecycle("agent.stop", audit::Stage::kStarted,
                        "agent shutting down; the broker keeps running");
    if (api_servers_ != nullptr) api_servers_->SetServing(false);
  }
  ending_ = true;
  loop_.Stop();
}

int RabbitAgent::Finish() {
  api_servers_.reset();  // no more calls from outside
  bool all = definitions_manager_->End(seconds(1));
  all = loader_->End(seconds(1)) && all;
  all = validator_->End(seconds(1)) && all;
  all = volume_worker_.Stop(seconds(1)) && all;
  all = maintenance_->End(seconds(1)) && all;
  all = node_->End(seconds(1)) && all;
  all = shim_->Stop(seconds(1)) && all;
  all = forwarder_->Stop(seconds(1)) && all;
  return FinishShutdown(journal_.get(), outputs_.get(), code_, all);
}

}  // namespace

int RunRabbitAgent(const SidecarOptions& options) {
  Harden();
  SetLog(options.config);
  RabbitAgent agent(options);
  const absl::Status built = agent.Build();
  if (!built.ok()) {
    Log(mainstay::LogLevel::kError, "agent", "cannot start", {{"error", built}});
    return kExitCannotStart;
  }
  return agent.Run();
}

}  // namespace mainstay::agent
