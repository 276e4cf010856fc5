# Without libpq: parsers, writers, the files of the data directory; for unit tests, sanitizers and fuzzing.
mainstay_library(NAME engine_postgres_text UNITY 7
  SOURCES account_plan.cc conf.cc conninfo.cc controldata.cc crc32c.cc datadir.cc history.cc logical_slots.cc lsn.cc own_conf.cc metrics_databases.cc metrics_queries.cc metrics_server.cc metrics_table.cc metrics_tables.cc names.cc passwords.cc progress.cc quoting.cc risks.cc session_options.cc settings_guard.cc slot_plan.cc standby_minimums.cc tablespaces.cc volumes.cc wal_end.cc
          wal_records.cc wal_scan.cc wal_volume.cc hba.cc parameter_rules.cc former_data.cc
          collations.cc commit_watch.cc overrides.cc repeated_failures.cc summary_watch.cc
  DEPS mainstay::engine mainstay::election mainstay::base)
