# The agent as a program: the driver with real engines, locks, API servers and backups.
if(MAINSTAY_RPC)
  mainstay_library(NAME sidecar SOURCES archive_view.cc assemble.cc background_thread.cc backup_jobs.cc backup_schedule.cc backup_arguments.cc resource_watch.cc dump_schedule.cc fence_keeper.cc helper_process.cc log_relay.cc metrics.cc output_thread.cc outputs.cc pod_api.cc process.cc redis_watch.cc reload.cc restore_source.cc sentinel_listener.cc shutdown.cc sidecar.cc standby_backup.cc wal_archive.cc copy_guard.cc backup_expiry.cc backup_parts.cc backup_source.cc backup_reading.cc
    DEPS mainstay::driver mainstay::agent_config mainstay::lease_kube
    PRIVATE_DEPS mainstay::backup_postgres_server mainstay::store mainstay::kube mainstay::agent_http mainstay::engine_postgres mainstay::engine_redis mainstay::engine_fake mainstay::sentinel mainstay::shim mainstay::rpc)
  target_compile_definitions(mainstay_sidecar PRIVATE MAINSTAY_VERSION="${PROJECT_VERSION}")
endif()
