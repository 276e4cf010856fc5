// A request of people handed on to an agent, without waiting: by an agent that was asked something that only
// the leader can do, and by a coordinator.
//
// Each call makes its own channel and drops it: rare, so nothing is kept. Thread rules: Call from any thread;
// `done` comes once, on a thread of gRPC, at the latest at the time-out. The destructor cancels what is under
// way and waits for it (milliseconds). Bounds: so many at a time, then kResourceExhausted at once.
#ifndef MAINSTAY_LIB_RPC_ADMIN_FORWARD_H_
#define MAINSTAY_LIB_RPC_ADMIN_FORWARD_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "lib/base/time.h"
#include "lib/rpc/port/port.h"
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

  // `command.id`, `target` and `reason` go with it.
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
