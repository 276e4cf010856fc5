// Forwards admin requests to an agent asynchronously. Used by coordinators, and by an agent that receives a
// request which only the primary can execute.
//
// Calls are rare, so each one opens its own channel. Thread rules: call from any thread; `done` runs once, on
// a gRPC thread, by the timeout at the latest. The destructor cancels running calls and waits for them
// (milliseconds). Bounds: `at_once` concurrent calls; further ones fail with kResourceExhausted.
#ifndef MAINSTAY_LIB_RPC_ADMIN_FORWARD_H_
#define MAINSTAY_LIB_RPC_ADMIN_FORWARD_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/rpc/api/agent_interface.h"
#include "lib/rpc/tls_files.h"
#include "mainstay/v1/agent.pb.h"

namespace mainstay::rpc {

inline constexpr size_t kMaxForwards = 8;  // of an agent
struct ForwardCalls;                       // those under way

class AdminForward {
 public:
  // `tls`: asked at each call; empty: plaintext, this machine only. `at_once`: so many calls at a time.
  explicit AdminForward(TlsFor tls, size_t at_once = kMaxForwards);
  ~AdminForward();
  AdminForward(const AdminForward&) = delete;
  AdminForward& operator=(const AdminForward&) = delete;

  // Sends the verb's fields, `command.id` and `reason`; not deadline, actor and peer.
  void Call(const std::string& address, const AdminCommand& command, const Expectation& expected,
            Duration timeout, std::function<void(absl::StatusOr<AdminAnswer>)> done);
  // The last `limit` decisions of that agent; 0: all that it keeps.
  void Why(const std::string& address, int limit, Duration timeout,
           const std::function<void(absl::StatusOr<v1::WhyReply>)>& done);
  void TailLog(const std::string& address, const v1::TailLogRequest& request, Duration timeout,
               const std::function<void(absl::StatusOr<v1::TailLogReply>)>& done);
  void GetSettings(const std::string& address, const v1::SettingsRequest& request, Duration timeout,
                   const std::function<void(absl::StatusOr<v1::SettingsReply>)>& done);
  void ReadBackups(const std::string& address, const v1::ReadBackupsRequest& request, Duration timeout,
                   const std::function<void(absl::StatusOr<v1::ReadBackupsReply>)>& done);

 private:
  std::shared_ptr<ForwardCalls> calls_;
};

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_ADMIN_FORWARD_H_
