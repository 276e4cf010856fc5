#include "agent/coordinator/finder.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace mainstay::agent {
namespace {

namespace fs = std::filesystem;

constexpr Duration kDiscoveryInterval = std::chrono::seconds(1);
constexpr int kDepth = 1;  // folders below the directory

}  // namespace

absl::StatusOr<std::vector<std::string>> ListSockets(const std::string& directory) {
  std::error_code error;
  fs::recursive_directory_iterator it(directory, fs::directory_options::skip_permission_denied, error);
  if (error)
    return absl::UnavailableError(
        absl::StrCat("cannot list ", directory, ": ", error.message(), "; create it, or change `directory`"));
  std::vector<std::string> out;
  for (; it != fs::recursive_directory_iterator(); it.increment(error)) {
    if (error) return absl::UnavailableError(absl::StrCat("cannot list ", directory, ": ", error.message()));
    if (it.depth() >= kDepth) it.disable_recursion_pending();
    const std::string path = it->path().string();
    std::error_code ignored;
    if (absl::EndsWith(path, ".sock") && it->is_socket(ignored)) out.push_back(absl::StrCat("unix:", path));
    if (out.size() >= kMaxAgents) break;
  }
  std::sort(out.begin(), out.end());
  return out;
}

Finder::Finder(Loop* loop, Callback found, Callback lost)
    : loop_(loop), found_(std::move(found)), lost_(std::move(lost)) {}

void Finder::Configure(std::vector<std::string> agents, std::string directory) {
  agents_ = std::move(agents);
  if (std::exchange(directory_, std::move(directory)) != directory_) sockets_.clear();
  Settle();
  Poll();
}

void Finder::Poll() {
  loop_->Cancel(std::exchange(timer_, 0));
  if (directory_.empty()) return;
  // The worker's queue is bounded, so listings do not pile up behind a hung one.
  worker_.Run([this, alive = std::weak_ptr<bool>(alive_), loop = loop_, directory = directory_] {
    auto sockets = ListSockets(directory);
    loop->Post([this, alive, directory, sockets = std::move(sockets)] {
      if (!alive.expired() && directory == directory_) OnList(sockets);
    });
  });
  timer_ = loop_->At(loop_->Now() + kDiscoveryInterval, [this] {
    timer_ = 0;
    Poll();
  });
}

void Finder::OnList(const absl::StatusOr<std::vector<std::string>>& sockets) {
  if (sockets.ok()) {
    sockets_ = *sockets;
    return Settle();
  }
  if (uint64_t held = 0; limiter_.Allow(BootClock().Now(), &held))
    Log(LogLevel::kWarn, "coordinator", "agent discovery failed", {{"error", sockets.status()}});
}

void Finder::Settle() {
  std::set<std::string> now(agents_.begin(), agents_.end());
  for (const std::string& s : sockets_) {
    if (now.size() < kMaxAgents) now.insert(s);
  }
  const std::set<std::string> before = std::exchange(known_, now);
  for (const std::string& a : before) {
    if (now.count(a) == 0) lost_(a);
  }
  for (const std::string& a : now) {
    if (before.count(a) == 0) found_(a);
  }
}

bool Finder::Stop(Duration patience) {
  loop_->Cancel(std::exchange(timer_, 0));
  return worker_.Stop(patience);
}

}  // namespace mainstay::agent
