#include "lib/rpc/health.h"

#include <grpcpp/alarm.h>

#include <algorithm>
#include <map>
#include <mutex>
#include <utility>

#include "lib/base/log.h"
#include "lib/rpc/channel.h"

namespace mainstay::rpc {
namespace {

constexpr Duration kStallCheckInterval = std::chrono::seconds(1);  // whether a stall is over

}  // namespace

struct Health::State : std::enable_shared_from_this<State> {
  State(grpc::HealthCheckServiceInterface* to, std::function<MonoTime()> of, Duration after)
      : service(to), turned_at(std::move(of)), stalled_after(after) {}

  void CheckStallLocked() {
    const MonoTime now = BootClock().Now();
    // Count from the server's start at the earliest: the loop does not run while the agent waits for its
    // volume.
    const MonoTime turned = std::max(turned_at(), made_at);
    const bool stands = now - turned > stalled_after;
    if (std::exchange(stalled, stands) != stands) {
      if (stands) {
        Log(LogLevel::kError, "agent", "the main loop is stalled: the health service reports not serving",
            {{"since", now - turned}});
      } else {
        Log(LogLevel::kInfo, "agent", "the main loop is running again");
      }
      for (const auto& [name, serving] : requested) service->SetServingStatus(name, serving && !stalled);
    }
  }

  void Arm() {
    const MonoTime now = BootClock().Now();
    const MonoTime due = std::max(turned_at(), made_at) + stalled_after;
    const Duration wait = stalled ? kStallCheckInterval : std::clamp(due - now, Duration(), stalled_after);
    // Use a new alarm each time: this may run in the old alarm's callback.
    alarm = std::make_unique<grpc::Alarm>();
    alarm->Set(DeadlineIn(wait + std::chrono::milliseconds(1)), [weak = weak_from_this()](bool ok) {
      if (const auto self = weak.lock(); ok && self != nullptr) self->Ring();
    });
  }

  void Ring() {
    std::lock_guard lock(mu);
    if (ended) return;
    CheckStallLocked();
    Arm();
  }

  grpc::HealthCheckServiceInterface* const service;
  const std::function<MonoTime()> turned_at;
  const Duration stalled_after;
  const MonoTime made_at = BootClock().Now();
  std::mutex mu;
  bool ended = false;
  bool stalled = false;
  std::map<std::string, bool> requested;
  std::unique_ptr<grpc::Alarm> alarm;
};

Health::Health(grpc::HealthCheckServiceInterface* service, std::function<MonoTime()> turned_at,
               Duration stalled_after)
    : state_(std::make_shared<State>(service, std::move(turned_at), stalled_after)) {
  std::lock_guard lock(state_->mu);
  state_->Arm();
}

Health::~Health() {
  std::unique_ptr<grpc::Alarm> last;
  {
    std::lock_guard lock(state_->mu);
    state_->ended = true;
    last = std::move(state_->alarm);  // destroyed (and so cancelled) without the mutex
  }
}

void Health::Set(const std::string& name, bool serving) {
  std::lock_guard lock(state_->mu);
  state_->CheckStallLocked();  // usually called by the loop, which ends a stall
  const auto [it, fresh] = state_->requested.emplace(name, serving);
  if (!fresh && std::exchange(it->second, serving) == serving) return;
  state_->service->SetServingStatus(name, serving && !state_->stalled);
}

}  // namespace mainstay::rpc
