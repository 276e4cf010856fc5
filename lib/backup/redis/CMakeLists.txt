# Catalog, restore and retention of Redis' snapshots and replication stream.
mainstay_library(NAME backup_redis
  SOURCES catalog.cc layout.cc lifetimes.cc loading.cc restore.cc restore_plan.cc retention.cc spool.cc stream_scanner.cc
  DEPS mainstay::backup mainstay::engine_redis_data mainstay_dep_openssl)
add_subdirectory(server)
