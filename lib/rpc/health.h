// The gRPC health service (liveness, readiness): reports the status set for each service, and NOT_SERVING for
// all while the main loop is stalled. A stalled loop cannot report that itself (HTTP probes just time out),
// so an alarm on a gRPC thread checks about once per `stalled_after`, and every second during a stall. Only
// for lib/rpc: includes gRPC.
//
// Thread rules: made and destroyed by one thread, Set from any. `service` and what `turned_at` asks must
// outlive it. After the destructor returned neither is used.
#ifndef MAINSTAY_LIB_RPC_HEALTH_H_
#define MAINSTAY_LIB_RPC_HEALTH_H_

#include <grpcpp/health_check_service_interface.h>

#include <functional>
#include <memory>
#include <string>

#include "lib/base/time.h"

namespace mainstay::rpc {

class Health {
 public:
  // `turned_at`: when the loop last turned; any thread.
  Health(grpc::HealthCheckServiceInterface* service, std::function<MonoTime()> turned_at,
         Duration stalled_after);
  ~Health();
  Health(const Health&) = delete;
  Health& operator=(const Health&) = delete;

  // Notifies health watchers if the status changes.
  void Set(const std::string& name, bool serving);

 private:
  struct State;
  const std::shared_ptr<State> state_;  // a running alarm may outlive this object
};

}  // namespace mainstay::rpc

#endif  // MAINSTAY_LIB_RPC_HEALTH_H_
