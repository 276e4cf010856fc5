// Limits gRPC's threads and idle wake-ups by reporting one CPU. gRPC 1.51 sizes its thread pools by the
// node's CPUs, not the container's (53 threads on a 64-core machine), and keeps two timer lists per CPU, each
// of which wakes a thread every second. With static libraries the linker substitutes these functions (--wrap,
// cmake/MainstayDeps.cmake). Always wrap both: per-CPU arrays are sized by the count and indexed by the
// current CPU, which gRPC would otherwise get from the machine.
extern "C" unsigned __wrap_gpr_cpu_num_cores();
extern "C" unsigned __wrap_gpr_cpu_current_cpu();
extern "C" unsigned __wrap_gpr_cpu_num_cores() { return 1; }
extern "C" unsigned __wrap_gpr_cpu_current_cpu() { return 0; }
