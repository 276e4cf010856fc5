#include "agent/ctl/coordinator_retry.h"

#include <algorithm>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "agent/ctl/cluster.h"
#include "agent/ctl/coordinator_verbs.h"
#include "agent/ctl/table.h"
#include "lib/base/result.h"
#include "lib/rpc/api/address.h"

namespace mainstay::ctl {
namespace {

// A few quick retries find another replica behind the same address; a takeover needs seconds.
Duration PauseAfter(Duration waited) { return std::chrono::milliseconds(waited < kReadPatience ? 50 : 300); }

// A unix socket always leads to the same replica, so a read gives up sooner.
Duration PatienceWith(const std::vector<std::string>& addresses, Duration requested) {
  const bool local = std::all_of(addresses.begin(), addresses.end(),
                                 [](const std::string& a) { return absl::StartsWith(a, "unix:"); });
  return local && requested == kReadPatience ? kReadPatience / 10 : requested;
}

}  // namespace

v1::ClusterRef RefOf(const CommonFlags& common) {
  v1::ClusterRef ref;
  const std::vector<std::string> parts = absl::StrSplit(common.cluster, absl::MaxSplits('/', 1));
  if (parts.size() == 2) ref.set_namespace_(parts[0]);
  ref.set_name(parts.back());
  return ref;
}

std::string NameOf(const v1::ClusterRef& ref) {
  return Printable(ref.namespace_().empty() ? ref.name() : absl::StrCat(ref.namespace_(), "/", ref.name()));
}

absl::Status EachCoordinator(
    const CommonFlags& common, const Program& program, Duration patience,
    const std::function<absl::Status(rpc::CoordinatorClient*, Duration left)>& call) {
  const MonoTime begun = BootClock().Now(), end = begun + common.timeout;
  std::shared_ptr<rpc::TlsFiles> tls;
  std::string token;
  const std::vector<std::string> addresses = Coordinators(common, program);
  for (const std::string& address : addresses) {
    if (const std::string problem = rpc::CheckAddress(address); !problem.empty())
      return absl::InvalidArgumentError(absl::StrCat("the coordinator's address ", address, " ", problem,
                                                     "; write host:port or unix:/path"));
  }
  absl::Status last = absl::UnavailableError("no coordinator given; use --coordinator ADDRESS");
  while (!addresses.empty()) {
    for (const std::string& address : addresses) {
      const Duration left = end - BootClock().Now();
      if (left <= Duration()) return last;
      if (tls == nullptr && !absl::StartsWith(address, "unix:")) {
        MAINSTAY_ASSIGN_OR_RETURN(tls, CoordinatorTls(common, program));
        MAINSTAY_ASSIGN_OR_RETURN(token, CoordinatorToken(common, program));
      }
      rpc::CoordinatorClient client(address, tls, token);
      absl::Status status = call(&client, left);
      if (!absl::IsUnavailable(status)) return status;
      const bool stranger = tls != nullptr && tls->options().cert.empty() &&
                            absl::StrContains(status.message(), "Socket closed");
      last = absl::UnavailableError(
          absl::StrCat(address, ": ", std::string(status.message()),
                       stranger ? " (if it requires a client certificate, pass yours with --tls-dir)" : ""));
    }
    const Duration waited = BootClock().Now() - begun;
    if (waited >= PatienceWith(addresses, patience)) break;
    std::this_thread::sleep_for(PauseAfter(waited));
  }
  return last;
}

}  // namespace mainstay::ctl
