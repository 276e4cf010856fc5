#include "agent/runtime/pool_labels.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <vector>

#include "absl/strings/str_cat.h"
#include "agent/runtime/base/background_thread.h"
#include "agent/runtime/kube.h"
#include "agent/runtime/kube_pod_api.h"
#include "lib/base/backoff.h"
#include "lib/base/log.h"
#include "lib/base/result.h"
#include "lib/kube/client.h"

namespace mainstay::agent {
namespace {

constexpr Duration kPoolPollInterval = std::chrono::milliseconds(250);
constexpr Duration kPoolLabelTimeout = std::chrono::seconds(2);
constexpr std::array kPoolPodInfixes = {"-pool-", "-pool-session-", "-pool-ro-"};
using PoolCounts = std::array<uint32_t, kPoolPodInfixes.size()>;

}  // namespace

absl::Status PoolLabeler::Select(const std::string& name, bool selected, MonoTime now) {
  Pod& pod = pods_[name];
  if (pod.selected == selected && now < pod.checked + kRecheckInterval) return absl::OkStatus();
  pod.selected.reset();
  const absl::StatusOr<std::string> found = api_->GetRole(name, BootClock().Now() + kPoolLabelTimeout);
  if (!found.ok() && !absl::IsNotFound(found.status())) return found.status();
  if (const std::string wanted = selected ? "true" : "false"; found.ok() && *found != wanted) {
    MAINSTAY_RETURN_IF_ERROR(api_->SetRole(name, wanted, BootClock().Now() + kPoolLabelTimeout));
    Log(LogLevel::kInfo, "kubernetes",
        selected ? "a pool's pod is in its Service again"
                 : "a silent pool's pod was taken out of its Service",
        {{"pod", name}});
  }
  pod.selected = selected;
  pod.exists = found.ok();
  pod.checked = now;
  return absl::OkStatus();
}

absl::Status PoolLabeler::Step(const PoolHealths& pods, MonoTime now) {
  // Another member may be primary meanwhile, and change the labels.
  if (std::ranges::all_of(pods, [](const auto& pod) { return pod.second == PoolHealth::kAbsent; })) {
    pods_.clear();
    return absl::OkStatus();
  }
  absl::Status status;
  bool one_serves = false;
  std::vector<std::string> dead;
  for (const auto& [name, health] : pods) {
    Pod& pod = pods_[name];
    pod.absent_since = health == PoolHealth::kAbsent ? std::min(pod.absent_since, now) : MonoTime::Never();
    if (health == PoolHealth::kAlive || health == PoolHealth::kServing) {
      status.Update(Select(name, true, now));
      one_serves = one_serves || (health == PoolHealth::kServing && pod.selected == true && pod.exists);
    } else if (health == PoolHealth::kSilent || now >= pod.absent_since + kAbsenceLimit) {
      dead.push_back(name);
    }
  }
  if (!one_serves) return status;
  for (const std::string& name : dead) status.Update(Select(name, false, now));
  return status;
}

class PoolLabels::Thread final : public BackgroundThread {
 public:
  Thread(std::unique_ptr<kube::Client> client, std::string cluster, std::function<PoolHealths()> connected)
      : client_(std::move(client)), cluster_(std::move(cluster)), connected_(std::move(connected)) {}

  void SetCounts(const PoolCounts& counts) {
    std::ranges::copy(counts, counts_.begin());
    Wake();
  }

 private:
  void Run() override {
    KubePodApi api(client_.get(), {.ns = client_->config().ns, .role_label = "mainstay.io/serving"});
    std::vector<PoolLabeler> labelers(counts_.size(), PoolLabeler(&api));
    LogLimiter limiter(std::chrono::minutes(1));
    Backoff backoff(kPoolPollInterval, std::chrono::seconds(5));
    for (Duration delay = kPoolPollInterval; Pause(delay);) {
      const MonoTime now = BootClock().Now();
      const PoolHealths connected = connected_();
      absl::Status status;
      for (size_t kind = 0; kind < labelers.size(); ++kind)
        status.Update(labelers[kind].Step(Pods(kind, connected), now));
      if (status.ok()) {
        backoff.Reset();
        const bool any = std::ranges::any_of(counts_, [](const auto& count) { return count > 0; });
        delay = any ? kPoolPollInterval : Duration(std::chrono::hours(24));
        continue;
      }
      delay = backoff.NextDelay();
      if (uint64_t held = 0; !stopping && limiter.Allow(now, &held)) {
        Log(LogLevel::kWarn, "kubernetes", "the label of a pool's pod could not be updated; trying again",
            {{"error", status}, {"held_back", held}});
      }
    }
  }
  void Interrupt() override { client_->Interrupt(); }

  PoolHealths Pods(size_t kind, const PoolHealths& connected) const {
    PoolHealths pods;
    for (uint32_t i = 0; i < counts_[kind]; ++i) {
      const std::string name = absl::StrCat(cluster_, kPoolPodInfixes[kind], i);
      pods[name] = connected.contains(name) ? connected.at(name) : PoolHealth::kAbsent;
    }
    return pods;
  }

  const std::unique_ptr<kube::Client> client_;
  const std::string cluster_;
  const std::function<PoolHealths()> connected_;
  std::array<std::atomic<uint32_t>, kPoolPodInfixes.size()> counts_{};
};

void PoolLabels::Configure(const Config& config) {
  const bool has_pool = config.lock != LockKind::kFile && !config.postgresql.pool_password_file.empty();
  if (thread_ == nullptr) {
    if (!has_pool) return;
    absl::StatusOr<std::unique_ptr<kube::Client>> client = BuildKubeClient(config);
    if (!client.ok()) {
      return Log(LogLevel::kWarn, "kubernetes", "the pool's pods are not labelled until the next reload",
                 {{"error", client.status()}});
    }
    thread_ = std::make_shared<Thread>(*std::move(client), config.cluster, connected_);
    BackgroundThread::Start(thread_, "pool-labels", /*nice=*/0);
  }
  const PostgresqlConfig& p = config.postgresql;
  thread_->SetCounts(has_pool ? PoolCounts{p.pools, p.session_pools, p.replica_pools} : PoolCounts{});
}

bool PoolLabels::Stop(Duration timeout) { return thread_ == nullptr || thread_->Stop(timeout); }

}  // namespace mainstay::agent
