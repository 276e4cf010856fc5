// The command line's failover between coordinators: tries each address in turn, with retries, until one
// answers with anything but "unavailable".
#ifndef MAINSTAY_AGENT_CTL_COORDINATOR_RETRY_H_
#define MAINSTAY_AGENT_CTL_COORDINATOR_RETRY_H_

#include <chrono>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "agent/ctl/ctl.h"
#include "lib/base/time.h"
#include "lib/rpc/coordinator_client.h"

namespace mainstay::ctl {

// How long to retry while no coordinator answers, or only read-only replicas do. One address may stand for
// several replicas (a Service): each attempt opens a new connection, which may reach another one.
inline constexpr Duration kTakeoverPatience = std::chrono::seconds(20);
inline constexpr Duration kReadPatience = std::chrono::seconds(3);
inline constexpr Duration kOnce = Duration();  // one attempt per address

// Parses --cluster.
v1::ClusterRef RefOf(const CommonFlags& common);
std::string NameOf(const v1::ClusterRef& ref);  // "namespace/name", for display
// Retries for at most `patience`, and never beyond --timeout.
absl::Status EachCoordinator(const CommonFlags& common, const Program& program, Duration patience,
                             const std::function<absl::Status(rpc::CoordinatorClient*, Duration left)>& call);

template <typename Reply>
absl::StatusOr<Reply> AskAny(
    const CommonFlags& common, const Program& program, Duration patience,
    const std::function<absl::StatusOr<Reply>(rpc::CoordinatorClient*, Duration)>& call) {
  Reply reply;
  const absl::Status status =
      EachCoordinator(common, program, patience, [&](rpc::CoordinatorClient* c, Duration left) {
        auto answer = call(c, left);
        if (!answer.ok()) return answer.status();
        reply = *std::move(answer);
        return absl::OkStatus();
      });
  if (!status.ok()) return status;
  return reply;
}

}  // namespace mainstay::ctl

#endif  // MAINSTAY_AGENT_CTL_COORDINATOR_RETRY_H_
