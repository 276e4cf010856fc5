#include "agent/coordinator/pod_finder.h"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "agent/coordinator/finder.h"
#include "agent/runtime/base/worker.h"
#include "lib/base/backoff.h"
#include "lib/base/log.h"
#include "lib/kube/client.h"

namespace mainstay::agent {
namespace {

constexpr Duration kPodCall = std::chrono::seconds(10);  // a page of a list, the beginning of a watch
constexpr Duration kFirstPause = std::chrono::milliseconds(250);
constexpr Duration kMaxPause = std::chrono::seconds(30);
constexpr int64_t kPage = 40;  // pods per page; a response is limited to 2 MiB

const Json* FieldOf(const Json& object, const char* key) {
  const auto it = object.is_object() ? object.find(key) : object.end();
  return it == object.end() ? nullptr : &*it;
}

// The container port named kAgentPort, in any container; 0: none.
int64_t AgentPortOf(const Json& spec) {
  for (const char* kind : {"initContainers", "containers"}) {
    const Json* containers = FieldOf(spec, kind);
    if (containers == nullptr || !containers->is_array()) continue;
    for (const Json& container : *containers) {
      const Json* ports = FieldOf(container, "ports");
      if (ports == nullptr || !ports->is_array()) continue;
      for (const Json& port : *ports) {
        const Json* name = FieldOf(port, "name");
        const Json* number = FieldOf(port, "containerPort");
        if (name != nullptr && *name == kAgentPort && number != nullptr && number->is_number_integer())
          return number->get<int64_t>();
      }
    }
  }
  return 0;
}

std::string TextOf(const Json* value) {
  return value != nullptr && value->is_string() ? value->get<std::string>() : "";
}

}  // namespace

std::optional<PodAgent> ReadPod(const Json& pod) {
  const Json* spec = FieldOf(pod, "spec");
  const Json* status = FieldOf(pod, "status");
  if (spec == nullptr || status == nullptr) return std::nullopt;
  PodAgent out;
  out.ns = kube::MetaText(pod, "namespace");
  out.pod = kube::MetaText(pod, "name");
  out.cluster = kube::TextAt(pod, "metadata", "labels", kClusterLabel);
  const std::string ip = TextOf(FieldOf(*status, "podIP"));
  const std::string phase = TextOf(FieldOf(*status, "phase"));
  const int64_t port = AgentPortOf(*spec);
  if (out.pod.empty() || out.cluster.empty() || ip.empty() || port <= 0 || port > 65535) return std::nullopt;
  if (phase == "Succeeded" || phase == "Failed") return std::nullopt;  // its IP may have been reused
  out.address = absl::StrContains(ip, ":") ? absl::StrCat("[", ip, "]:", port) : absl::StrCat(ip, ":", port);
  return out;
}

class PodFinder::Watcher {
 public:
  Watcher(PodFinder* finder, std::string ns)
      : finder_(finder),
        alive_(finder->alive_),
        loop_(finder->loop_),
        client_(finder->client_),
        ns_(std::move(ns)),
        selector_{.field = "", .label = finder->options_.selector},
        pods_{.group = "", .version = "v1", .ns = ns_, .plural = "pods", .name = "", .subresource = ""} {}

  void Start() {
    worker_.Run([this] { Run(); });
  }
  bool Stop(Duration patience) {
    {
      const std::lock_guard lock(mu_);
      stopping_ = true;
      if (watch_ != nullptr) watch_->Interrupt();
      wake_.notify_all();
    }
    client_->Interrupt();
    return worker_.Stop(patience);
  }

 private:
  bool Stopping() {
    const std::lock_guard lock(mu_);
    return stopping_;
  }
  void Rest(Duration d) {
    std::unique_lock lock(mu_);
    wake_.wait_for(lock, d, [this] { return stopping_; });
  }
  template <typename Task>
  void OnLoop(Task task) {
    loop_->Post([alive = alive_, task = std::move(task)] {
      if (!alive.expired()) task();
    });
  }

  void Run() {
    Backoff backoff(kFirstPause, kMaxPause);
    while (!Stopping()) {
      std::string version;
      kube::Error error;
      if (List(&version, &error)) {
        backoff.Reset();
        while (Follow(&version, &error)) {
        }
      }
      if (Stopping()) return;
      if (!error.message.empty())
        Log(LogLevel::kWarn, "coordinator", "pod discovery failed",
            {{"namespace", ns_}, {"error", error.message}});
      Rest(std::max(backoff.NextDelay(), std::min(kMaxPause, error.retry_after.value_or(Duration()))));
    }
  }

  // Returns false on an error (see *error) or when stopping.
  bool List(std::string* version, kube::Error* error) {
    Pods found;
    kube::ListOptions options{.selector = selector_, .limit = kPage, .continue_from = ""};
    do {
      const kube::Result page = client_->List(pods_, options, {.deadline = BootClock().Now() + kPodCall});
      if (!page.ok()) {
        *error = page.error;
        return false;
      }
      const Json* items = FieldOf(*page.object, "items");
      if (items != nullptr && items->is_array()) {
        for (const Json& item : *items) {
          if (auto pod = ReadPod(item); pod && found.size() < kMaxAgents) found.emplace(pod->pod, *pod);
        }
      }
      *version = kube::MetaText(*page.object, "resourceVersion");
      options.continue_from = kube::MetaText(*page.object, "continue");
    } while (!options.continue_from.empty() && !Stopping());
    OnLoop([finder = finder_, ns = ns_, found = std::move(found)] { finder->OnList(ns, found); });
    return !Stopping();
  }

  // Runs one watch. Returns true if it ended normally; the next one then resumes from *version.
  bool Follow(std::string* version, kube::Error* error) {
    *error = {};
    const std::unique_ptr<kube::Watch> watch =
        client_->OpenWatch(pods_, {.selector = selector_, .resource_version = *version},
                           {.deadline = BootClock().Now() + kPodCall}, error);
    if (watch == nullptr) return false;
    {
      const std::lock_guard lock(mu_);
      watch_ = watch.get();
    }
    const bool on = Take(watch.get(), version, error);
    const std::lock_guard lock(mu_);
    watch_ = nullptr;
    return on && !stopping_;
  }

  bool Take(kube::Watch* watch, std::string* version, kube::Error* error) {
    while (!Stopping()) {
      const kube::Watch::Item item = watch->Next(MonoTime::Never());
      switch (item.got) {
        case kube::Watch::Outcome::kEvent:
          if (std::string v = kube::MetaText(item.event.object, "resourceVersion"); !v.empty())
            *version = std::move(v);
          ForwardEvent(item.event);
          break;
        case kube::Watch::Outcome::kTimeout:
        case kube::Watch::Outcome::kInterrupted:
          break;
        case kube::Watch::Outcome::kEnded:
          return true;
        case kube::Watch::Outcome::kExpired:
          return false;
        case kube::Watch::Outcome::kFailed:
          *error = item.error;
          return false;
      }
    }
    return false;
  }

  void ForwardEvent(const kube::WatchEvent& event) {
    if (event.type == kube::WatchEvent::Type::kBookmark || event.type == kube::WatchEvent::Type::kError)
      return;
    const bool gone = event.type == kube::WatchEvent::Type::kDeleted;
    OnLoop([finder = finder_, ns = ns_, pod = kube::MetaText(event.object, "name"),
            agent = gone ? std::nullopt : ReadPod(event.object)] { finder->Changed(ns, pod, agent); });
  }

  PodFinder* const finder_;  // used on the loop, while it is alive
  const std::weak_ptr<bool> alive_;
  Loop* const loop_;
  kube::Client* const client_;
  const std::string ns_;
  const kube::Selector selector_;
  const kube::Resource pods_;
  std::mutex mu_;
  std::condition_variable wake_;
  bool stopping_ = false;
  kube::Watch* watch_ = nullptr;
  ThreadWorker worker_{"pods", 1};
};

PodFinder::PodFinder(Loop* loop, kube::Client* client, Options options, Callback found, Callback lost)
    : loop_(loop),
      client_(client),
      options_(std::move(options)),
      found_(std::move(found)),
      lost_(std::move(lost)) {}

PodFinder::~PodFinder() { Stop(std::chrono::seconds(5)); }

void PodFinder::Start() {
  for (const std::string& ns : options_.namespaces) {
    watchers_.push_back(std::make_shared<Watcher>(this, ns));
    watchers_.back()->Start();
  }
}

bool PodFinder::Stop(Duration patience) {
  bool all = true;
  for (const auto& watcher : std::exchange(watchers_, {})) all = watcher->Stop(patience) && all;
  return all;
}

void PodFinder::OnList(const std::string& ns, const Pods& pods) {
  std::vector<std::string> gone;
  for (const auto& [name, agent] : known_[ns]) {
    if (pods.count(name) == 0) gone.push_back(name);
  }
  for (const std::string& name : gone) Changed(ns, name, std::nullopt);
  for (const auto& [name, agent] : pods) Changed(ns, name, agent);
}

void PodFinder::Changed(const std::string& ns, const std::string& pod, std::optional<PodAgent> agent) {
  Pods& known = known_[ns];
  const auto it = known.find(pod);
  if (it != known.end() && agent && it->second == *agent) return;
  if (it != known.end()) {
    const PodAgent before = std::move(it->second);
    known.erase(it);
    lost_(before);
  }
  if (!agent) return;
  found_(*agent);
  known.emplace(pod, *std::move(agent));
}

}  // namespace mainstay::agent
