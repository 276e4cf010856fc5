# Without libpq: parsers, writers, the files of the data directory; for unit tests, sanitizers and fuzzing.
mainstay_library(NAME engine_postgres_text UNITY 7
  SOURCES account_plan.cc conf.cc controldata.cc crc32c.cc datadir.cc history.cc logical_slots.cc lsn.cc own_conf.cc metrics_databases.cc metrics_queries.cc metrics_server.cc metrics_table.cc metrics_tables.cc names.cc passwords.cc progress.cc risks.cc session_options.cc settings_guard.cc slot_plan.cc standby_minimums.cc tablespaces.cc volumes.cc wal_end.cc
          wal_records.cc wal_scan.cc wal_volume.cc hba.cc parameter_rules.cc former_data.cc
  DEPS mainstay::election mainstay::base)
if(NOT MAINSTAY_RPC)
  return()
endif()
mainstay_library(NAME engine_postgres UNITY 9
  SOURCES accounts.cc binaries.cc bootstrap.cc clients.cc cloner.cc closed_standby.cc conf_store.cc connection.cc
          control_session.cc copy_plan.cc detacher.cc engine.cc follower.cc freeze.cc leader_client.cc lifecycle.cc
          log_match.cc risk_checks.cc metrics.cc metrics_rows.cc metrics_session.cc metrics_visit.cc opening.cc
          own_access.cc postmaster.cc probe.cc probe_reads.cc promote.cc rejoin.cc restored.cc rewinder.cc scram.cc
          settings_review.cc slots.cc standby_slots.cc status_board.cc sync_set.cc upkeep.cc wal_comparer.cc
          wal_position.cc
  DEPS mainstay::engine mainstay::engine_parts mainstay::engine_postgres_text mainstay::metrics mainstay::shim mainstay::base
  PRIVATE_DEPS mainstay_dep_pq mainstay_dep_openssl)
