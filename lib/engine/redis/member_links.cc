#include "lib/engine/redis/member_links.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "lib/base/log.h"
#include "lib/base/random.h"
#include "lib/base/result.h"
#include "lib/problem/redis.h"

namespace mainstay::engine::redis {
namespace {

constexpr Duration kGreetTimeout = std::chrono::milliseconds(300);
constexpr Duration kBlockedAfter = std::chrono::seconds(1);  // a new server opens its TLS port a moment later
constexpr Duration kLongestTrialPause = std::chrono::seconds(30);
// "tls". Archives need 16 digits, so one in 2^24 older clusters has drawn it, and never falls back either.
constexpr char kTlsIdSuffix[] = "746c73";

}  // namespace

std::string NewClusterId(bool with_tls) { return with_tls ? RandomHex(5) + kTlsIdSuffix : RandomHex(8); }

bool BeganWithTls(absl::string_view cluster_id) { return absl::EndsWith(cluster_id, kTlsIdSuffix); }

bool MemberLinks::MayFallBack(const Target& target) const {
  return !options_.tls.required &&
         !BeganWithTls(target.cluster_id.empty() ? data_.cluster_id : target.cluster_id);
}

bool MemberLinks::ReliesOnTls() const {
  return BeganWithTls(data_.cluster_id) && std::any_of(routes_.members.begin(), routes_.members.end(),
                                                       [](const auto& m) { return m.second.pinned != 0; });
}

void MemberLinks::Load() {
  const absl::StatusOr<TlsRoutes> loaded = LoadTlsRoutes(options_.data_dir);
  damaged_ = !loaded.ok();
  if (damaged_)
    Log(LogLevel::kWarn, "tls", "the members' pinned TLS ports are lost", {{"error", loaded.status()}});
  routes_ = saved_ = loaded.value_or(TlsRoutes{});
}

void MemberLinks::Save() {
  routes_.files = own_.port() == 0 ? ClientFiles{} : own_.files();
  routes_.required = options_.tls.required;
  if ((routes_ == saved_ && !damaged_) || BootClock().Now() < next_save_) return;
  if (const absl::Status written = SaveTlsRoutes(options_.data_dir, routes_); !written.ok()) {
    next_save_ = BootClock().Now() + std::chrono::seconds(30);
    Log(LogLevel::kWarn, "tls", "the members' TLS ports could not be saved: check the data volume",
        {{"error", written}});
    return;
  }
  saved_ = routes_;
  damaged_ = false;
}

uint16_t MemberLinks::Pinned(const election::Name& name) const {
  const auto it = routes_.members.find(name);
  return it == routes_.members.end() ? 0 : it->second.pinned;
}

uint16_t MemberLinks::Offered(const Target& target) const {
  if (own_.port() == 0) return 0;
  for (const election::Member& m : board_.Members())
    if (m.name == target.name) return m.db_tls_port != 0 ? m.db_tls_port : target.tls_port;
  return target.tls_port != 0 ? target.tls_port : Pinned(target.name);  // the lock has not been read yet
}

MemberLinks::Trial& MemberLinks::TrialOf(const election::Name& name, uint16_t port) {
  Trial& trial = trials_[name];
  if (trial.port != port) trial = {.port = port};
  return trial;
}

absl::Status MemberLinks::Try(const Target& target, uint16_t port, MonoTime deadline) {
  const MonoTime began = BootClock().Now();
  if (began >= deadline) return absl::DeadlineExceededError("its TLS port has not been tried yet");
  const bool plain =
      MayFallBack(target) &&
      Greet(target.address, nullptr, &canceller_, std::min(deadline, began + 2 * kGreetTimeout)).ok();
  const MonoTime now = BootClock().Now();
  // A distant member gets the time for the handshake's round trips.
  const MonoTime until =
      std::min(deadline, plain ? now + kGreetTimeout + 3 * (now - began) : began + 3 * kGreetTimeout);
  const absl::Status secured = Greet({target.address.host, port}, own_.context(), &canceller_, until);
  if (absl::IsCancelled(secured)) return secured;
  if (secured.ok()) {
    routes_.members[target.name].pinned = port;
    trials_.erase(target.name);
    return secured;
  }
  Trial& trial = TrialOf(target.name, port);
  trial.failing_since = plain ? std::min(trial.failing_since, began) : MonoTime::Never();
  if (plain && began >= trial.failing_since + kBlockedAfter) trial.blocked = std::string(secured.message());
  return secured;
}

absl::StatusOr<Endpoint> MemberLinks::Route(const Target& target, MonoTime deadline) {
  const uint16_t port = Offered(target);
  if (port == 0 && options_.tls.required)
    return absl::UnavailableError(absl::StrCat(
        "tls.required is set, but ", own_.port() == 0 ? options_.member : target.name, " offers no TLS"));
  if (port == 0 || (MayFallBack(target) && !TrialOf(target.name, port).blocked.empty()))
    return Endpoint{.host = target.address.host, .port = target.address.port};
  if (port != Pinned(target.name)) MAINSTAY_RETURN_IF_ERROR(Try(target, port, deadline));
  return Endpoint{.host = target.address.host, .port = port, .tls = own_.context()};
}

std::string MemberLinks::Diagnose(const Target& target, MonoTime deadline) {
  const uint16_t port = Offered(target);
  if (port == 0) return std::string(Route(target, deadline).status().message());
  if (port != Pinned(target.name) && MayFallBack(target)) return "";
  const auto soon = [&] { return std::min(deadline, BootClock().Now() + kGreetTimeout); };
  const absl::Status secured = Greet({target.address.host, port}, own_.context(), &canceller_, soon());
  if (secured.ok()) return "";
  const bool runs = IsTlsRejected(secured) || Greet(target.address, nullptr, &canceller_, soon()).ok();
  return runs ? std::string(secured.message()) : "";
}

void MemberLinks::Run(bool settled, MonoTime deadline) {
  std::vector<std::string> warnings;
  if (!own_.blocker().empty() && (options_.tls.required || !board_.Alone()))
    warnings.push_back(
        absl::StrCat(options_.tls.required ? "tls.required is set, but this server cannot use TLS: "
                     : own_.port() != 0    ? "The other members cannot make new links to this server: "
                                        : "New links between this server and other members are plain text: ",
                     own_.blocker()));
  const std::vector<election::Member> members = board_.Members();
  for (const election::Member& m : members) {
    const std::optional<HostPort> address = ParseHostPort(m.db_address);
    if (own_.port() == 0 || m.name == options_.member || !address.has_value()) continue;
    const uint16_t port = m.db_tls_port;
    if (Trial& trial = TrialOf(m.name, port);
        settled && port != 0 && port != Pinned(m.name) && BootClock().Now() >= trial.next) {
      trial.next = BootClock().Now() + trial.pause;
      trial.pause = std::min(2 * trial.pause, kLongestTrialPause);
      settled = Try({m.name, *address}, port, deadline).ok();  // a probe waits for at most one failure
    }
    const std::string& blocked = TrialOf(m.name, port).blocked;
    routes_.members[m.name] = {m.db_address, blocked.empty() ? port : uint16_t{0}, Pinned(m.name)};
    if (!blocked.empty())
      warnings.push_back(absl::StrCat(
          "Links to ", m.name, " stay plain text, because TLS with it has never worked: ", blocked,
          ". Open its port ", port, " to the members, and give them a common CA"));
  }
  const auto gone = [&](const auto& entry) {
    return !members.empty() &&
           std::none_of(members.begin(), members.end(), [&](const auto& m) { return m.name == entry.first; });
  };
  std::erase_if(routes_.members, gone);
  std::erase_if(trials_, gone);
  board_.Set(problem::kRedisSharedCa,
             own_.port() == 0 || board_.Alone() || own_.foreign_ca().empty()
                 ? ""
                 : absl::StrCat("Redis checks no name, so any server with a certificate of the CA \"",
                                own_.foreign_ca(), "\" can pose as a member"));
  board_.SetAll(problem::kRedisLinksPlain, std::move(warnings));
  Save();
}

}  // namespace mainstay::engine::redis
