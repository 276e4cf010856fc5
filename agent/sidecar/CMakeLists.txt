# The driver and what it stands on: no gRPC, no HTTP, no real database in it, so that tests build fast.
mainstay_library(NAME driver UNITY 28
  SOURCES archive_health.cc dangers.cc dump_health.cc admin_requests.cc agent_journal.cc driver.cc driver_actions.cc driver_requests.cc driver_end.cc driver_restart.cc due_restart.cc election_names.cc engine_jobs.cc engine_runner.cc journal.cc journal_database.cc journal_lock.cc journal_loss.cc loop.cc losses.cc peer_hub.cc pod_end.cc agent_api.cc incarnation.cc role_publisher.cc start_memory.cc store_runner.cc timelines.cc view.cc worker.cc
  DEPS mainstay::base mainstay::election mainstay::lease mainstay::health mainstay::metrics mainstay::audit mainstay::rpc_port
       mainstay_dep_boost absl::status absl::statusor absl::strings Threads::Threads)
# The whole: everything that an agent is made of, and what runs it.
if(MAINSTAY_RPC)
  mainstay_library(NAME sidecar SOURCES archive_view.cc assemble.cc background_thread.cc backup_jobs.cc backup_schedule.cc backup_worker.cc danger_watch.cc dump_schedule.cc fence_keeper.cc helper_process.cc log_relay.cc metrics.cc output_thread.cc outputs.cc pod_api.cc process.cc redis_watch.cc reload.cc restore_source.cc sentinel_port.cc sidecar.cc standby_backup.cc wal_archive.cc
    DEPS mainstay::driver mainstay::agent_config
    PRIVATE_DEPS mainstay::backup mainstay::backup_postgres mainstay::store mainstay::kube mainstay::lease_kube mainstay::agent_http mainstay::engine_postgres mainstay::engine_postgres_text mainstay::engine_redis mainstay::engine_fake mainstay::sentinel mainstay::shim mainstay::rpc)
  target_compile_definitions(mainstay_sidecar PRIVATE MAINSTAY_VERSION="${PROJECT_VERSION}")
endif()
