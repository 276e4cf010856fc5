// Parameters that Mainstay needs a minimum of, with their presets.
#ifndef MAINSTAY_LIB_ENGINE_POSTGRES_CONF_PARAMETER_FLOORS_H_
#define MAINSTAY_LIB_ENGINE_POSTGRES_CONF_PARAMETER_FLOORS_H_

#include <cstdint>

namespace mainstay::engine::postgres {

struct Floor {
  const char* name;
  int64_t least;
  const char* preset;
};
inline constexpr Floor kFloors[] = {
    {"max_wal_senders", 5, "20"},
    {"max_replication_slots", 4, "20"},
    {"superuser_reserved_connections", 3, "5"},
    {"max_connections", 10, "100"},
    {"max_worker_processes", 1, "8"},
};

}  // namespace mainstay::engine::postgres

#endif  // MAINSTAY_LIB_ENGINE_POSTGRES_CONF_PARAMETER_FLOORS_H_
