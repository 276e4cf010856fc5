#include "agent/sidecar/node_prober.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "agent/runtime/base/background_thread.h"
#include "lib/base/backoff.h"
#include "lib/base/file.h"
#include "lib/engine/host_port.h"
#include "lib/net/resolve.h"

namespace mainstay::agent {
namespace {

using Addresses = std::vector<net::Address>;

constexpr Duration kLookupTimeout = std::chrono::milliseconds(500);  // within the time that Stop gets
constexpr Duration kLongestPause = std::chrono::seconds(10);
constexpr Duration kLongestPoll = std::chrono::milliseconds(100);

// None for a unix socket, or for a name that cannot be looked up now. The peers' link warns of the latter.
Addresses Lookup(const std::string& address) {
  Addresses out;
  const std::optional<engine::HostPort> at = engine::ParseHostPort(address);
  if (at && !net::Resolve(at->host, at->port, BootClock().Now() + kLookupTimeout, &out).ok()) out.clear();
  return out;
}

// The connection attempts since the last answer. A late answer to any of them counts.
class Attempts {
 public:
  // False: the fault is this machine's, such as a lack of descriptors or ports.
  bool Begin(const Addresses& addresses) {
    return std::all_of(addresses.begin(), addresses.end(),
                       [this](const net::Address& a) { return Begin(a); });
  }

  // Whether one has succeeded by `until`. It looks once more after that time, in case this thread stalled.
  bool Answered(MonoTime until, const std::function<bool()>& wanted) {
    for (bool last = false; !last;) {
      const MonoTime now = BootClock().Now();
      last = now >= until || !wanted();
      const Duration wait = last ? Duration::zero() : std::min(until - now, kLongestPoll);
      const auto ms = static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(wait).count());
      if (poll(waits_.data(), waits_.size(), ms) <= 0) continue;
      for (pollfd& w : waits_) {
        if (w.revents == POLLOUT) return true;
        if (w.revents != 0) w.fd = -1;  // refused, or no route
      }
    }
    return false;
  }

 private:
  bool Begin(const net::Address& a) {
    UniqueFd fd(socket(a.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    // The handshake's last ACK is held back, and closing sends a reset in its place, as HAProxy's checks do.
    const int off = 0;
    const linger reset = {.l_onoff = 1, .l_linger = 0};
    if (!fd.valid() || setsockopt(fd.get(), IPPROTO_TCP, TCP_QUICKACK, &off, sizeof off) != 0 ||
        setsockopt(fd.get(), SOL_SOCKET, SO_LINGER, &reset, sizeof reset) != 0)
      return errno == EAFNOSUPPORT;
    if (connect(fd.get(), reinterpret_cast<const sockaddr*>(&a.storage), a.length) != 0 &&
        errno != EINPROGRESS)
      return errno == ECONNREFUSED || errno == EHOSTUNREACH || errno == ENETUNREACH;
    waits_.push_back({fd.get(), POLLOUT, 0});
    sockets_.push_back(std::move(fd));
    return true;
  }

  std::vector<UniqueFd> sockets_;
  std::vector<pollfd> waits_;
};

}  // namespace

struct NodeProber::Thread : BackgroundThread {
  Thread(Duration dead_node, Tell t) : window(dead_node), tell(std::move(t)) {}

  void Run() override {
    Backoff backoff(window / 2, std::max(window, kLongestPause));
    while (!stopping) {
      std::optional<election::Member> member;
      {
        const std::lock_guard<std::mutex> lock(mutex);
        if (changed.exchange(false)) backoff.Reset();
        member = target;
      }
      if (member && Follow(*member)) backoff.Reset();
      if (Wanted()) Pause(member ? backoff.NextDelay() : std::chrono::hours(1));
    }
  }

  bool Wanted() const { return !stopping && !changed; }

  // Probes until the node has been silent for the whole window; its name may have another address by then.
  // False: it never answered.
  bool Follow(const election::Member& member) {
    const Addresses agent = Lookup(member.peer_address), database = Lookup(member.db_address);
    if (agent.empty() || database.empty()) return false;
    bool known = false;
    while (Wanted()) {
      const std::optional<int> misses = Probe(member.name, agent, database, known);
      if (misses == election::kNodeProbes) break;
      if (!known || misses != 0) tell({member.name, true, BootClock().Now()});
      if (!misses) break;
      known = true;
      Pause(window / 2);
    }
    return known;
  }

  // The misses before an answer, or kNodeProbes; nullopt if it could not ask.
  std::optional<int> Probe(const election::Name& name, const Addresses& agent, const Addresses& database,
                           bool tell_misses) {
    Attempts attempts;
    for (int misses = 0; misses < election::kNodeProbes; ++misses) {
      const MonoTime sent_at = BootClock().Now();
      if (!attempts.Begin(agent) || (misses > 0 && !attempts.Begin(database))) return std::nullopt;
      const MonoTime until = BootClock().Now() + window / election::kNodeProbes;
      if (attempts.Answered(until, [this] { return Wanted(); })) return misses;
      if (!Wanted()) return std::nullopt;
      if (tell_misses) tell({name, false, sent_at});
    }
    return election::kNodeProbes;
  }

  const Duration window;
  const Tell tell;
  std::mutex mutex;
  std::optional<election::Member> target;  // changed on the loop, with `mutex` held
  std::atomic<bool> changed = false;
};

NodeProber::NodeProber(Duration dead_node, Tell tell)
    : thread_(std::make_shared<Thread>(dead_node, std::move(tell))) {}

NodeProber::~NodeProber() { Stop(std::chrono::seconds(1)); }

void NodeProber::Watch(const election::Member* member) {
  if (member == nullptr ? !thread_->target.has_value() : thread_->target == *member) return;
  {
    const std::lock_guard<std::mutex> lock(thread_->mutex);
    thread_->target = member == nullptr ? std::nullopt : std::optional(*member);
    thread_->changed = true;
  }
  if (std::exchange(started_, true)) {
    thread_->Wake();
  } else {
    BackgroundThread::Start(thread_, "node-probe", /*nice=*/0);
  }
}

bool NodeProber::Stop(Duration timeout) { return thread_->Stop(timeout); }

}  // namespace mainstay::agent
