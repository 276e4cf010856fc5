#include "agent/runtime/volume_growth.h"

#include <algorithm>
#include <chrono>
#include <mutex>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "agent/runtime/base/background_thread.h"
#include "agent/runtime/kube.h"
#include "agent/runtime/kube_pod_api.h"
#include "agent/runtime/volume_grower.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/base/wall_clock.h"
#include "lib/kube/client.h"

namespace mainstay::agent {
namespace {

constexpr Duration kMeasureInterval = std::chrono::seconds(5);
constexpr Duration kClaimTimeout = std::chrono::seconds(5);

std::vector<VolumeGrower> GrowersOf(const Config& config) {
  std::vector<VolumeGrower> out;
  const auto add = [&](const VolumeConfig& volume, const std::string& path) {
    if (volume.size == 0 && volume.limit == 0) return;
    GrowthRule rule = {.path = path,
                       .pod = config.kubernetes.pod,
                       .claim = absl::StrCat(volume.claim_template, "-", config.kubernetes.pod),
                       .size = volume.size,
                       .limit = volume.limit,
                       .growth = config.volumes.growth};
    for (const ExpectedMember& member : config.members)
      rule.other_claims.push_back(absl::StrCat(volume.claim_template, "-", member.name));
    out.emplace_back(std::move(rule));
  };
  add(config.volumes.data, DirName(DataDirOf(config)));
  add(config.volumes.wal, config.postgresql.wal_dir);
  return out;
}

absl::Status ClaimStatus(const kube::Result& result) {
  if (result.ok()) return absl::OkStatus();
  const kube::Error& error = result.error;
  if (error.reason == "NotFound") return absl::NotFoundError(error.message);
  if (error.reason == "Conflict") return absl::AbortedError(error.message);
  // The admission plugin PersistentVolumeClaimResize has no reason of its own.
  if (error.code == 403 && absl::StrContains(error.message, "must support resize"))
    return absl::UnimplementedError(error.message);
  return absl::UnavailableError(error.message);
}

}  // namespace

class VolumeGrowth::Thread final : public BackgroundThread, private VolumeApi {
 public:
  explicit Thread(std::function<void()> on_change) : on_change_(std::move(on_change)) {}

  void Configure(const Config& config) {
    {
      const std::lock_guard lock(shared_mutex_);
      next_config_ = std::make_unique<Config>(config);
    }
    Wake();
  }
  std::vector<std::string> Warnings() const {
    const std::lock_guard lock(shared_mutex_);
    return warnings_;
  }

 private:
  void Run() override {
    do {
      TakeConfig();
      std::vector<std::string> warnings;
      uint64_t total = 0;
      for (VolumeGrower& grower : growers_) {
        grower.Step(this, BootClock().Now(), UnixMillis());
        if (std::string warning = grower.Warning(); !warning.empty()) warnings.push_back(std::move(warning));
        total += grower.total_bytes();
      }
      const bool resized = std::exchange(total_, total) != total;
      if (Publish(warnings) || resized) on_change_();
    } while (Pause(growers_.empty() ? Duration(std::chrono::hours(24)) : kMeasureInterval));
  }

  void Interrupt() override {
    const std::lock_guard lock(shared_mutex_);
    if (client_ != nullptr) client_->Interrupt();
  }

  // New growers look at once, so `mainstay reload` also ends the wait after a refusal.
  void TakeConfig() {
    const std::lock_guard lock(shared_mutex_);
    if (next_config_ == nullptr) return;
    config_ = std::move(next_config_);
    growers_ = GrowersOf(*config_);
  }

  // Also closes the connection. Returns whether the warnings have changed.
  bool Publish(const std::vector<std::string>& warnings) {
    const std::lock_guard lock(shared_mutex_);
    client_.reset();
    for (const std::string& warning : warnings) {
      if (!stopping && std::find(warnings_.begin(), warnings_.end(), warning) == warnings_.end())
        Log(LogLevel::kWarn, "volume", warning);
    }
    return std::exchange(warnings_, warnings) != warnings;
  }

  absl::StatusOr<kube::Client*> Client() {
    if (stopping) return absl::CancelledError("the agent ends");
    if (client_ == nullptr) {
      MAINSTAY_ASSIGN_OR_RETURN(std::unique_ptr<kube::Client> client, BuildKubeClient(*config_));
      const std::lock_guard lock(shared_mutex_);
      client_ = std::move(client);
    }
    return client_.get();
  }

  static kube::Resource ClaimResource(const kube::Client& client, const std::string& name) {
    return {"", "v1", client.config().ns, "persistentvolumeclaims", name, ""};
  }
  static MonoTime Deadline() { return BootClock().Now() + kClaimTimeout; }

  DiskSpace Measure(const std::string& path) override { return VolumeSpace(path); }

  absl::StatusOr<kube::Claim> GetClaim(const std::string& name) override {
    MAINSTAY_ASSIGN_OR_RETURN(kube::Client* const client, Client());
    const kube::Result result = client->Get(ClaimResource(*client, name), {.deadline = Deadline()});
    if (!result.object.has_value()) return ClaimStatus(result);
    return kube::ParseClaim(*result.object);
  }

  absl::Status Resize(const kube::Claim& claim, uint64_t bytes, bool dry_run) override {
    MAINSTAY_ASSIGN_OR_RETURN(kube::Client* const client, Client());
    return ClaimStatus(client->Patch(ClaimResource(*client, claim.name), kube::PatchType::kMerge,
                                     kube::ResizePatch(claim, bytes, UnixMillis()),
                                     {.deadline = Deadline(), .dry_run = dry_run}));
  }

  void Report(const std::string& sentence) override {
    Log(LogLevel::kInfo, "volume", sentence);
    const absl::StatusOr<kube::Client*> client = Client();
    if (!config_->kubernetes.events || !client.ok()) return;
    KubePodApi pod(*client,
                   {.ns = (*client)->config().ns, .pod = config_->kubernetes.pod, .uid = config_->uid});
    if (const absl::Status posted = pod.PostEvent({"VolumeGrowing", sentence}, Deadline()); !posted.ok())
      Log(LogLevel::kWarn, "volume", "the Kubernetes Event could not be posted", {{"error", posted}});
  }

  const std::function<void()> on_change_;
  std::unique_ptr<Config> config_;
  std::vector<VolumeGrower> growers_;
  uint64_t total_ = 0;

  mutable std::mutex shared_mutex_;
  std::unique_ptr<Config> next_config_;
  std::unique_ptr<kube::Client> client_;  // only this thread changes it
  std::vector<std::string> warnings_;
};

void VolumeGrowth::Configure(const Config& config) {
  if (thread_ != nullptr) return thread_->Configure(config);
  if (GrowersOf(config).empty()) return;
  thread_ = std::make_shared<Thread>(on_change_);
  thread_->Configure(config);
  BackgroundThread::Start(thread_, "volume-growth", /*nice=*/0);
}

bool VolumeGrowth::Stop(Duration timeout) { return thread_ == nullptr || thread_->Stop(timeout); }

std::vector<std::string> VolumeGrowth::Warnings() const {
  return thread_ == nullptr ? std::vector<std::string>() : thread_->Warnings();
}

}  // namespace mainstay::agent
