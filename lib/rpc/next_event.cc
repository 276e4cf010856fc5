// Removes idle wake-ups and failover latency from gRPC's callback threads. They poll for one second and then
// sleep for 100 ms if there was no event (1.51, completion_queue_cc.cc). That is four wake-ups a second, and
// while both threads sleep, a freeze request waits up to 100 ms. With static libraries the linker substitutes
// this function (--wrap, cmake/MainstayDeps.cmake), which waits until an event arrives; the queue's shutdown
// is one. Waits of more than a second are unaffected.
#include <grpc/grpc.h>
#include <grpc/support/time.h>

extern "C" grpc_event __real_grpc_completion_queue_next(grpc_completion_queue* queue, gpr_timespec deadline,
                                                        void* reserved);
extern "C" grpc_event __wrap_grpc_completion_queue_next(grpc_completion_queue* queue, gpr_timespec deadline,
                                                        void* reserved);
extern "C" grpc_event __wrap_grpc_completion_queue_next(grpc_completion_queue* queue, gpr_timespec deadline,
                                                        void* reserved) {
  if (deadline.clock_type == GPR_CLOCK_REALTIME) {
    const gpr_timespec left = gpr_time_sub(deadline, gpr_now(GPR_CLOCK_REALTIME));
    const bool positive = gpr_time_cmp(left, gpr_time_0(GPR_TIMESPAN)) > 0;
    if (positive && gpr_time_cmp(left, gpr_time_from_millis(1000, GPR_TIMESPAN)) <= 0)
      deadline = gpr_inf_future(GPR_CLOCK_REALTIME);
  }
  return __real_grpc_completion_queue_next(queue, deadline, reserved);
}
