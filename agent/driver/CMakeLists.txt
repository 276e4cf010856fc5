# The election at work: collects its events and executes its actions. No gRPC, HTTP or real database, so that tests build fast.
mainstay_library(NAME driver UNITY 30
  SOURCES admin_requests.cc driver.cc driver_actions.cc driver_requests.cc driver_shutdown.cc driver_restart.cc driver_upgrade.cc due_restart.cc due_upgrade.cc election_names.cc engine_jobs.cc engine_probes.cc engine_runner.cc journal.cc journal_database.cc journal_lock.cc journal_loss.cc losses.cc peer_hub.cc pod_labels.cc pod_termination.cc agent_api.cc incarnation.cc rehearsals.cc role_event.cc role_publisher.cc status_warnings.cc storage_watch.cc store_runner.cc timelines.cc upgrade_view.cc view.cc volume_probe.cc
  DEPS mainstay::runtime_base mainstay::base mainstay::election mainstay::lease mainstay::health mainstay::metrics mainstay::agent_instruments mainstay::audit mainstay::rpc_api
       absl::status absl::statusor absl::strings Threads::Threads)
